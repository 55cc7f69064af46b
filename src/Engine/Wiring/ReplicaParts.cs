using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Transactions;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Interfaces.Keyspaces;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Wiring;

/// <summary>A node's data directory, its memory, and the replicas in both.</summary>
internal sealed class ReplicaParts
{
    private long _runFailures;

    public ReplicaParts(
        NodeEnvironment host,
        ITransactionRecovery recovery,
        Mailbox mail,
        Func<string, KeyspaceDescriptor?> findKeyspace
    )
    {
        var (node, scheduler, time, logger) = (host.Settings, host.Scheduler, host.Time, host.Log<NodeStorage>());
        Storage = new(node, host.Storage, host.Bounds.Journal, host.Files, host.Nodes.NewId, logger, host.Ownership);
        Turns = new(Storage.Journal, scheduler.Schedule, scheduler.GiveWay);
        Memory = new(node.Name, host.Storage.MemoryBudgetBytes);
        Runs = new(Memory, scheduler.Schedule)
        {
            Use = host.Storage.RunUse,
            Sizes = host.Bounds.RunSizes,
            Reserve = Storage.Reserve,
            FoundDamage = damage => NodeStorageLog.DamagedRun(logger, damage.Message),
            Failed = exception => TellRunFailure(logger, exception),
            Blocking = scheduler.Block,
            Lane = scheduler.Lane,
        };
        Opener = new(node, host.Storage, host.Bounds, Storage, host.Clock, Memory, Runs, Turns, logger);
        Copies = new(node, Storage, time, host.Log<DiskWatch>());

        var loading = new StateLoading(scheduler, time, host.Log<StateLoading>());
        Local = new();
        Strong = new(
            node,
            Opener,
            host.Nodes,
            Local,
            range => new PostedReplicas(range, host.TransportOf(range), mail),
            loading,
            host.Replication,
            recovery,
            findKeyspace,
            host.Taps.ReplicaTime(time),
            host.Log<ReplicaHost>()
        );
        Eventual = new(node, Opener, host.Clock, Memory, Runs, scheduler, time, host.Log<EventualHost>());
        All = new(Storage, Strong, Eventual, scheduler);
        Leaders = host.Taps.Leaders(Strong);
        Store = new ReplicaStore(Storage, Strong, Copies);
    }

    public NodeStorage Storage { get; }

    public WriteTurns Turns { get; }

    public MemoryGuard Memory { get; }

    public RunStorage Runs { get; }

    public ReplicaOpener Opener { get; }

    public IncomingCopies Copies { get; }

    public LocalRanges Local { get; }

    public ReplicaHost Strong { get; }

    public EventualHost Eventual { get; }

    public NodeReplicas All { get; }

    public ILeaderHost Leaders { get; }

    public IReplicaStore Store { get; }

    /// <summary>Ever more rarely, because each round tries again.</summary>
    private void TellRunFailure(ILogger logger, Exception exception)
    {
        if (long.IsPow2(Interlocked.Increment(ref _runFailures)))
            NodeStorageLog.RunNotWritten(logger, exception.Message);
    }
}
