using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Routing;
using GrainDb.Grains.Node;
using GrainDb.Grains.Nodes;
using GrainDb.Interfaces.Backups;

namespace GrainDb.Cluster.Tests.Backups;

/// <summary>A schedule on nodes whose settings differ, and with a store that refuses writes.</summary>
public sealed class UnequalScheduleTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("/mnt/backups/", null, "/mnt/backups", "https://unused.example", true)]
    [InlineData("/mnt/backups", null, "/mnt/bakups", null, false)]
    [InlineData("s3://bucket", "https://store.example", "s3://bucket", null, false)]
    public void Nodes_compare_their_stores(
        string one,
        string? endpoint,
        string other,
        string? otherEndpoint,
        bool agree
    )
    {
        Assert.Equal(agree, StoreOf(one, endpoint) == StoreOf(other, otherEndpoint));

        static string StoreOf(string place, string? endpoint) =>
            SharedSettings.Of(
                new()
                {
                    Name = "a",
                    DataDirectory = "unused",
                    BootstrapNodes = ["a"],
                    BackupDirectory = place,
                    BackupEvery = TimeSpan.FromMinutes(5),
                    S3Endpoint = endpoint,
                }
            )["Backups"];
    }

    [LongFact]
    public async Task The_longest_keep_counts_and_a_full_backup_follows_three_failed_incremental_ones()
    {
        using var directory = new TestDirectory();
        using var store = new TestDirectory();
        await using var cluster = await GrainDbCluster.StartAsync(
            directory,
            [1, 1, 1],
            new StorageOptions(),
            new Network(),
            buriesFast: false,
            (name, services) =>
            {
                (services.Node.BackupDirectory, services.Node.BackupEvery) = (store.Path, TimeSpan.FromSeconds(10));
                services.Node.BackupKeep = TimeSpan.FromDays(name == "Silo_2" ? 90 : 7);
            }
        );
        await cluster.UntilAsync(() =>
            Task.FromResult(cluster.Service<CatalogCache>(0).Current!.BackupInventory?.Keep.TotalDays == 90)
        );
        var refused = new HashSet<string>(StringComparer.Ordinal);
        GrainDbCluster.FilesOf(cluster.Nodes[0]).Disturbance = (path, _) =>
        {
            if (path.EndsWith(".partial", StringComparison.Ordinal) && refused.Count < 3 && refused.Add(path))
                throw new IOException("the store refuses this backup");
        };

        BackupList list = null!;
        await cluster.UntilAsync(async () =>
            (list = await cluster.Service<IBackups>(0).ListAsync(Token)).Jobs
                is [{ State: BackupJobState.Done }, { State: BackupJobState.Failed }, ..]
        );

        Assert.Equal((3, null), (refused.Count, list.Backups.Single(each => each.Name == list.Jobs[0].Backup).Since));
    }
}
