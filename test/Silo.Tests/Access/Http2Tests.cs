using System.IO.Pipelines;
using System.Net;
using System.Security.Cryptography;
using System.Text.Json.Nodes;

namespace GrainDb.Silo.Tests.Access;

/// <summary>All requests of these tests share one connection.</summary>
[Collection(nameof(ClosedServer))]
public sealed class Http2Tests(ClosedServer server)
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("h2/../../admin//./gc", "h2/../../admin//./gc")]
    [InlineData("h2%2F%25%3F%23+%20%C3%A9", "h2/%?#+ é")]
    public async Task A_key_is_read_from_the_raw_target(string path, string key)
    {
        using var put = await SendAsync(HttpMethod.Put, $"/v1/kv/sorted/{path}", new StringContent("value"));
        using var head = await SendAsync(HttpMethod.Head, "/v1/kv/sorted");

        var scan = await server.SendAsync(server.Admin, $"GET /v1/kv/sorted?prefix={Uri.EscapeDataString(key)}");
        Assert.Equal(key, (string?)Assert.Single(scan.Json["items"]!.AsArray())!["key"]);
        Assert.Equal(HttpStatusCode.OK, head.StatusCode);
        Assert.Empty(await head.Content.ReadAsByteArrayAsync(Token));
    }

    [Fact]
    public async Task Large_values_share_a_connection()
    {
        var value = RandomNumberGenerator.GetBytes(1 << 20);

        await Task.WhenAll(Enumerable.Range(0, 4).Select(PutAndGetAsync));

        using var tooLarge = await SendAsync(HttpMethod.Put, "/v1/kv/hashed/h2", new ByteArrayContent([.. value, 0]));
        Assert.Equal("value_too_large", (string?)(await ProblemOfAsync(tooLarge, 413))["code"]);

        async Task PutAndGetAsync(int number)
        {
            using var put = await SendAsync(HttpMethod.Put, $"/v1/kv/hashed/h2-{number}", new ByteArrayContent(value));
            Assert.True(put.IsSuccessStatusCode, await put.Content.ReadAsStringAsync(Token));
            using var get = await SendAsync(HttpMethod.Get, $"/v1/kv/hashed/h2-{number}");
            var read = await get.Content.ReadAsByteArrayAsync(Token);
            Assert.True(value.SequenceEqual(read));
            using var delete = await SendAsync(HttpMethod.Delete, $"/v1/kv/hashed/h2-{number}");
        }
    }

    [Fact]
    public async Task A_revoked_key_ends_its_watch_and_no_other_on_the_connection()
    {
        const string Watch = "/v1/watch/sorted?prefix=h2-watched";
        var secret = await server.CreateAsync("reader");
        using var revoked = (await SendAsync(HttpMethod.Get, Watch, secret: secret)).EnsureSuccessStatusCode();
        using var other = (await SendAsync(HttpMethod.Get, Watch)).EnsureSuccessStatusCode();

        await server.SendAsync(server.Admin, $"DELETE /v1/admin/keys/{ClosedServer.IdOf(secret)}");

        await Assert.ThrowsAsync<HttpRequestException>(() =>
            revoked.Content.CopyToAsync(Stream.Null, Token).WaitAsync(Hanging.Limit, Token)
        );
        using var refused = await SendAsync(HttpMethod.Get, Watch, secret: secret);
        Assert.Equal(HttpStatusCode.Unauthorized, refused.StatusCode);
        using var put = await SendAsync(HttpMethod.Put, "/v1/kv/sorted/h2-watched", new StringContent("value"));
        using var events = new StreamReader(await other.Content.ReadAsStreamAsync(Token));
        while (
            await events.ReadLineAsync(Token).AsTask().WaitAsync(Hanging.Limit, Token) is var line and not "event: put"
        )
            Assert.NotNull(line);
    }

    [Theory]
    [InlineData(60_000, 1, 30_000, 400, "is not known")]
    [InlineData(70_000, 0, 0, 414, "65536")]
    [InlineData(1, 1, 40_000, 431, "32768")]
    [InlineData(1, 150, 1, 431, "100")]
    public async Task Long_requests_get_the_documents_of_HTTP_1(
        int targetBytes,
        int headers,
        int headerBytes,
        int status,
        string detail
    )
    {
        foreach (var client in new[] { server.Http2, server.Client })
        {
            using var request = NewRequest(HttpMethod.Get, $"/v1/kv/sorted/k?other={new string('a', targetBytes)}");
            for (var number = 0; number < headers; number++)
                request.Headers.Add($"X-{number}", new string('b', headerBytes));

            using var response = await client.SendAsync(request, Token);

            var problem = await ProblemOfAsync(response, status);
            Assert.Contains(detail, (string?)problem["detail"], StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_put_that_its_client_cancels_has_no_effect_and_is_no_error_of_the_node()
    {
        const string Internal = "code=\"internal\"";
        for (var round = 0; round < 20; round++)
        {
            // The flush ends when the client has taken the bytes, which it sends after the node's 100 Continue.
            var body = new Pipe(new PipeOptions(pauseWriterThreshold: 1, resumeWriterThreshold: 1));
            using var cancel = CancellationTokenSource.CreateLinkedTokenSource(Token);
            using var request = NewRequest(HttpMethod.Put, "/v1/kv/sorted/h2-cancelled");
            request.Content = new StreamContent(body.Reader.AsStream());
            request.Headers.ExpectContinue = true;
            var put = server.Http2.SendAsync(request, cancel.Token);
            await body.Writer.WriteAsync(new byte[20_000], Token).AsTask().WaitAsync(Hanging.Limit, Token);

            await cancel.CancelAsync();

            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => put);
        }

        using var get = await SendAsync(HttpMethod.Get, "/v1/kv/sorted/h2-cancelled");
        Assert.Equal(HttpStatusCode.NotFound, get.StatusCode);
        var metrics = await server.SendAsync(server.Admin, "GET /metrics");
        Assert.Contains(Internal.Replace("internal", "key_not_found"), metrics.Text, StringComparison.Ordinal);
        Assert.DoesNotContain(Internal, metrics.Text, StringComparison.Ordinal);
    }

    private static async Task<JsonNode> ProblemOfAsync(HttpResponseMessage response, int status)
    {
        Assert.Equal(status, (int)response.StatusCode);
        var problem = (await response.Content.ReadFromJsonAsync<JsonNode>(Token))!;
        Assert.Equal(status, (int)problem["status"]!);
        return problem;
    }

    private HttpRequestMessage NewRequest(HttpMethod method, string target, string? secret = null)
    {
        var url = new Uri(
            server.Client.BaseAddress!.GetLeftPart(UriPartial.Authority) + target,
            new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true }
        );
        var request = new HttpRequestMessage(method, url);
        request.Headers.Authorization = new("Bearer", secret ?? server.Admin);
        request.Headers.Add("GrainDb-Timeout", "60s");
        return request;
    }

    private Task<HttpResponseMessage> SendAsync(
        HttpMethod method,
        string target,
        HttpContent? body = null,
        string? secret = null
    )
    {
        var request = NewRequest(method, target, secret);
        request.Content = body;
        return server.Http2.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Token);
    }
}
