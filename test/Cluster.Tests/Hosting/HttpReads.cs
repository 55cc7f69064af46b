using System.Text.Json;

namespace GrainDb.Cluster.Tests.Hosting;

/// <summary>
/// Gets that must succeed. One that fails names its path and the node's answer; those of <see cref="HttpClient"/> give
/// only the status.
/// </summary>
internal static class HttpReads
{
    extension(HttpClient http)
    {
        public async Task<string> ReadTextAsync(string path)
        {
            using var answer = await http.GetAsync(path, TestContext.Current.CancellationToken);
            var text = await answer.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);
            Assert.True(answer.IsSuccessStatusCode, $"GET {path}: {answer.StatusCode} {text}");
            return text;
        }

        public async Task<JsonElement> ReadJsonAsync(string path) => JsonElement.Parse(await http.ReadTextAsync(path));
    }
}
