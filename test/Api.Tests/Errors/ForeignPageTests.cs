using GrainDb.Api.Tests.Serving;

namespace GrainDb.Api.Tests.Errors;

/// <summary>The headers are those that a browser adds, and that a page cannot set.</summary>
public sealed class ForeignPageTests : IAsyncLifetime
{
    private ApiServer _server = null!;

    public async ValueTask InitializeAsync() => _server = await ApiServer.StartAsync();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Theory]
    [InlineData("Sec-Fetch-Site: cross-site")]
    [InlineData("Sec-Fetch-Site: same-site")] // another port of this machine
    [InlineData("Origin: http://db.example:81")]
    [InlineData("Origin: http://my-db.example:8080")]
    [InlineData("Origin: null")] // a file, or a frame in a sandbox
    public async Task A_page_of_another_origin_cannot_write(string header)
    {
        Problems.AssertIs(await SendAsync("PUT /v1/kv/default/key", header), ErrorCode.Forbidden);
        Problems.AssertIs(await SendAsync("POST /v1/delete/default?all=true", header), ErrorCode.Forbidden);
        Problems.AssertIs(await SendAsync("POST /v1/admin/gc", header), ErrorCode.Forbidden);

        Assert.Null(_server.Store.LastWrite);
        Assert.Equal(0, _server.Cluster.Collections);
    }

    [Theory]
    [InlineData("Sec-Fetch-Site: same-origin\r\nOrigin: https://proxy.example")]
    [InlineData("Sec-Fetch-Site: none")]
    [InlineData("Origin: http://db.example:8080")]
    [InlineData("Sec-Fetch-Mode: cors")] // all that Node.js sends
    public async Task The_console_and_programs_write_and_a_link_on_another_site_reads(string header)
    {
        Assert.Equal(201, (await SendAsync("PUT /v1/kv/default/key", header)).Status);
        Assert.Equal(200, (await SendAsync("GET /v1/kv/default/key", "Sec-Fetch-Site: cross-site")).Status);
    }

    private Task<RawResponse> SendAsync(string line, string header) =>
        _server.SendRawAsync(
            $"{line} HTTP/1.1\r\nHost: db.example:8080\r\n{header}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n"
        );
}
