using System.Text.Json;
using System.Text.Json.Nodes;
using GrainDb.Api.Errors;
using GrainDb.Api.Health;
using GrainDb.Api.Tests.OpenApi.Generator;
using GrainDb.Api.Tests.Serving;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Api.Tests.OpenApi;

/// <summary>The committed <c>docs/openapi.json</c> is what the code generates.</summary>
public sealed class OpenApiDocumentTests : IAsyncLifetime
{
    private static readonly JsonSerializerOptions Indented = new()
    {
        WriteIndented = true,
        Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private ApiServer _server = null!;

    public async ValueTask InitializeAsync() =>
        _server = await ApiServer.StartAsync(
            add: builder =>
            {
                GeneratedDocument.Add(builder.Services);
                // The routes of the host that belong to the contract; they are described here and not called.
                builder.Services.AddSingleton<NodeReadiness>(_ => throw new NotSupportedException());
            },
            map: app => app.MapHealth()
        );

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task The_committed_document_is_the_generated_one()
    {
        var generated = JsonNode.Parse(await GenerateAsync())!.ToJsonString(Indented);

        GeneratedFile.Check("docs/openapi.json", generated + "\n");
    }

    [Fact]
    public async Task A_host_with_all_routes_serves_the_generated_document()
    {
        var served = await _server.GetJsonAsync("/openapi/v1.json");

        Assert.True(JsonElement.DeepEquals(JsonElement.Parse(await GenerateAsync()), served));
    }

    [Fact]
    public async Task Every_route_is_in_the_document_with_summary_parameters_and_errors()
    {
        using var document = JsonDocument.Parse(await GenerateAsync());
        var paths = document.RootElement.GetProperty("paths");
        var routes = _server
            .Services.GetRequiredService<EndpointDataSource>()
            .Endpoints.OfType<RouteEndpoint>()
            .Where(endpoint =>
                endpoint.Metadata.GetMetadata<HttpMethodMetadata>() is not null
                && !endpoint.RoutePattern.RawText!.StartsWith("/openapi", StringComparison.Ordinal)
            )
            .ToList();
        Assert.True(routes.Count >= 25, $"only {routes.Count} routes");
        foreach (var route in routes)
        {
            var path = route.RoutePattern.RawText!.Replace("**", "", StringComparison.Ordinal).TrimEnd('/');
            foreach (var method in route.Metadata.GetMetadata<HttpMethodMetadata>()!.HttpMethods)
            {
                var what = $"{method} {path}";
                Assert.True(
                    paths.TryGetProperty(path, out var item) && item.TryGetProperty(method.ToLowerInvariant(), out _),
                    $"{what} is missing"
                );
                var operation = item.GetProperty(method.ToLowerInvariant());
                Assert.False(
                    string.IsNullOrWhiteSpace(operation.GetProperty("summary").GetString()),
                    $"{what} has no summary"
                );
                Assert.False(
                    string.IsNullOrWhiteSpace(operation.GetProperty("operationId").GetString()),
                    $"{what} has no name"
                );
                Assert.True(operation.TryGetProperty("x-role", out _), $"{what} has no role");
                var parameters = operation.TryGetProperty("parameters", out var list)
                    ? list.EnumerateArray().ToList()
                    : [];
                var named = parameters
                    .Where(parameter => parameter.GetProperty("in").GetString() == "path")
                    .Select(parameter => parameter.GetProperty("name").GetString());
                Assert.Equal(
                    route.RoutePattern.Parameters.Select(parameter => parameter.Name).Order(StringComparer.Ordinal),
                    named.Order(StringComparer.Ordinal)
                );
                Assert.All(parameters, parameter =>
                    Assert.False(string.IsNullOrWhiteSpace(parameter.GetProperty("description").GetString()), what)
                );
                var responses = operation.GetProperty("responses").EnumerateObject().ToList();
                Assert.Contains(responses, response => response.Name[0] is '2');
                if (!path.StartsWith("/health/", StringComparison.Ordinal))
                {
                    Assert.Contains(responses, response => response.Name == "400");
                    Assert.Contains(responses, response => response.Name == "500");
                }

                foreach (var response in responses.Where(response => response.Name[0] is '4' or '5'))
                {
                    var content = response.Value.GetProperty("content").GetProperty("application/problem+json");
                    Assert.Equal(
                        "#/components/schemas/Problem",
                        content.GetProperty("schema").GetProperty("$ref").GetString()
                    );
                }
            }
        }
    }

    [Fact]
    public async Task Summaries_are_a_few_words_and_tell_routes_apart()
    {
        // The reference lists them beside each other; whatever needs a sentence is the description.
        using var document = JsonDocument.Parse(await GenerateAsync());
        var summaries = document
            .RootElement.GetProperty("paths")
            .EnumerateObject()
            .SelectMany(path => path.Value.EnumerateObject())
            .Select(operation => operation.Value.GetProperty("summary").GetString()!)
            .ToList();

        Assert.All(summaries, summary =>
            Assert.True(summary.Split(' ').Length <= 7 && summary.Length <= 40 && summary[^1] != '.', summary)
        );
        Assert.Equal(summaries.Distinct().Count(), summaries.Count);
    }

    [Fact]
    public async Task Every_reference_resolves()
    {
        using var document = JsonDocument.Parse(await GenerateAsync());
        var schemas = document
            .RootElement.GetProperty("components")
            .GetProperty("schemas")
            .EnumerateObject()
            .Select(schema => $"#/components/schemas/{schema.Name}")
            .ToHashSet();
        Assert.Subset(schemas, ReferencesIn(document.RootElement).ToHashSet());
    }

    [Fact]
    public async Task Every_code_that_a_caller_can_see_is_named()
    {
        var document = await GenerateAsync();
        foreach (var code in Enum.GetValues<ErrorCode>())
        {
            // Said where no route matched, and so of no route; and what never leaves the cluster.
            if (code is ErrorCode.MethodNotAllowed or ErrorCode.RangeMoved)
                continue;
            Assert.Contains($"{ErrorTable.Of(code).Name}: ", document, StringComparison.Ordinal);
        }
    }

    private static IEnumerable<string> ReferencesIn(JsonElement element) =>
        element.ValueKind switch
        {
            JsonValueKind.Object => element
                .EnumerateObject()
                .SelectMany(member => member.Name == "$ref" ? [member.Value.GetString()!] : ReferencesIn(member.Value)),
            JsonValueKind.Array => element.EnumerateArray().SelectMany(ReferencesIn),
            _ => [],
        };

    private Task<string> GenerateAsync() =>
        GeneratedDocument.WriteAsync(_server.Services, TestContext.Current.CancellationToken);
}
