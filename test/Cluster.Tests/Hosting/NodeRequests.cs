using System.Text;
using System.Text.Json;

namespace GrainDb.Cluster.Tests.Hosting;

/// <summary>Requests over HTTP, written as <c>METHOD /path</c>, whose status a test knows.</summary>
internal static class NodeRequests
{
    public static async Task<JsonElement> SendAsync(
        ClusterNode node,
        string request,
        int status,
        string? body = null,
        string? key = null
    )
    {
        using var message = new HttpRequestMessage(new HttpMethod(request.Split(' ')[0]), request.Split(' ')[1]);
        message.Content = body is null ? null : new StringContent(body, Encoding.UTF8, "application/json");
        if (key is not null)
            message.Headers.Add("Idempotency-Key", key);
        using var answer = await node.Http.SendAsync(message, TestContext.Current.CancellationToken);
        var text = await answer.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);
        Assert.True((int)answer.StatusCode == status, $"{request} on {node}: {(int)answer.StatusCode} {text}");
        return text.Length == 0 ? default : JsonElement.Parse(text);
    }

    public static string Text(JsonElement document, string member) => document.GetProperty(member).GetString()!;
}
