using Microsoft.Extensions.FileProviders;
using Microsoft.Extensions.Primitives;

namespace GrainDb.Silo.Hosting;

/// <summary>
/// Compiles the routes of a host once, while its silo starts. ASP.NET would compile them for the first request, and
/// again for everybody who lists them.
/// </summary>
internal sealed class CompiledRoutes : EndpointDataSource
{
    private readonly Lazy<IReadOnlyList<Endpoint>> _endpoints;

    private CompiledRoutes(List<EndpointDataSource> sources) =>
        _endpoints = new(() => [.. sources.SelectMany(source => source.Endpoints)]);

    public override IReadOnlyList<Endpoint> Endpoints => _endpoints.Value;

    /// <summary>Begins to compile. Call this after the last route was mapped.</summary>
    /// <returns>Completes when the routes can be listed without a wait.</returns>
    public static Task CompileAsync(IEndpointRouteBuilder routes)
    {
        var compiled = new CompiledRoutes([.. routes.DataSources]);
        routes.DataSources.Clear();
        routes.DataSources.Add(compiled);

        // The pool may have as few threads as there are processors, and the silo's start needs them.
        return Task.Factory.StartNew(
            () => compiled.Endpoints,
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );
    }

    public override IChangeToken GetChangeToken() => NullChangeToken.Singleton;
}
