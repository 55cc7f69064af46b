using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Grains.Meta;
using GrainDb.Grains.Orders;
using GrainDb.Grains.Sagas;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Cluster.Tests.Backups;

/// <summary>Backups and restores that meet garbage collection, splits, other requests and crashes.</summary>
public sealed class DisturbedJobsTests : IAsyncLifetime
{
    private readonly TestDirectory _backups = new();
    private BackupCluster _nodes = null!;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    private GrainDbCluster Cluster => _nodes.Cluster;

    private MetaSnapshot Meta => Cluster.Service<MetaCache>(0).Current!;

    private RangeId Shop => Meta.FindActive("shop")!.Ranges[0].Id;

    public async ValueTask InitializeAsync()
    {
        _nodes = await BackupCluster.StartAsync(1, _backups);
        await Cluster.Keyspaces(0).CreateAsync(new KeyspaceDescriptor { Name = "shop", Retention = TimeSpan.FromMinutes(2) }, Cancellation);
        foreach (var key in (string[])["a", "m", "z"])
            Assert.Null((await Cluster.PutAsync(0, "shop", key, new string('x', 300_000))).Failure); // a page each
    }

    public async ValueTask DisposeAsync()
    {
        await _nodes.DisposeAsync();
        _backups.Dispose();
    }

    [Fact]
    public async Task Collection_waits_for_a_backup_and_a_key_whose_tombstone_it_took_later_stays_deleted()
    {
        var range = Cluster.Service<IGrainFactory>(0).GetGrain<IKeyRangeGrain>(Shop.Value);
        var (before, deleted) = ((await Cluster.GetAsync(0, "shop", "z")).ReadTimestamp, Timestamp.Zero);
        var full = await _nodes.WhileHeldAsync(new("full"), async _ =>
        {
            var delete = new KeyWrite("z"u8.ToArray(), WriteKind.Delete, default, "", default, null);
            deleted = (await Cluster.Keys(0).WriteAsync("shop", delete, new WriteOptions(WriteLevel.Quorum, null), GrainDbCluster.Timeout, Cancellation)).Version;
            await Cluster.ClockAsync(TimeSpan.FromSeconds(130));
            await range.CollectGarbageAsync();
        });
        Assert.Null(await _nodes.ErrorOfAsync(full));
        await Cluster.UntilAsync(async () => await range.CollectGarbageAsync() > deleted);

        // The range is also split between two pages.
        Assert.Null(await _nodes.ErrorOfAsync(await _nodes.WhileHeldAsync(new("next", Since: "full"), _ => Cluster.View(0).SplitAsync(Shop, "c"u8.ToArray(), Cancellation))));

        await _nodes.RestoreAsync(new("next", Keyspace: "shop", As: "now"));
        await _nodes.RestoreAsync(new("next", before, "shop", "before"));
        Assert.Equal((true, true, false, true), (await HasAsync("now", "a"), await HasAsync("now", "m"), await HasAsync("now", "z"), await HasAsync("before", "z")));
        Assert.Equal(ErrorCode.SnapshotTooOld, (await Cluster.GetAsync(0, "now", "z", before)).Failure?.Code);
        await AssertRefusedAsync(ErrorCode.SnapshotTooOld, () => _nodes.BeginAsync(new RestoreRequest("next", deleted, "shop", "gap")));
    }

    [Fact]
    public async Task A_crash_leaves_neither_a_backup_nor_a_keyspace()
    {
        var backup = await _nodes.WhileHeldAsync(new("a"), async _ =>
        {
            await AssertRefusedAsync(ErrorCode.BackupConflict, () => _nodes.BeginAsync(new BackupRequest("b")));
            await Cluster.KillAsync(Cluster.Nodes[0]);
        });
        await Cluster.RestartAsync(Cluster.Nodes[0]);
        Assert.Contains("stopped", await _nodes.ErrorOfAsync(backup), StringComparison.Ordinal);
        Assert.EndsWith(".partial", Assert.Single(Directory.GetFiles(_backups.Path)), StringComparison.Ordinal);
        await _nodes.BackUpAsync(new("a"));
        Assert.EndsWith("a.backup", Assert.Single(Directory.GetFiles(_backups.Path)), StringComparison.Ordinal);

        var restore = await BeginEndlessAsync(new("a", Keyspace: "shop", As: "copy"), "copy");
        await Cluster.KillAsync(Cluster.Nodes[0]);
        await Cluster.RestartAsync(Cluster.Nodes[0]);
        Assert.Contains("stopped", await _nodes.ErrorOfAsync(restore), StringComparison.Ordinal);
        await Cluster.UntilAsync(() => Task.FromResult(Meta.FindKeyspace("copy") is null));
    }

    [Fact]
    public async Task A_cancelled_restore_of_everything_leaves_a_cluster_that_works_and_takes_the_next()
    {
        var stamp = new IdempotencyStamp("once", 1, default);
        var backup = (await _nodes.Backups.BeginBackupAsync(new("a"), stamp, Cancellation)).Job;
        Assert.Equal(backup.Id, (await _nodes.Backups.BeginBackupAsync(new("a"), stamp, Cancellation)).Job.Id);
        Assert.Null(await _nodes.ErrorOfAsync(backup));
        await AssertRefusedAsync(ErrorCode.KeyspaceExists, () => _nodes.BeginAsync(new RestoreRequest("a")));
        await Cluster.Keyspaces(0).DeleteAsync("shop", Cancellation);

        var restore = await BeginEndlessAsync(new("a"), "shop");
        await _nodes.Backups.CancelAsync(restore.Id, Cancellation);

        await Cluster.UntilAsync(() => Task.FromResult(Meta.KeyspaceRows.All(row => row.Keyspace.IsSystem) && SystemKeyspaces.Later.All(own => Meta.FindActive(own.Name) is not null)));
        await Cluster.UntilAsync(async () => (await Cluster.Service<SagaDefinitions>(0).FindNewestAsync(ProcessOrder.DefinitionName, GrainDbCluster.Timeout, Cancellation)).Failure is null);
        await _nodes.RestoreAsync(new("a"));
        Assert.True(await HasAsync("shop", "z"));
    }

    /// <summary>Begins a restore that stands still after its first block, and checks that clients can neither see nor take its keyspace.</summary>
    private async Task<BackupJob> BeginEndlessAsync(RestoreRequest request, string keyspace)
    {
        (var usual, _nodes.Options.BackupBytesPerSecond) = (_nodes.Options.BackupBytesPerSecond, 1);
        var job = await _nodes.BeginAsync(request);
        await Cluster.UntilAsync(() => Task.FromResult(Meta.FindKeyspace(keyspace) is { State: not KeyspaceState.Creating }));
        _nodes.Options.BackupBytesPerSecond = usual;
        Assert.Equal(ErrorCode.KeyspaceNotFound, (await Cluster.GetAsync(0, keyspace, "a")).Failure?.Code);
        await AssertRefusedAsync(ErrorCode.Unavailable, () => Cluster.Keyspaces(0).CreateAsync(new KeyspaceDescriptor { Name = keyspace }, Cancellation));
        return job;
    }

    private async Task<bool> HasAsync(string keyspace, string key)
    {
        var read = await Cluster.GetAsync(0, keyspace, key);
        Assert.Null(read.Failure);
        return read.Found;
    }

    private static async Task AssertRefusedAsync(ErrorCode code, Func<Task> request) => Assert.Equal(code, (await Assert.ThrowsAsync<GrainDbException>(request)).Failure.Code);
}
