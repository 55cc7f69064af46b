using GrainDb.Cluster.Tests.Eventual;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Cluster.Tests.Nodes;
using GrainDb.Interfaces.Eventual;

namespace GrainDb.Cluster.Tests.Backups;

public sealed class IdleKeyspaceTests
{
    [LongFact]
    public async Task An_incremental_backup_reads_an_eventual_keyspace_only_after_a_change()
    {
        var exports = new Exports();
        using var directory = new TestDirectory();
        await using var saved = await BackupCluster.StartAsync(2, directory, exports);

        // A quorum needs both replicas, so no call outlives its backup.
        var hits = await saved.Cluster.CreateEventualAsync("hits", ConflictPolicy.Counter, replicas: 2);
        string? since = null;

        // A partition has no digest until its replicas have joined, and a write waits for that.
        for (var key = 0; key < 32; key++)
            Assert.Null((await hits.IncrementAsync(0, $"page-{key}", 1, EventualLevel.All)).Failure);

        foreach (
            var (name, changes) in ((string, bool)[])
                [("a", true), ("b", false), ("c", false), ("d", true), ("e", false)]
        )
        {
            if (changes)
                Assert.Null((await hits.IncrementAsync(0, "home", 7, EventualLevel.All)).Failure);
            exports.HasAny = false;
            await saved.BackUpAsync(new(name, Since: since));
            Assert.Equal((name, changes), (name, exports.HasAny));
            since = name;
        }

        await saved.RestoreAsync(new("e", Keyspace: "hits", As: "again"));
        await saved.Cluster.RefreshViewsAsync();
        Assert.Equal(14, await new EventualClient(saved.Cluster, "again").SumAsync(0, "home", EventualLevel.Quorum));
    }

    private sealed class Exports : IIncomingGrainCallFilter
    {
        public bool HasAny { get; set; }

        public Task Invoke(IIncomingGrainCallContext context)
        {
            if (context is { Grain: IEventualReplicaGrain, MethodName: nameof(IEventualReplicaGrain.ExportAsync) })
                HasAny = true;
            return context.Invoke();
        }
    }
}
