using GrainDb.Api.Health;
using GrainDb.Api.Tests.Serving;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Api.Tests.Requests;

/// <summary>Balancers and monitors probe with HEAD.</summary>
public sealed class HeadTests : IAsyncLifetime
{
    private ApiServer _server = null!;

    public async ValueTask InitializeAsync()
    {
        var readiness = new NodeReadiness();
        readiness.MarkStarted();
        _server = await ApiServer.StartAsync(
            add: builder => builder.Services.AddSingleton(readiness),
            map: app => app.MapHealth()
        );
        using var put = await _server.SendAsync(HttpMethod.Put, "/v1/kv/default/a", request =>
            request.Content = new StringContent("v")
        );
        _server.Sagas.Publish("""{"event":"started","at":"2026-01-01T00:00:00+00:00"}""");
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact, OnlyInCi]
    public async Task Every_route_that_answers_GET_answers_HEAD_alike_without_a_body()
    {
        var paths = _server
            .Services.GetRequiredService<EndpointDataSource>()
            .Endpoints.OfType<RouteEndpoint>()
            .Where(endpoint => endpoint.Metadata.GetMetadata<HttpMethodMetadata>()?.HttpMethods.Contains("GET") == true)
            .Select(endpoint =>
                endpoint.RoutePattern.Parameters.Aggregate(
                    endpoint.RoutePattern.RawText!.Replace("**", "", StringComparison.Ordinal),
                    (path, parameter) =>
                        path.Replace($"{{{parameter.Name}}}", ValueOf(parameter.Name), StringComparison.Ordinal)
                )
            )
            .ToList();
        Assert.True(paths.Count >= 25, $"only {paths.Count} routes");
        foreach (var path in paths)
        {
            var head = await _server.SendRawAsync($"HEAD {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
            Assert.Empty(head.Body);
            if (
                path.StartsWith("/v1/watch", StringComparison.Ordinal)
                || path.EndsWith("/events", StringComparison.Ordinal)
            )
            {
                // And it has ended, as a GET would not.
                Assert.Equal((200, "text/event-stream"), (head.Status, head.Headers["Content-Type"]));
                continue;
            }

            var get = await _server.SendRawAsync($"GET {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
            Assert.True(get.Status == head.Status, $"{path}: GET {get.Status}, HEAD {head.Status}");
            Assert.Equal(get.Headers.GetValueOrDefault("Content-Type"), head.Headers.GetValueOrDefault("Content-Type"));
        }

        Assert.Equal(0, _server.Feed.Open);
    }

    [Fact]
    public async Task What_is_no_GET_is_no_HEAD_and_both_are_named_where_they_are_offered()
    {
        var head = await _server.SendRawAsync("HEAD /v1/batch HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
        Assert.Equal((405, "POST"), (head.Status, head.Headers["Allow"]));

        var delete = await _server.SendRawAsync("DELETE /health/live HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
        Assert.Equal("GET, HEAD", delete.Headers["Allow"]);
        Assert.Contains(
            "DELETE /health/live: the path does not support this method; allowed: GET, HEAD.",
            Problems.AssertIs(delete, ErrorCode.MethodNotAllowed).GetProperty("detail").GetString(),
            StringComparison.Ordinal
        );
    }

    private static string ValueOf(string parameter) =>
        parameter switch
        {
            "keyspace" => "default",
            "key" => "a",
            "version" => "1",
            "documentName" => "v1",
            "code" => "internal",
            _ => "1",
        };
}
