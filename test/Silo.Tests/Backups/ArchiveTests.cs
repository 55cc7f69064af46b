using System.Collections.Concurrent;
using Azure.Storage.Blobs.Models;
using GrainDb.Silo.Tests.Servers;

namespace GrainDb.Silo.Tests.Backups;

/// <summary>A lifecycle rule has moved an operator's old backups to an archive tier.</summary>
public sealed class ArchiveTests : BucketTestBase
{
    /// <summary>More than a node may fail to read before it takes the store for away.</summary>
    private const int Archived = 40;

    [LongFact]
    public async Task Backups_pruning_and_latest_go_on_and_the_status_names_the_objects()
    {
        await using var store = await StartStoreAsync(
            ("BackupEvery", "10s"),
            ("BackupFullEvery", "10s"),
            ("BackupKeep", "10s")
        );
        using var bucket = store.Open();

        // SeaweedFS has no tiers. Like S3 with Intelligent-Tiering, the relay tells of them only by refusing a read.
        var inGlacier = new ConcurrentBag<string>();
        store.Relay.Refuses = request =>
            request.Method == "GET" && inGlacier.Contains(Path.GetFileName($"{request.Path}"), StringComparer.Ordinal)
                ? new(403, "InvalidObjectState")
                : null;
        for (var number = 0; number < Archived; number++)
            await ArchiveAsync($"old{number}");
        await StartAsync("one node", Variables);

        var first = await AwaitBackupAsync();
        await UntilAsync(() => Task.Run(() => !bucket.Contains(first), Token));

        Assert.Matches("Warning: .*'old.*35 older ones to the archive tier", await RunAsync(0, "status"));
        Assert.Matches("is whole", await RunAsync(0, "backup", "verify", $"{store.Place}/latest"));
        Variables.Remove("GrainDb__BackupEvery");
        Variables.Remove("GrainDb__BackupFullEvery");
        Variables.Remove("GrainDb__BackupKeep");
        await ReplaceClusterAsync();
        Assert.Matches("passed over .*'old", await RunAsync(0, "restore", "latest", "--json"));
        Assert.Equal("mark", await KeysAsync("default"));

        await ArchiveAsync("newer");
        Assert.Matches("Rehydrate 'newer'", await RunAsync(3, "backup", "verify", $"{store.Place}/latest"));

        async Task ArchiveAsync(string name)
        {
            await store.PutAsync($"shop/{name}.backup", [1]);
            if (store is not AzuriteServer azurite)
            {
                inGlacier.Add($"{name}.backup");
                return;
            }

            await azurite
                .NewClient()
                .GetBlobClient($"shop/{name}.backup")
                .SetAccessTierAsync(AccessTier.Archive, cancellationToken: Token);
        }
    }
}
