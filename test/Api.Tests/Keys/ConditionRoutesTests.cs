using System.Net;
using System.Text.Json;
using GrainDb.Api.Tests.Serving;

namespace GrainDb.Api.Tests.Keys;

public sealed class ConditionRoutesTests
{
    [Theory]
    [InlineData("/v1/load", "unsupported_for_family")]
    [InlineData("/v1/transact", "invalid_request")]
    [InlineData("/v1/batch", "invalid_request")]
    public async Task A_request_for_several_keys_refuses_the_conditions_of_a_single_key(string path, string code)
    {
        await using var server = await ApiServer.StartAsync();
        foreach (var header in new[] { "If-Match", "If-None-Match" })
        {
            using var response = await server.SendAsync(HttpMethod.Post, path, request =>
                request.Headers.Add(header, "*")
            );

            var problem = JsonElement.Parse(
                await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken)
            );
            Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
            Assert.Equal(code, problem.GetProperty("code").GetString());
            Assert.Contains(header, problem.GetProperty("detail").GetString(), StringComparison.Ordinal);
        }
    }
}
