using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;
using GrainDb.Grains.Node;

namespace GrainDb.Cluster.Tests.Replication;

[OnlyInCi]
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
        var range = await WatchedRange.CreateAsync(cluster, "scrubbed"); // with one key
        var storage = cluster.Service<NodeStorage>(range.Order[1]);
        var replica = storage.DirectoryOf(range.Id);
        var path = Path.Combine(replica, WalFileNames.Run(await SoundRunAsync()));

        using (var file = storage.Files.Open(path))
            file.Write(0, "damage"u8);

        await cluster.UntilAsync(() => Task.FromResult(!File.Exists(path)));
        await SoundRunAsync();

        async Task<long> SoundRunAsync()
        {
            var runs = new List<RunFile>();
            await cluster.UntilAsync(() =>
            {
                try
                {
                    runs = RunVerifier.FilesOf(storage.Files, replica);
                    Assert.Empty(RunVerifier.Check(storage.Files, replica, _ => true));
                    return Task.FromResult(runs.Count > 0);
                }
                catch (FileNotFoundException)
                {
                    return Task.FromResult(false); // the node has just replaced a checkpoint
                }
            });
            return runs[0].Id;
        }
    }
}
