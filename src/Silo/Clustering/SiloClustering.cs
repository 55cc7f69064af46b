using System.Globalization;
using System.Net;
using GrainDb.Grains.Node;
using GrainDb.Silo.Clustering.Servers;
using GrainDb.Silo.Configuration;
using Npgsql;
using Orleans.Configuration;
using Orleans.Runtime.MembershipService.SiloMetadata;

namespace GrainDb.Silo.Clustering;

/// <summary>Configures a silo's endpoints, membership, failure detection and grain directory.</summary>
internal static class SiloClustering
{
    /// <summary>
    /// Places of grains that a node remembers: several for each range and open transaction. Orleans' default of a
    /// million would cost an idle node a sixth of its processor time, because the dashboard counts the cache every
    /// second, and that walks through all its buckets.
    /// </summary>
    private const int DirectoryCacheSize = 20_000;

    /// <summary>Part of the identity of stored Orleans state, so it never changes.</summary>
    public const string ServiceId = "graindb";

    /// <summary>
    /// Period of heartbeats in tables that do not know which processes exist. After three missing heartbeats a row is
    /// stale.
    /// </summary>
    internal static readonly TimeSpan ExternalHeartbeat = TimeSpan.FromSeconds(2);

    /// <summary>How long a silo tries to join before the process ends with the reason.</summary>
    internal static readonly TimeSpan MaxJoinTime = TimeSpan.FromSeconds(30);

    /// <summary>Timeout of calls. Not shorter than the longest timeout of a request, 60 s.</summary>
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(60);

    /// <summary>
    /// By default each silo tells all others its load every second. No grain of ours is placed by load.
    /// </summary>
    private static readonly TimeSpan LoadReportInterval = TimeSpan.FromSeconds(30);

    public static ISiloBuilder AddGrainDbClustering(this ISiloBuilder silo, NodePlan plan)
    {
        silo.Configure<SiloOptions>(options => options.SiloName = plan.Node.Name);
        silo.Configure<ClusterOptions>(options => (options.ServiceId, options.ClusterId) = (ServiceId, plan.ClusterId));
        silo.Configure<EndpointOptions>(options =>
        {
            options.AdvertisedIPAddress = plan.Address;
            options.SiloPort = plan.SiloPort;
            options.GatewayPort = plan.GatewayPort;
            options.SiloListeningEndpoint = new IPEndPoint(plan.Address, plan.SiloPort); // never on every interface
            options.GatewayListeningEndpoint =
                plan.GatewayPort == 0 ? null : new IPEndPoint(plan.Address, plan.GatewayPort);
        });
        silo.Configure<ClusterMembershipOptions>(options =>
        {
            // A silo that is silent for 4.5 s is declared dead. See docs/protocols/membership.md.
            options.ProbeTimeout = TimeSpan.FromSeconds(1);
            options.MaxProbeTimeout = TimeSpan.FromSeconds(1.5);
            options.MinProbeTimeout = TimeSpan.FromSeconds(1);
            options.NumMissedProbesLimit = 3;
            options.NumVotesForDeathDeclaration = 2;
            options.TableRefreshTimeout = TimeSpan.FromSeconds(5);
            options.MaxJoinAttemptTime = MaxJoinTime;

            // Orleans counts this time from the start of the process, so on a busy host the others would declare a slow
            // silo dead. Without it no silo waits for long: one that gives up says so, and no other waits for one that
            // was killed.
            options.EvictWhenMaxJoinAttemptTimeExceeded = false;
            if (plan.Membership is MembershipChoice.InPostgres or MembershipChoice.InRedis)
                options.IAmAliveTablePublishTimeout = ExternalHeartbeat;
        });
        silo.Configure<SiloMessagingOptions>(options => options.ResponseTimeout = ResponseTimeout);
        silo.ReplaceStalledConnections();
        ChunkingWriter.AddTo(silo);
        silo.Configure<DeploymentLoadPublisherOptions>(options =>
            options.DeploymentLoadPublisherRefreshTime = LoadReportInterval
        );
        // Only the dashboard has one, and the check wakes an idle node twice a second.
        silo.Configure<StatelessWorkerOptions>(options => options.RemoveIdleWorkers = false);
        silo.UseSiloMetadata(
            new Dictionary<string, string>
            {
                ["region"] = plan.Node.Region,
                ["weight"] = plan.Node.Weight.ToString("R", CultureInfo.InvariantCulture),
            }
        );
        AddDirectory(silo);
        AddMembership(silo, plan);
        AddComeback(silo.Services, plan);
        return silo;
    }

