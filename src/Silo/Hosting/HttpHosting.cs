using GrainDb.Api;
using GrainDb.Api.Access;
using GrainDb.Api.Errors;
using GrainDb.Api.Health;
using GrainDb.Api.OpenApi;
using GrainDb.Api.Requests;
using GrainDb.Api.Telemetry;
using GrainDb.Engine.Wal;
using GrainDb.Silo.Access;
using GrainDb.Silo.Configuration;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Scalar.AspNetCore;

namespace GrainDb.Silo.Hosting;

/// <summary>
/// Configures the web application: its address, the limits of its connections, and its routes. The API limits requests.
/// </summary>
internal static class HttpHosting
{
    public const int MaxConnections = 4096;

    /// <summary>
    /// Connections leave so many file descriptors to the runtime and the node, unless few would remain.
    /// </summary>
    private const int OtherDescriptors = 384,
        LeastConnections = 64;

    /// <summary>The longest request line and its headers fit.</summary>
    private const long MinReadBufferBytes = 128 << 10;

    private const long MaxReadBufferBytes = 1 << 20;

    private static readonly TimeSpan KeepAlive = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan HeaderTimeout = TimeSpan.FromSeconds(15);

    internal static int ConnectionLimit =>
        Math.Clamp(Descriptors.Limit - OtherDescriptors, LeastConnections, MaxConnections);

    /// <summary>Adds the server, which belongs to the process.</summary>
    public static void AddHttpServer(
        this WebApplicationBuilder builder,
        ServerOptions options,
        HttpConnections connections
    )
    {
        var certificate = options.TlsCertificate is { } path
            ? new HttpsCertificate(path, options.TlsKey, TimeProvider.System)
            : null;
        if (certificate is not null)
            builder.Services.AddSingleton(certificate);
        builder.Services.AddSingleton(services => new IdleConnections(
            ConnectionLimit,
            TimeProvider.System,
            services.GetRequiredService<ILogger<IdleConnections>>()
        ));

        // A request that waits for room must leave its body with the sender. There may be twice as many streams as
        // connections, so each stream gets half.
        var readBufferBytes = Math.Clamp(options.TransitBytes / 256, MinReadBufferBytes, MaxReadBufferBytes);
        var streams = new Http2Streams(options.TransitBytes, (int)readBufferBytes / 2, TimeProvider.System);
        builder.Services.AddSingleton(streams);
        builder
            .WebHost.UseKestrelCore()
            .UseSockets(sockets =>
            {
                connections.Configure(sockets);
                sockets.MaxReadBufferSize = readBufferBytes;
            })
            .ConfigureKestrel(kestrel => Configure(kestrel, options.Http, certificate, connections.Pace, streams));
        connections.CountIn(builder.Services);
        GrainDbApi.AddLimits(builder.Services, ApiOptionsOf(options, connections, hasRegions: null));
    }

    /// <summary>Adds the services of the routes, which belong to the host of a node.</summary>
    public static void AddHttpRoutes(
        this WebApplicationBuilder builder,
        ServerOptions options,
        HttpConnections connections,
        Func<bool>? hasRegions = null
    )
    {
        builder.Services.AddRouting();
        builder.Services.AddGrainDbApi(ApiOptionsOf(options, connections, hasRegions));
    }

    public static void MapHttp(this WebApplication application, ServerOptions options)
    {
        application.MapGrainDbApi(); // first, because it converts exceptions of all that follows to problem documents
        if (!options.RequiresKeys || options.AllowedHosts.Count > 0) // a foreign web page has no key
            application.UseMiddleware<HostNames>(options);
        application.UseMiddleware<PageRedirects>();
        application.MapStartPage(options);
        application.MapConsole(options.RequiresKeys);
        application.MapHealth();
        application
            .MapPrometheusScrapingEndpoint("/metrics")
            .WithMetadata(new HttpMethodMetadata([HttpMethods.Get]))
            .WithCacheControl(Caching.NotStored)
            .Needs(Permission.Monitor with { IsPage = true, AdmitsStaleKeys = true });
        application
            .MapScalarApiReference("/docs", scalar =>
            {
                scalar
                    .WithTitle("GrainDb")
                    .WithDynamicBaseServerUrl()
                    .AddServer("/") // examples then run below the prefix of a proxy
                    .DisableDefaultFonts()
                    .DisableTelemetry()
                    .DisableAgent()
                    .DisableMcp()
                    .HideClientButton(); // load and call nothing outside this server
                scalar.ShowDeveloperTools = DeveloperToolsVisibility.Never; // they upload the document
                if (options.RequiresKeys)
                    scalar.AddPreferredSecuritySchemes(StoredDocument.SecurityScheme);
            })
            .Needs(Permission.Manual);
        application.MapDashboard().Needs(Permission.Operator with { IsPage = true });
    }

    private static ApiOptions ApiOptionsOf(
        ServerOptions options,
        HttpConnections connections,
        Func<bool>? hasRegions
    ) =>
        new()
        {
            MaxValueBytes = options.MaxValueBytes,
            TransitBytes = options.TransitBytes,
            RequiresKeys = options.RequiresKeys,
            HasOpenProbes = options.HasOpenProbes,
            MaxKeyAge = () => options.MaxKeyAge(hasRegions?.Invoke() == true),
            Connections = connections.Pace,
            Stopping = connections.Closed,
            EffectiveConfiguration = options.Values.Shown().ToDictionary(),
        };

    private static void Configure(
        KestrelServerOptions kestrel,
        HttpBinding binding,
        HttpsCertificate? certificate,
        ConnectionPace pace,
        Http2Streams streams
    )
    {
        kestrel.Limits.MaxConcurrentConnections = ConnectionLimit;
        kestrel.Limits.MaxConcurrentUpgradedConnections = 0;
        kestrel.Limits.KeepAliveTimeout = KeepAlive;
        kestrel.Limits.RequestHeadersTimeout = HeaderTimeout;
        streams.Configure(kestrel.Limits.Http2);
        if (certificate is not null)
            LongHeads.Admit(kestrel.Limits);
        if (binding.Address is { } address)
            // Not in ConfigureEndpointDefaults, which would replace that of the API.
            kestrel.Listen(address, binding.Port, ConfigureEndpoint);
        else
            kestrel.ListenLocalhost(binding.Port, ConfigureEndpoint);

        void ConfigureEndpoint(ListenOptions listen)
        {
            SocketThreads.Configure(listen);
            certificate?.Configure(listen, pace);
            PacedInput.Apply(listen);
            listen.ApplicationServices.GetRequiredService<IdleConnections>().Watch(listen);
        }
    }
}
