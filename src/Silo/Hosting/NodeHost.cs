using GrainDb.Backups.Azure;
using GrainDb.Backups.S3;
using GrainDb.Engine.Wal;
using GrainDb.Grains;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement.Links;
using GrainDb.Silo.Clustering;
using GrainDb.Silo.Configuration;
using GrainDb.Silo.Telemetry;
using Microsoft.AspNetCore.Hosting.Server;
using OpenTelemetry.Metrics;
using Orleans.Configuration;
using Orleans.Dashboard;

namespace GrainDb.Silo.Hosting;

/// <summary>
/// Builds the hosts of this process: one with a silo and the HTTP routes for each region, and one with a silo for each
/// further node of an embedded cluster. They start from empty builders, so that they bind no port and read no setting
/// that is not named here.
/// </summary>
internal static class NodeHost
{
    /// <summary>Time limit for a host to drain.</summary>
    public static readonly TimeSpan DrainTime = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Meters belong to the process. So a host exports them only if it is not given the <paramref name="metrics"/> of
    /// another one.
    /// </summary>
    public static WebApplication BuildWithHttp(
        NodePlan plan,
        IConfiguration configuration,
        TimeProvider time,
        StartPhase start,
        HttpFront front,
        MeterProvider? metrics
    )
    {
        var options = front.Options;
        var builder = WebApplication.CreateEmptyBuilder(
            new WebApplicationOptions { ApplicationName = "graindb", EnvironmentName = Environments.Production }
        );
        AddNode(builder, plan, options, configuration, time, start);
        builder.Services.AddSingleton(front.Readiness);
        if (metrics is null)
            builder.AddProcessTelemetry(plan.Node.Name, options.OtlpEndpoint, configuration);
        else
            builder.Services.AddSingleton(metrics);
        var routes = new HostRoutes(front.ServeAsync, front.StopAsync);
        builder.Services.AddSingleton(routes).AddSingleton<IServer>(routes);
        builder.AddHttpRoutes(options, front.Connections, hasRegions: () => plan.Regions?.Nodes.Count > 0);
        var application = builder.Build();
        routes.Enter(application);
        application.MapHttp(options);
        routes.Prepare(application, options.RequiresKeys);
        return application;
    }

    public static IHost Build(
        NodePlan plan,
        ServerOptions options,
        IConfiguration configuration,
        TimeProvider time,
        StartPhase start
    )
    {
        var builder = Host.CreateEmptyApplicationBuilder(
            new HostApplicationBuilderSettings
            {
                ApplicationName = "graindb",
                EnvironmentName = Environments.Production,
            }
        );
        AddNode(builder, plan, options, configuration, time, start);
        return builder.Build();
    }

    /// <summary>Divides the limits for memory and disk among the nodes of the process.</summary>
    private static StorageOptions StorageFor(ServerOptions options) =>
        new()
        {
            CheckpointBytesPerSecond = options.CheckpointBytesPerSecond / options.NodesInProcess,
            MemoryBudgetBytes = options.MemoryBudgetBytes / options.NodesInProcess,
        };

    private static void AddNode(
        IHostApplicationBuilder builder,
        NodePlan plan,
        ServerOptions options,
        IConfiguration configuration,
        TimeProvider time,
        StartPhase start
    )
    {
        builder.Logging.AddProcessLogging(options, configuration, start);
        var files = new FencedFileSystem(new MeteredFileSystem(new NativeFileSystem(), time));
        builder.Services.AddSingleton(files).AddSingleton<IWalFileSystem>(files);
        if (plan.Ownership is { } ownership)
            builder.Services.AddSingleton(ownership);
        builder.Services.AddSingleton(time);
        builder.Services.AddSingleton<IHostLifetime, SilentLifetime>();
        builder.Services.AddSingleton(options.Replication);
        builder.Services.AddGrainDbS3Backups().AddGrainDbAzureBackups();
        builder.Services.Configure<HostOptions>(host => host.ShutdownTimeout = DrainTime);
        builder.UseOrleans(silo =>
            silo.AddGrainDbClustering(plan)
                .Configure<SiloConnectionOptions>(SocketThreads.Configure)
                .AddDashboard(dashboard => dashboard.HideTrace = true)
                .AddGrainDbNode(plan.Node, StorageFor(options))
        );
        if (CollectorSettings.Read(configuration, options.OtlpEndpoint).HasCollector("TRACES"))
            builder.UseOrleans(silo => silo.AddActivityPropagation());
        if (plan.Regions is { } regions)
            builder.Services.AddRegionLinks(regions);
        builder.Services.ShareServices();
    }
}
