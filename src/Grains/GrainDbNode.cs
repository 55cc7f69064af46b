using GrainDb.Engine.Control;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Grains.Access;
using GrainDb.Grains.Clocks;
using GrainDb.Grains.Failover;
using GrainDb.Grains.Maintenance;
using GrainDb.Grains.Node;
using GrainDb.Grains.Nodes;
using GrainDb.Grains.Placement;
using GrainDb.Grains.Ranges;
using GrainDb.Grains.Replicas;
using GrainDb.Grains.Sagas;
using GrainDb.Grains.Sagas.Http;
using GrainDb.Grains.Sagas.Orders;
using GrainDb.Grains.Transactions;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Regions;
using GrainDb.Interfaces.Sagas;
using GrainDb.Interfaces.Transactions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Orleans.Configuration;
using Orleans.Runtime.Hosting;

namespace GrainDb.Grains;

/// <summary>Adds a GrainDb node to a silo.</summary>
internal static class GrainDbNode
{
    /// <summary>Services of sagas that every node has; a configured one must have another name.</summary>
    public static IReadOnlyList<string> BuiltInServices { get; } =
    [InventoryService.ServiceName, PaymentService.ServiceName, ShippingService.ServiceName];

    /// <summary>
    /// Registers the node's storage, grains and placement, and <see cref="IKeyValueStore"/>,
    /// <see cref="ITransactionStore"/>, <see cref="ISagaStore"/>, <see cref="IEventualStore"/>,
    /// <see cref="IChangeFeed"/>, <see cref="IKeyspaceCatalog"/> and <see cref="IClusterView"/>. The silo's name is the
    /// node's name. Clustering and endpoints are the host's.
    /// </summary>
    public static ISiloBuilder AddGrainDbNode(this ISiloBuilder silo, NodeOptions node, StorageOptions storage)
    {
        ArgumentNullException.ThrowIfNull(node);
        ArgumentNullException.ThrowIfNull(storage);
        silo.Configure<SiloOptions>(options => options.SiloName = node.Name);
        silo.AddPlacementDirector<RingPlacementStrategy, RingPlacementDirector>();
        silo.AddGrainDirectory(PinnedGrainDirectory.Name, static (services, _) =>
            new PinnedGrainDirectory(services.GetRequiredService<LiveNodes>())
        );
        var services = silo.Services;
        AddClock(services);
        services.TryAddSingleton<IWalFileSystem>(provider => new MeteredFileSystem(
            new NativeFileSystem(),
            provider.GetRequiredService<TimeProvider>()
        ));
        services.AddSingleton(node);
        services.AddSingleton(storage);
        services.AddSingleton(provider => new DatabaseTime(
            provider.GetRequiredService<TimeProvider>(),
            HybridLogicalClock.DefaultMaxOffset
        ));
        services.AddSingleton(provider => new HybridLogicalClock(
            provider.GetRequiredService<DatabaseTime>(),
            HybridLogicalClock.DefaultMaxOffset
        ));
        services.TryAddSingleton(DashboardProfiler.Bind);
        services.AddEngine();
        services.AddSingleton<RemoteNodes>();
        services.AddSingleton<LiveNodes>();
        services.TryAddSingleton<OverloadRefusals>();
        services.AddPart<HealthMonitor>();
        services.AddSingleton<IGrainHomes, RangeHomes>();
        services.AddSingleton<CutOffRegion>();
        services.AddSingleton<SharedSettings>();
        services.AddSingleton<INodes, OrleansNodes>();
        services.AddSingleton<IKeyspaceDirectory, KeyspaceDirectory>();
        services.AddSingleton<IEventualStates, EventualStates>();
        services.AddSingleton<IApiKeyStore, ApiKeyStore>();
        services.AddSingleton<IAuditLog, AuditLog>();
        services.AddSingleton<IClusterView, ClusterView>();
        services.AddTransactions();
        services.AddSagas();
        services.AddPart<BackupInstruments>();
        services.AddSingleton<IFailover, RegionFailover>();
        services.AddOrders();
        services.AddHttpSagaServices(node.SagaHttp);
        services.AddSingleton<ReplicaTransport>();
        services.AddSingleton<EnvelopeCarrier>();
        services.TryAddSingleton(ReplicationOptions.Default);
        services.TryAddSingleton(EventualOptions.Default);
        services.TryAddSingleton(ControlOptions.Default);
        services.AddPart<ClockWatch>();
        services.AddPart<OldNodeWatch>();
        services.AddSingleton<IRegions, RegionViews>();
        services.AddPart<RegionInstruments>();
        services.AddPart<RoleActivations>();
        services.AddPart<NodeInstruments>();
        services.AddPart<DescriptorWatch>();
        services.AddPart<MemoryWatch>();
        services.AddPart<RangeAvailability>();
        services.AddPart<DatabaseMembership>();
        return silo;
    }

    /// <summary>Orleans has registered the system's clock by now. Any other one is the host's, and stays.</summary>
    private static void AddClock(IServiceCollection services)
    {
        var registered = services.LastOrDefault(service =>
            service.ServiceType == typeof(TimeProvider) && !service.IsKeyedService
        );
        if (registered is null || registered.ImplementationInstance == TimeProvider.System)
            services.AddSingleton(BootClock.OrSystem);
    }
}
