using System.IO.Pipelines;
using System.Net;

namespace GrainDb.Silo.Tests.Access;

[OnlyInCi]
[Collection(nameof(ClosedServer))]
public sealed class StalledBodyTests(ClosedServer server)
{
    private const string Retryable = """
        "code":"unavailable","outcome":"notApplied","retryable":true
        """;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_body_that_stalls_ends_its_request_and_no_other_on_the_connection()
    {
        using var watch = await SendAsync(HttpMethod.Get, "/v1/watch/sorted?prefix=h2-stalled");

        var silence = new StreamContent(new Pipe().Reader.AsStream());
        using var stalled = await SendAsync(HttpMethod.Put, "/v1/kv/sorted/h2-stalled", silence);

        Assert.Equal(HttpStatusCode.ServiceUnavailable, stalled.StatusCode);
        Assert.Contains(Retryable, await stalled.Content.ReadAsStringAsync(Token), StringComparison.Ordinal);
        using var put = await SendAsync(HttpMethod.Put, "/v1/kv/sorted/h2-stalled", new StringContent("value"));
        using var events = new StreamReader(await watch.Content.ReadAsStreamAsync(Token));
        while (
            await events.ReadLineAsync(Token).AsTask().WaitAsync(Hanging.Limit, Token) is var line and not "event: put"
        )
            Assert.NotNull(line);
    }

    [Fact]
    public async Task A_body_that_stalls_over_HTTP_1_may_be_sent_again()
    {
        // HttpClient reads no response of HTTP/1.1 while it still sends the body.
        var response = await server.SendRawAsync(
            "PUT /v1/kv/sorted/h1-stalled",
            $"Authorization: Bearer {server.Admin}\r\nContent-Length: 100"
        );

        Assert.StartsWith("HTTP/1.1 503", response, StringComparison.Ordinal);
        Assert.Contains(Retryable, response, StringComparison.Ordinal);
    }

    private async Task<HttpResponseMessage> SendAsync(HttpMethod method, string target, HttpContent? body = null)
    {
        using var request = new HttpRequestMessage(method, target) { Content = body };
        request.Headers.Authorization = new("Bearer", server.Admin);
        request.Headers.ExpectContinue = body is not null; // so the headers are sent without any of the body
        return await server.Http2.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Token);
    }
}
