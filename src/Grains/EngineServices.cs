using GrainDb.Engine.Backups;
using GrainDb.Engine.Control;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Sagas;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Engine.Wiring;
using GrainDb.Grains.Node;
using GrainDb.Grains.Replicas;
using GrainDb.Grains.Sagas;
using GrainDb.Grains.Transactions;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Leases;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Queries;
using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Transactions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using EngineNode = GrainDb.Engine.Wiring.Node;

namespace GrainDb.Grains;

/// <summary>Makes the silo the host of the engine's node, and offers that node's parts as services.</summary>
internal static class EngineServices
{
    public static void AddEngine(this IServiceCollection services)
    {
        services.TryAddSingleton(NodeTaps.None);
        services.AddSingleton<ProcessorLoad>();
        services.AddSingleton(provider => new EngineNode(EnvironmentOf(provider)));
        services.AddPart<EngineLifecycle>();

        services.Offer(node => node.Reports);
        services.Offer(node => node.Endpoint);
        services.Offer(node => node.Acceptors);
        services.Offer(node => node.Reads);
        services.Offer(node => node.Mail);
        services.Offer(node => node.Replicas.Storage);
        services.Offer(node => node.Replicas.Memory);
        services.Offer(node => node.Replicas.Runs);
        services.Offer(node => node.Replicas.Local);
        services.Offer(node => node.Replicas.Strong);
        services.Offer(node => node.Replicas.Eventual);
        services.Offer(node => node.Replicas.All);
        services.Offer(node => node.Replicas.Leaders);
        services.Offer(node => node.Replicas.Store);
        services.Offer(node => node.Control.Routes);
        services.Offer(node => node.Control.File);
        services.Offer(node => node.Control.View);
        services.Offer(node => node.Control.Catalog);
        services.Offer(node => node.Control.Requests);
        services.Offer(node => node.Control.Elections);
        services.Offer(node => node.Control.Campaign);
        services.Offer(node => node.Control.Handover);
        services.Offer(node => node.Control.Majorities);
        services.Offer(node => node.Control.Keyspaces);
        services.Offer(node => node.Control.Registration);
        services.Offer(node => node.Control.Router);
        services.Offer(node => node.Requests.Regions);
        services.Offer(node => node.Requests.Ranges);
        services.Offer(node => node.Requests.Context);
        services.Offer(node => node.Requests.Feeds);
        services.Offer(node => node.Requests.Search);
        services.Offer(node => node.Requests.Outcomes);
        services.Offer(node => node.Requests.Memories);
        services.Offer(node => node.Requests.SystemTransactions);
        services.Offer(node => node.Requests.Participant);
        services.Offer(node => node.Requests.LeaseRanges);
        services.Offer(node => node.Requests.OneRequest);
        services.Offer(node => node.Partitions.View);
        services.Offer(node => node.Partitions.Answers);
        services.Offer(node => node.Partitions.Hints);
        services.Offer(node => node.Partitions.Transport);
        services.Offer(node => node.Partitions.Coordinator);
        services.Offer(node => node.Partitions.Conflicts);
        services.Offer(node => node.Partitions.Repair);
        services.Offer(node => node.Moves.Room);
        services.Offer(node => node.Moves.Sizes);
        services.Offer(node => node.Moves.Splits);
        services.Offer(node => node.Colocation.Meter);
        services.Offer(node => node.Repairs.Surveys);
        services.Offer(node => node.Repairs.Remains);
        services.Offer(node => node.Repairs.Failover);
        services.Offer(node => node.Repairs.LostWrites);
        services.Offer(node => node.Repairs.Damaged);
        services.Offer(node => node.Maintenance.Roles);
        services.Offer(node => node.Maintenance.Garbage);
        services.Offer(node => node.Maintenance.Ranges);
        services.Offer(node => node.Maintenance.Volume);
        services.Offer(node => node.Topology.Failover);
        services.Offer(node => node.Backups.Stored);
        services.Offer<IClusterTopology>(node => node.Topology.Changes);
        services.Offer<IBackups>(node => node.Backups.Requests);
        services.Offer<IKeyspaceCatalog>(node => node.Control.Keyspaces);
        services.Offer<IKeyValueStore>(node => node.Requests.Keys);
        services.Offer<IEventualStore>(node => node.Partitions.Router);
        services.Offer<IEventualListing>(node => node.Partitions.Listing);
        services.Offer<IEventualLoads>(node => node.Partitions.Loads);
        services.Offer<IChangeFeed>(node => node.Requests.Feeds);
        services.Offer<ILeaseStore>(node => node.Requests.Leases);
        services.Offer<ILeaseDirectory>(node => node.Requests.LeaseDirectory);
        services.Offer<IQueries>(node => node.Queries.Store);
        services.Offer<IIndexes>(node => node.Queries.Indexes);
        services.Offer<IUniqueRules>(node => node.Requests.UniqueRules);
        services.Offer<IRecovery>(node => node.Repairs.Recovery);
        services.Offer<IRangeDamage>(node => node.Repairs.Damage);
        services.Offer(node => node.Requests.Context.Commits);
        services.Offer(node => node.Requests.Open);
        services.Offer(node => node.Requests.Coordinators);
        services.Offer<ITransactionStore>(node => node.Requests.Transactions);
    }

