using GrainDb.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace GrainDb.AspNetCore;

/// <summary>Gives each pattern of an application or a route group one route, and registers the actions.</summary>
internal sealed class MappedRoutes
{
    private static readonly TimeSpan RegistrationPause = TimeSpan.FromSeconds(10);

    private readonly Dictionary<string, (StepEndpoint Endpoint, IEndpointConventionBuilder Route)> _byPattern = new(
        StringComparer.OrdinalIgnoreCase
    );

    private readonly IEndpointRouteBuilder _routes;
    private readonly GrainDbClient _db;
    private readonly ILogger _logger;

    public MappedRoutes(IEndpointRouteBuilder routes)
    {
        var services = routes.ServiceProvider;
        _routes = routes;
        _db = services.GetService<GrainDbClient>()
            ?? throw new InvalidOperationException(
                "MapSagaStep needs a GrainDbClient among the application's services; call AddGrainDbClient."
            );
        _logger = services.GetRequiredService<ILoggerFactory>().CreateLogger("GrainDb.AspNetCore.SagaSteps");
        var host = services.GetRequiredService<IHostApplicationLifetime>();
        host.ApplicationStarted.Register(() => _ = RegisterAsync(host.ApplicationStopping));
    }

    public IEndpointConventionBuilder Add(string pattern, MappedStep step)
    {
        var path = pattern.Trim('/');
        if (!_byPattern.TryGetValue(path, out var mapped))
        {
            var endpoint = new StepEndpoint(_db, _logger);
            _byPattern[path] = mapped = (endpoint, _routes.MapPost(pattern, endpoint.HandleAsync));
        }

        mapped.Endpoint.Add(step);
        _db.Sagas.Mapped.Add(step.Names);
        return mapped.Route;
    }

    /// <summary>
    /// For a service whose definitions another program stores. It must serve its earlier actions although the database
    /// is away or refuses a new one, so it goes on trying in the background.
    /// </summary>
    private async Task RegisterAsync(CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                await _db.Sagas.Mapped.RegisterAsync(stopping);
                return;
            }
            catch (GrainDbException failure)
            {
                StepsLog.NotRegistered(_logger, failure.Detail);
            }

            await Task.Delay(RegistrationPause, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
