using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Wal;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Node;

namespace GrainDb.Cluster.Tests.Replication;

public sealed class ScrubTests
{
    [Fact]
    public async Task A_damaged_run_that_nobody_reads_is_found_and_repaired()
    {
        using var directory = new TestDirectory();
        var often = TimeSpan.FromMilliseconds(100);
        await using var cluster = await GrainDbCluster.StartAsync(
            directory,
            [1, 1, 1],
            new StorageOptions
            {
                RunUse = RunUse.Always,
                MaintenanceInterval = often,
                ScrubInterval = often,
            }
        );
        Assert.Null((await cluster.PutAsync(0, "default", "key", "value")).Failure);
        var range = await WatchedRange.FindAsync(cluster, "default");
        var storage = cluster.Service<NodeStorage>(range.Order[1]);
        var replica = storage.DirectoryOf(range.Id);
        var runs = new List<RunFile>();
        await cluster.UntilAsync(() => Task.FromResult((runs = RunVerifier.FilesOf(storage.Files, replica)).Count > 0));
        var path = Path.Combine(replica, WalFileNames.Run(Assert.Single(runs).Id));

        using (var file = storage.Files.Open(path))
            file.Write(0, "damage"u8);

        await cluster.UntilAsync(() => Task.FromResult(!File.Exists(path)));
        Assert.NotEmpty(RunVerifier.FilesOf(storage.Files, replica));
        Assert.Empty(RunVerifier.Check(storage.Files, replica, _ => true));
    }
}
