using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http.Features;

namespace GrainDb.Silo.Hosting;

/// <summary>
/// The routes of one host, as the HTTP server of the process calls them. For the host it is the server: it starts after the silo, and stops before it.
/// </summary>
/// <param name="serve">Makes the process's server call these routes.</param>
/// <param name="stop">Stops the process's server.</param>
internal sealed class HostRoutes(Func<HostRoutes, Task> serve, Func<CancellationToken, Task> stop) : IServer
{
    private readonly RunningCalls _requests = new();
    private volatile Target? _target;

    /// <summary>Not the same as having no target: a host that is given up during its start may still build its routes.</summary>
    private volatile bool _isClosed;

    public IFeatureCollection Features { get; } = new FeatureCollection();

    /// <summary>Takes the application's requests from here. Call this before you add middleware.</summary>
    public void Enter(WebApplication application) => application.Use(pipeline =>
    {
        _target = new Target(pipeline, application.Services.GetRequiredService<IServiceScopeFactory>());
        return pipeline;
    });

    /// <summary>Handles a request; returns false if the host takes no more.</summary>
    public bool TryHandle(HttpContext context, out Task handled)
    {
        handled = Task.CompletedTask;
        if (_target is not { } target || !_requests.TryEnter())
            return false;
        ((DefaultHttpContext)context).ServiceScopeFactory = target.Scopes; // Kestrel's contexts are of this type
        handled = HandleAsync(target.Pipeline, context);
        return true;
    }

    /// <summary>Takes no more requests, and leaves the process's server running. Completes when the running requests are answered.</summary>
    public Task CloseAsync()
    {
        (_isClosed, _target) = (true, null);
        return _requests.CloseAsync();
    }

    public Task StartAsync<TContext>(IHttpApplication<TContext> application, CancellationToken cancellationToken)
        where TContext : notnull => _isClosed ? Task.CompletedTask : serve(this);

    public Task StopAsync(CancellationToken cancellationToken) => _isClosed || _target is null ? Task.CompletedTask : stop(cancellationToken);

    public void Dispose()
    {
        // The server belongs to the process.
    }

    private async Task HandleAsync(RequestDelegate pipeline, HttpContext context)
    {
        try
        {
            await pipeline(context);
        }
        finally
        {
            _requests.Leave();
        }
    }

    private sealed record Target(RequestDelegate Pipeline, IServiceScopeFactory Scopes);
}
