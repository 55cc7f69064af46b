using System.Diagnostics;
using System.Security.Cryptography.X509Certificates;
using GrainDb.Api;
using GrainDb.Api.Errors;
using GrainDb.Api.Health;
using GrainDb.Interfaces.Errors;
using GrainDb.Silo.Access;
using GrainDb.Silo.Configuration;
using GrainDb.Silo.Telemetry;
using ErrorCode = GrainDb.Interfaces.Errors.ErrorCode;

namespace GrainDb.Silo.Hosting;

/// <summary>
/// The HTTP server of the process, or of one region in it. It outlives the hosts of the nodes, so its port and
/// connections stay open while a node comes back. It passes each request to the routes of the current host, and answers
/// by itself while there is none.
/// </summary>
internal sealed class HttpFront : IAsyncDisposable
{
    /// <summary>Names no reason, because without a node no API key can be checked.</summary>
    private static readonly Failure Away = Failure.NotApplied(
        ErrorCode.Unavailable,
        "This node is joining its cluster again. Try again or use another node."
    );

    /// <summary>
    /// Kestrel closes a connection as soon as no request runs after its GOAWAY. So one request stays for longer than a
    /// round trip, and those that the client has sent before it learns of the GOAWAY are still answered.
    /// </summary>
    private static readonly TimeSpan GoAwayTime = TimeSpan.FromMilliseconds(250);

    private readonly WebApplication _application;
    private readonly Http2Streams _streams;
    private readonly TimeProvider _time;
    private readonly bool _hasOpenProbes;
    private volatile HostRoutes? _routes;
    private bool _hasStarted;

    public HttpFront(ServerOptions options, IConfiguration configuration, TimeProvider time, StartPhase start)
    {
        Options = options;
        _time = time;
        _hasOpenProbes = options.HasOpenProbes || !options.RequiresKeys;
        Connections = new HttpConnections(time);
        var builder = WebApplication.CreateEmptyBuilder(
            new WebApplicationOptions { ApplicationName = "graindb", EnvironmentName = Environments.Production }
        );
        builder.Logging.AddProcessLogging(options, configuration, start);
        RequestActivities.Filter(builder.Logging, configuration);
        builder.Services.AddSingleton<IHostLifetime, SilentLifetime>();
        builder.Services.Configure<HostOptions>(host => host.ShutdownTimeout = NodeHost.DrainTime);
        builder.AddHttpServer(options, Connections);
        _application = builder.Build();
        _streams = _application.Services.GetRequiredService<Http2Streams>();
        GrainDbApi.ExplainRejections(_application.Services);
        RequestActivities.Subscribe(_application.Services.GetRequiredService<DiagnosticListener>());
        _application.Run(HandleAsync);
    }

    /// <summary>The settings, with the address of this server.</summary>
    public ServerOptions Options { get; }

    /// <summary>Of the nodes for which this server answers.</summary>
    public NodeReadiness Readiness { get; } = new();

    public HttpConnections Connections { get; }

    /// <summary>The log of the process, which outlives those of the hosts.</summary>
    public ILoggerFactory Logs => _application.Services.GetRequiredService<ILoggerFactory>();

    /// <summary>The certificate that a new connection would get; null without HTTPS.</summary>
    public X509Certificate2? Certificate =>
        _application
            .Services.GetService<HttpsCertificate>()
            ?.GetCurrent(Logs.CreateLogger<HttpsCertificate>())
            .TargetCertificate;

    /// <summary>Passes requests to these routes from now on. The first call opens the port.</summary>
    public async Task ServeAsync(HostRoutes routes)
    {
        _routes = routes;
        if (_hasStarted)
            return;
        _hasStarted = true;
        await _application.StartAsync(CancellationToken.None);
    }

    /// <summary>Waits for running requests until the token is cancelled.</summary>
    public Task StopAsync(CancellationToken cancellationToken) =>
        _hasStarted ? _application.StopAsync(cancellationToken) : Task.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await _application.DisposeAsync();
        Connections.Dispose();
    }

    private Task HandleAsync(HttpContext context)
    {
        var connection = OpenConnection.Of(context);
        var isAlone = connection.Begin(context);
        if (Readiness.IsDraining)
        {
            // Else the next request could arrive while Kestrel closes the connection.
            if (!HttpProtocol.IsHttp2(context.Request.Protocol))
                context.Response.OnStarting(EndConnection, context.Response);
            else if (connection.Close())
                return RouteAfterGoAwayAsync(context);
        }

        return isAlone ? RouteAsync(context) : _streams.ServeAsync(context, RouteAsync);
    }

    private async Task RouteAfterGoAwayAsync(HttpContext context)
    {
        await Task.Delay(GoAwayTime, _time);
        await RouteAsync(context);
    }

    private Task RouteAsync(HttpContext context)
    {
        if (context.Request.IsHttps && LongHeads.TryRefuse(context, out var refused))
            return refused;
        return _routes is { } routes && routes.TryHandle(context, out var handled) ? handled : AnswerAwayAsync(context);
    }

    /// <summary>
    /// A supervisor must not restart a process that comes back by itself, so its probes of liveness and startup
    /// succeed.
    /// </summary>
    private Task AnswerAwayAsync(HttpContext context)
    {
        var isProbe =
            _hasOpenProbes && (HttpMethods.IsGet(context.Request.Method) || HttpMethods.IsHead(context.Request.Method));
        if (!isProbe || HealthEndpoints.FindWithoutNode(context.Request.Path, Readiness) is not { } status)
            return ProblemMapper.WriteAsync(context, Away);
        context.Response.Headers.CacheControl = "no-store";
        return context.Response.WriteAsJsonAsync(status);
    }

    /// <summary>Runs when the answer starts, because problem documents first clear the headers.</summary>
    private static Task EndConnection(object response)
    {
        ((HttpResponse)response).Headers.Connection = "close";
        return Task.CompletedTask;
    }
}
