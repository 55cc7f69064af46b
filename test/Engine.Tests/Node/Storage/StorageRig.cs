using GrainDb.Engine.Memory;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Engine.Wal.Journals;
using Microsoft.Extensions.Logging.Abstractions;

namespace GrainDb.Engine.Tests.Storage;

/// <summary>The storage of one node on real files, without the rest of the node.</summary>
internal sealed class StorageRig : IDisposable
{
    public StorageRig(INodeSettings node, IStorageSettings options, HybridLogicalClock clock)
    {
        var logger = NullLogger<NodeStorage>.Instance;
        var memory = new MemoryGuard(node.Name, options.MemoryBudgetBytes);
        Storage = new(node, options, JournalSizes.Default, new NativeFileSystem(), Guid.NewGuid, logger);
        Opener = new(
            node,
            options,
            NodeBounds.Default,
            Storage,
            clock,
            memory,
            new(memory, Schedule),
            new(Storage.Journal, Schedule),
            logger
        );
    }

    public NodeStorage Storage { get; }

    public ReplicaOpener Opener { get; }

    public void Dispose() => Storage.Close();

    private static void Schedule(Action work) => ThreadPool.QueueUserWorkItem(_ => work());
}