    private static void AddDirectory(ISiloBuilder silo)
    {
        // With the default directory the death of one silo deactivates healthy grains on the others; this one does not.
#pragma warning disable ORLEANSEXP003
        silo.AddDistributedGrainDirectory();
#pragma warning restore ORLEANSEXP003

        // This lease would delay the grains of a crashed silo, to make second activations less likely. Those are
        // harmless, so there is no need to wait.
        silo.Configure<GrainDirectoryOptions>(options =>
            (options.RangeLeaseDuration, options.CacheSize) = (TimeSpan.Zero, DirectoryCacheSize)
        );
    }

    private static void AddMembership(ISiloBuilder silo, NodePlan plan)
    {
        switch (plan.Membership)
        {
            case MembershipChoice.InDirectory(var directory):
                silo.UseFileMembership(directory, hasOtherProcesses: !plan.IsEmbedded);
                break;
            case MembershipChoice.InPostgres(var connection):
                // The container closes its connections.
                silo.Services.AddSingleton(_ => PostgresMembership.Connect(connection));
                silo.UseAdoNetClustering(builder =>
                    builder.Configure<NpgsqlDataSource>(
                        (options, source) => (options.Invariant, options.DataSource) = ("Npgsql", source)
                    )
                );
                break;
            case MembershipChoice.InRedis(var connection):
                silo.UseRedisClustering(options => options.ConfigurationOptions = RedisMembership.Options(connection));
                break;
            case MembershipChoice.Own when plan.AddMembership is { } add:
                add(silo);
                break;
            default:
                throw new ArgumentOutOfRangeException(nameof(plan));
        }

        WrapTable(silo.Services, plan.Membership);
    }

    /// <summary>
    /// Adds what a node needs to notice its loss and to join again. The nodes of an embedded cluster all begin anew,
    /// and no link lies between them.
    /// </summary>
    private static void AddComeback(IServiceCollection services, NodePlan plan)
    {
        var loss = new SiloLoss();
        services.AddSingleton(loss).AddSingleton<IFatalErrorHandler>(loss);
        if (plan.IsEmbedded)
            return;
        services.AddPart<OwnDeathWatch>();
        if (plan.IsComeback)
            services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(provider =>
                ActivatorUtilities.CreateInstance<RejoinGate>(provider, TimeProvider.System)
            );
    }

    /// <summary>
    /// Wraps the membership table in <see cref="DetachableTable"/>, and that in <see cref="OneNodePerName"/>. The
    /// cluster's own table guards the names itself.
    /// </summary>
    private static void WrapTable(IServiceCollection services, MembershipChoice membership)
    {
        const string Inner = "inner";
        var table = services.Last(service => service.ServiceType == typeof(IMembershipTable));
        services.Remove(table);
        services.Add(
            table.ImplementationFactory is { } create
                ? new ServiceDescriptor(
                    typeof(IMembershipTable),
                    Inner,
                    (provider, _) => create(provider),
                    ServiceLifetime.Singleton
                )
                : new ServiceDescriptor(
                    typeof(IMembershipTable),
                    Inner,
                    table.ImplementationType!,
                    ServiceLifetime.Singleton
                )
        );
        services.AddSingleton(provider => new DetachableTable(
            provider.GetRequiredKeyedService<IMembershipTable>(Inner),
            provider.GetRequiredService<ILocalSiloDetails>().SiloAddress,
            () => provider.GetRequiredService<IClusterMembershipService>().CurrentSnapshot,
            provider.GetRequiredService<SiloLoss>()
        ));
        services.AddSingleton<SiloCall>();
        services.AddSingleton<IMembershipTable>(provider =>
            membership is MembershipChoice.Own
                ? provider.GetRequiredService<DetachableTable>()
                : new OneNodePerName(
                    provider.GetRequiredService<DetachableTable>(),
                    isProcessKnown: membership is MembershipChoice.InDirectory,
                    provider.GetRequiredService<ILocalSiloDetails>(),
                    provider.GetRequiredService<SiloCall>(),
                    TimeProvider.System,
                    provider.GetRequiredService<ILogger<OneNodePerName>>()
                )
        );
    }
}