    private static void Offer<T>(this IServiceCollection services, Func<EngineNode, T> part)
        where T : class => services.AddSingleton(provider => part(provider.GetRequiredService<EngineNode>()));

    /// <summary>None of these services may need a part of the node.</summary>
    private static NodeEnvironment EnvironmentOf(IServiceProvider provider) =>
        new()
        {
            Settings = provider.GetRequiredService<NodeOptions>(),
            Storage = provider.GetRequiredService<StorageOptions>(),
            Replication = provider.GetRequiredService<ReplicationOptions>() with
            {
                ClocksMayFreeze = provider.GetRequiredService<NodeOptions>().ClocksMayFreeze,
            },
            Control = provider.GetRequiredService<ControlOptions>(),
            Eventual = provider.GetRequiredService<EventualOptions>(),
            Time = provider.GetRequiredService<TimeProvider>(),
            DatabaseTime = provider.GetRequiredService<DatabaseTime>(),
            AgreedNow = () => provider.GetRequiredService<DatabaseTime>().Agreed,
            Clock = provider.GetRequiredService<HybridLogicalClock>(),
            Instance = provider.GetRequiredService<ILocalSiloDetails>().SiloAddress.ToParsableString(),
            Files = provider.GetRequiredService<IWalFileSystem>(),
            BackupFiles = provider.GetRequiredService<IWalFileSystem>(),
            BucketOpeners = provider.GetServices<BucketOpener>(),
            BuiltInSagas = provider.GetServices<SagaDefinition>(),
            Ownership = provider.GetService<DirectoryOwnership>(),
            EndProcess = reason =>
                provider.GetRequiredService<IFatalErrorHandler>().OnFatalException(typeof(DirectoryOwnership), reason),
            Nodes = provider.GetRequiredService<INodes>(),
            MeasureRequestCost = provider.GetRequiredService<ProcessorLoad>().MeasureRequestCost,
            Processors = new(
                provider.GetRequiredService<ILocalSiloDetails>().SiloAddress.Endpoint.Address.ToString(),
                Environment.ProcessorCount,
                static () => Environment.CpuUsage.TotalTime
            ),
            Profiler = provider.GetRequiredService<RequestProfiler>(),
            Logs = provider.GetRequiredService<ILoggerFactory>(),
            Taps = provider.GetRequiredService<NodeTaps>(),
            Bounds = provider.GetService<NodeBounds>() ?? NodeBounds.Default,
            TransportOf = provider.GetRequiredService<ReplicaTransport>().Of,
            Carrier = provider.GetRequiredService<EnvelopeCarrier>(),
            EventualCarrier = ActivatorUtilities.CreateInstance<EventualCarrier>(provider),
            Fronts = ActivatorUtilities.CreateInstance<TransactionFronts>(provider),
            FormSagaWrites = (changes, read, budget) =>
                provider.GetRequiredService<SagaOutbox>().FormAsync(changes, read, budget),
            Secrets = SecretNumbers.Next,
        };
}
