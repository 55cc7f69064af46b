using GrainDb.Engine.Life;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Node;
using Microsoft.Extensions.Logging.Abstractions;

namespace GrainDb.Cluster.Tests.Hosting;

/// <summary>The storage of one node without a silo.</summary>
internal sealed class StorageRig : IDisposable
{
    public StorageRig(NodeOptions node, HybridLogicalClock clock)
    {
        var (options, logger) = (new StorageOptions(), NullLogger<NodeStorage>.Instance);
        var memory = new MemoryGuard(node.Name, options.MemoryBudgetBytes);
        Storage = new(node, options, JournalSizes.Default, new NativeFileSystem(), Guid.NewGuid, logger);
        Opener = new(
            node,
            options,
            NodeBounds.Default,
            Storage,
            clock,
            memory,
            new(memory, PoolScheduler.Instance.Schedule),
            new(Storage.Journal, PoolScheduler.Instance.Schedule),
            logger
        );
    }

    public NodeStorage Storage { get; }

    public ReplicaOpener Opener { get; }

    public static StorageRig Open(TestDirectory directory, string node, params string[] bootstrap)
    {
        var options = new NodeOptions
        {
            Name = node,
            DataDirectory = Path.Combine(directory.Path, node),
            BootstrapNodes = bootstrap,
        };
        var rig = new StorageRig(options, new(TimeProvider.System, HybridLogicalClock.DefaultMaxOffset));
        rig.Storage.Open();
        return rig;
    }

    public void Dispose() => Storage.Close();
}
