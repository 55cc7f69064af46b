using GrainDb.Api.Access;
using GrainDb.Api.Errors;
using GrainDb.Interfaces.Errors;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http.Features;
using ErrorCode = GrainDb.Interfaces.Errors.ErrorCode;

namespace GrainDb.Silo.Hosting;

/// <summary>
/// The routes of one host, as the HTTP server of the process calls them. For the host it is the server: it starts after
/// the silo, and stops before it.
/// </summary>
/// <param name="serve">Makes the process's server call these routes.</param>
/// <param name="stop">Stops the process's server.</param>
internal sealed class HostRoutes(Func<HostRoutes, Task> serve, Func<CancellationToken, Task> stop) : IServer
{
    /// <summary>
    /// How long requests may go on at a host that was given up. Those that know their outcome end at once; the others
    /// would try until their time is up.
    /// </summary>
    private static readonly TimeSpan Grace = TimeSpan.FromMilliseconds(500);

    private readonly RunningCalls _requests = new();
    private readonly CancellationTokenSource _abandoned = new();
    private volatile Target? _target;
    private Task? _preparing;

    /// <summary>
    /// Not the same as having no target: a host that is given up during its start may still build its routes.
    /// </summary>
    private volatile bool _isClosed;

    public IFeatureCollection Features { get; } = new FeatureCollection();

    /// <summary>Takes the application's requests from here. Call this before you add middleware.</summary>
    public void Enter(WebApplication application) =>
        application.Use(pipeline =>
        {
            _target = new Target(pipeline, application.Services.GetRequiredService<IServiceScopeFactory>());
            return pipeline;
        });

    /// <summary>
    /// Begins to compile the routes. If keys are required and a route has no role, the host's start fails. Call this
    /// after the last route was mapped.
    /// </summary>
    public void Prepare(IEndpointRouteBuilder routes, bool requiresKeys)
    {
        _preparing = PrepareAsync();
        _preparing.Ignore(); // a host that is given up during its start may be disposed meanwhile

        async Task PrepareAsync()
        {
            await CompiledRoutes.CompileAsync(routes);
            if (requiresKeys)
                routes.RequirePermissions();
        }
    }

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

    /// <summary>
    /// Takes no more requests, and leaves the process's server running. Completes when the running requests are
    /// answered.
    /// </summary>
    public Task CloseAsync()
    {
        (_isClosed, _target) = (true, null);
        _abandoned.CancelAfter(Grace);
        return _requests.CloseAsync();
    }

    public async Task StartAsync<TContext>(IHttpApplication<TContext> application, CancellationToken cancellationToken)
        where TContext : notnull
    {
        await (
            _preparing
            ?? throw new InvalidOperationException("The routes were not prepared, so their roles are not checked.")
        ).WaitAsync(cancellationToken);
        if (!_isClosed)
            await serve(this);
    }

    public Task StopAsync(CancellationToken cancellationToken) =>
        _isClosed || _target is null ? Task.CompletedTask : stop(cancellationToken);

    /// <summary>The server belongs to the process, and stays.</summary>
    public void Dispose() => _abandoned.Dispose();

    private async Task HandleAsync(RequestDelegate pipeline, HttpContext context)
    {
        var disconnected = context.RequestAborted;
        try
        {
            using var ending = CancellationTokenSource.CreateLinkedTokenSource(disconnected, _abandoned.Token);
            context.RequestAborted = ending.Token;
            await pipeline(context);
        }
        finally
        {
            context.RequestAborted = disconnected;
            _requests.Leave();
        }

        if (_abandoned.IsCancellationRequested && !disconnected.IsCancellationRequested)
            await AnswerAbandonedAsync(context);
    }

    /// <summary>
    /// ASP.NET stops writing a body without an error when a request is cancelled. The client must not take such an
    /// answer for a whole one.
    /// </summary>
    private static Task AnswerAbandonedAsync(HttpContext context)
    {
        // If an answer lacks some of its announced length, Kestrel ends the connection itself. If it is whole, the
        // client may already be sending its next request there.
        if (context.Response is { HasStarted: true, ContentLength: not null })
            return Task.CompletedTask;
        if (
            context.Response.HasStarted
            || context.Response.BodyWriter is { CanGetUnflushedBytes: true, UnflushedBytes: > 0 }
        )
        {
            context.Abort();
            return Task.CompletedTask;
        }

        context.Response.Clear();
        return ProblemMapper.WriteAsync(
            context,
            HttpMethods.IsGet(context.Request.Method) || HttpMethods.IsHead(context.Request.Method)
                ? Failure.NotApplied(
                    ErrorCode.Unavailable,
                    "This node left its cluster during the request. Try again or use another node."
                )
                : Failure.Unknown(
                    ErrorCode.OutcomeUnknown,
                    "This node left its cluster during the request, which may have taken effect."
                )
        );
    }

    private sealed record Target(RequestDelegate Pipeline, IServiceScopeFactory Scopes);
}
