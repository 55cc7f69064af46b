using GrainDb.Api.Tests.Serving;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Api.Tests.Requests;

/// <summary>Without Cache-Control a cache may keep an answer as long as it likes (RFC 9111, 4.2.2).</summary>
public sealed class CachingTests : IAsyncLifetime
{
    private ApiServer _server = null!;

    public async ValueTask InitializeAsync()
    {
        _server = await ApiServer.StartAsync();
        await _server.SendAsync(HttpMethod.Put, "/v1/kv/default/a", request =>
            request.Content = new StringContent("x")
        );
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Theory]
    [InlineData("/v1/kv/default/a", "no-cache")]
    [InlineData("/v1/kv/default/none", "no-store")]
    [InlineData("/v1/kv/default", "no-store")]
    [InlineData("/v1/kv/default/a?explain=true", "no-store")]
    [InlineData("/v1/history/default/a", "no-store")]
    [InlineData("/v1/keyspaces", "no-store")]
    [InlineData("/v1/keyspaces/default", "no-store")]
    [InlineData("/v1/ranges", "no-store")]
    [InlineData("/v1/nodes", "no-store")]
    [InlineData("/v1/ring", "no-store")]
    [InlineData("/v1/sagas", "no-store")]
    [InlineData("/v1/nothing", "no-store")]
    [InlineData("/problems/key_not_found", "max-age=3600")]
    public async Task What_caches_may_do(string path, string expected) =>
        Assert.Equal(expected, (await _server.SendAsync(HttpMethod.Get, path)).Headers.CacheControl?.ToString());

    [Fact]
    public async Task Who_asks_again_whether_it_changed_is_told_the_same()
    {
        var value = await _server.SendAsync(HttpMethod.Get, "/v1/kv/default/a");
        var same = await _server.SendAsync(HttpMethod.Get, "/v1/kv/default/a", request =>
            request.Headers.IfNoneMatch.Add(value.Headers.ETag!)
        );
        Assert.Equal(
            (304, "no-cache", value.Headers.ETag),
            ((int)same.StatusCode, same.Headers.CacheControl?.ToString(), same.Headers.ETag)
        );
    }

    /// <summary>Whatever is asked for: routes that come later are in it.</summary>
    [Fact]
    public async Task No_route_leaves_it_to_the_cache()
    {
        var paths = _server
            .Services.GetRequiredService<EndpointDataSource>()
            .Endpoints.OfType<RouteEndpoint>()
            .Where(endpoint =>
                endpoint.Metadata.GetMetadata<IHttpMethodMetadata>()?.HttpMethods.Contains("GET") ?? false
            )
            .Select(endpoint =>
                "/"
                + string.Join(
                    '/',
                    endpoint.RoutePattern.PathSegments.Select(segment =>
                        segment.Parts[0] is Microsoft.AspNetCore.Routing.Patterns.RoutePatternLiteralPart literal
                            ? literal.Content
                            : "1"
                    )
                )
            )
            .Where(path =>
                !path.Contains("watch", StringComparison.Ordinal) && !path.Contains("events", StringComparison.Ordinal)
            ) // they go on until somebody leaves
            .ToList();
        Assert.True(paths.Count > 20, $"{paths.Count} routes");
        foreach (var path in paths)
            Assert.True((await _server.SendAsync(HttpMethod.Get, path)).Headers.CacheControl is not null, path);
    }
}
