using System.Net;
using System.Text;
using GrainDb.Cluster.Tests.Backups;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Cluster.Tests.Leases;
using GrainDb.Cluster.Tests.Regions;
using GrainDb.Cluster.Tests.Replication;
using GrainDb.Engine.Backups;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Jobs.Damage;
using GrainDb.Engine.Leases;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Runs;
using GrainDb.Engine.State;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Recovery;
using GrainDb.Simulation;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cluster.Tests.Recovery;

/// <summary>The key "a" has a value that is a block of its own, and the first one of its run.</summary>
public sealed class GiveUpTests
{
    private static readonly string Large = new('v', RunSizes.Default.BlockBytes);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task A_value_that_no_replica_can_read_is_given_up_on_all_of_them()
    {
        using var directory = new TestDirectory();
        await using var cluster = await GrainDbCluster.StartAsync(directory, [1, 1, 1], new StorageOptions());
        var range = await WatchedRange.CreateAsync(cluster, "damaged");
        await cluster.PutAsync(0, "damaged", "a", "older");
        await DamageAsync(cluster, range, range.Order);
        Assert.Equal(
            ErrorCode.PlanOutdated,
            (await Assert.ThrowsAsync<GrainDbException>(ConfirmWronglyAsync)).Failure.Code
        );

        await GiveUpAsync(cluster, cluster.Service<IRangeDamage>(0), range.Id);

        var at = (await cluster.PutAsync(0, "damaged", "later", "value")).Version;
        await range.AssertSameStateAsync(at, atLeast: 2);
        Assert.True(await cluster.GetAsync(0, "damaged", "a") is { Failure: null, Found: false });

        Task ConfirmWronglyAsync() => cluster.Service<IRangeDamage>(0).GiveUpAsync(range.Id, "0123456789abcdef", Token);
    }

    [LongFact]
    public async Task A_plan_stays_the_same_while_other_keys_are_written()
    {
        using var directory = new TestDirectory();
        await using var cluster = await GrainDbCluster.StartAsync(directory, [1, 1, 1], new StorageOptions());
        var range = await WatchedRange.CreateAsync(cluster, "damaged");
        await DamageAsync(cluster, range, range.Order);

        // Followers apply a write later than their leader, so the first replica lags behind in some previews.
        var last = range.Order[^1];
        await cluster.UntilAsync(async () =>
        {
            foreach (var other in range.Order[..^1])
                await range.ReleaseAsync(other);
            await range.Host(last).LeadAsync(range.Descriptor, KeyspacePartitioning.Range, ElectionReason.Operator);
            return range.Leads(last);
        });
        var plans = new HashSet<string>();
        for (var round = 0; round < 20; round++)
        {
            if (round % 2 == 0)
                Assert.Null((await cluster.PutAsync(0, "damaged", "later", "value")).Failure);
            var preview = await cluster.Service<IRangeDamage>(0).PreviewAsync(range.Id, Token);
            plans.Add($"{preview.Plan}: {string.Join("; ", Assert.Single(preview.Gaps).Reasons)}");
        }

        Assert.Single(plans);
    }

    [LongFact]
    public async Task A_recovery_from_a_damaged_replica_keeps_all_that_it_can_read()
    {
        using var directory = new TestDirectory();
        await using var cluster = await GrainDbCluster.StartAsync(directory, [1, 1, 1], new StorageOptions());
        await cluster.Keyspaces(0).CreateAsync(new KeyspaceDescriptor { Name = "pair", ReplicationFactor = 2 }, Token);
        var range = await WatchedRange.FindAsync(cluster, "pair");
        var (kept, lost) = (range.Order[0], range.Order[1]);
        await DamageAsync(cluster, range, kept, lost);
        await cluster.Service<IReplicaStore>(lost).StopAsync(range.Id);
        await range.Host(lost).UnloadAsync(range.Id, Token);
        Directory.Delete(cluster.Service<NodeStorage>(lost).DirectoryOf(range.Id), recursive: true);
        await range.Host(lost).FindAsync(range.Id);

        var (recovery, request) = (cluster.Service<IRecovery>(kept), new RecoveryRequest([], null));
        var preview = await recovery.PreviewAsync(request, Token);
        Assert.Contains(preview.Warnings, warning => warning.EndsWith($"give-up {range.Id}", StringComparison.Ordinal));
        Assert.Matches("left a trace.*second holder.*take effect again", string.Join(' ', preview.Warnings));
        await recovery.RecoverAsync(request, preview.Plan, Token);
        await GiveUpAsync(cluster, cluster.Service<IRangeDamage>(kept), range.Id);

        await cluster.UntilAsync(async () => (await cluster.GetAsync(kept, "pair", "first")).Found);
        Assert.True(await cluster.GetAsync(kept, "pair", "a") is { Failure: null, Found: false });
    }

    [LongTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_forced_failover_from_a_damaged_reader_keeps_all_that_it_can_read(bool isKnownBefore)
    {
        await using var cluster = await ForcedFailoverTests.StartAsync(nodes: 1, readers: "us");
        var (eu, us) = (cluster.Nodes[0], cluster.Nodes[1]);
        var range = ForcedFailoverTests.RangesOf(eu, "bank")[0].Id;
        using var large = await ForcedFailoverTests.SendAsync(eu, HttpMethod.Put, "/v1/kv/bank/a", $"\"{Large}\"");
        using var small = await ForcedFailoverTests.SendAsync(eu, HttpMethod.Put, "/v1/kv/bank/b", "2");
        Assert.True(Timestamp.TryParse(small.Headers.ETag!.Tag.Trim('"'), out var version));
        await ForcedFailoverTests.UntilReadersHaveAsync(cluster, us, version);
        await cluster.CutRegionAsync("eu");
        var reader = us.Services.GetRequiredService<ReplicaHost>().FindOpen(range)!.Replica;
        await FlushAsync(cluster, reader);
        Damage(reader, isKnownBefore);

        var preview = await ForcedFailoverTests.PreviewAsync(cluster, us);
        Assert.Equal(isKnownBefore, preview.GetRawText().Contains("graindb give-up", StringComparison.Ordinal));
        Assert.True(Timestamp.TryParse(preview.GetProperty("acceptLossAfter").GetString(), out var upTo));
        await ForcedFailoverTests.ForceAsync(cluster, us, upTo, () =>
            GiveUpAsync(cluster, us.Services.GetRequiredService<IRangeDamage>(), range)
        );

        using var lost = await ForcedFailoverTests.SendAsync(us, HttpMethod.Get, "/v1/kv/bank/a");
        using var kept = await ForcedFailoverTests.SendAsync(us, HttpMethod.Get, "/v1/kv/bank/b");
        Assert.Equal((HttpStatusCode.NotFound, HttpStatusCode.OK), (lost.StatusCode, kept.StatusCode));
    }

    [LongFact]
    public async Task Giving_up_the_rows_of_a_lease_frees_its_lock()
    {
        await using var cluster = await LeaseHttp.StartAsync(1);
        var (node, damage) = (cluster.Nodes[0], cluster.Service<IRangeDamage>(0));
        var lease = LeaseRows.Of("system.leases", await node.HoldAsync("default/lock", "1h"));
        var range = ForcedFailoverTests.RangesOf(node, lease.Keyspace)[0].Id;
        var replica = cluster.Service<ReplicaHost>(0).FindOpen(range)!.Replica;
        await FlushAsync(cluster, replica);
        Damage(replica, isKnown: true, Encoding.ASCII.GetString(lease.Head));

        GiveUpPlan? preview = null;
        await cluster.UntilAsync(async () => (preview = await damage.PreviewAsync(range, Token)).Gaps.Count > 0);
        await node.ExpectAsync(200, "GET /v1/kv/default/lock");
        await damage.GiveUpAsync(range, preview!.Plan, Token);

        await cluster.UntilGoneAsync(node, "default/lock");
    }

    [LongFact]
    public async Task Backups_and_feeds_do_not_go_on_past_given_up_keys_also_after_a_crash_of_the_command()
    {
        using var backups = new TestDirectory();
        await using var nodes = await BackupCluster.StartAsync(1, backups);
        var cluster = nodes.Cluster;
        var range = await BackUpAndDamageAsync(nodes);
        await using var feed = (await OpenFeedAsync(cluster, from: null)).Stream!;

        var cutShort = ActivatorUtilities.CreateInstance<RangeDamage>(
            cluster.Nodes[0].Services,
            OrderDropper.Around(cluster.Service<INodes>(0)),
            cluster.Service<CatalogCache>(0)
        );
        await Assert.ThrowsAsync<GrainDbException>(() => GiveUpAsync(cluster, cutShort, range));

        ChangeBatch last = default;
        await cluster.UntilAsync(async () => (last = await feed.NextAsync(TimeSpan.Zero, Token)).End is not null);
        Assert.Equal(ErrorCode.CursorCompacted, last.End!.Code);
        await cluster.KillAsync(cluster.Nodes[0]);
        await cluster.RestartAsync(cluster.Nodes[0]);
        Assert.Contains(
            "keyspace 'damaged' cannot be read",
            await nodes.ErrorOfAsync(await nodes.BeginAsync(new BackupRequest("between", Since: "full"))),
            StringComparison.Ordinal
        );

        await GiveUpAsync(cluster, cluster.Service<IRangeDamage>(0), range);

        Assert.False(await IsRestoredAsync(nodes));
        var now = (await cluster.GetAsync(0, "damaged", "a")).ReadTimestamp;
        Assert.Equal(
            ErrorCode.CursorCompacted,
            (await OpenFeedAsync(cluster, last.Position with { Timestamp = now })).Failure?.Code
        );
        Assert.Equal(
            ErrorCode.CursorCompacted,
            (await OpenFeedAsync(cluster, last.Position with { Incarnation = 0 })).Failure?.Code
        );
        await using var fromScan = (await OpenFeedAsync(cluster, new(now, Delivered: 0, Incarnation: 0))).Stream!;
        await using var fromCursor = (await OpenFeedAsync(cluster, fromScan.Position)).Stream;
        Assert.NotNull(fromCursor);

        await nodes.BackUpAsync(new("later", Since: "next"));
        Assert.Equal((false, true), (IsIncremental("next"), IsIncremental("later")));

        bool IsIncremental(string name) =>
            cluster.Service<StoredBackups>(0) is var stored
            && stored
                .Find(stored.Store, name)!
                .Manifest.Parts.Single(part => part.Keyspace.Name == "damaged")
                .IsIncremental;
    }

    [LongFact]
    public async Task Without_its_row_in_the_catalog_giving_up_lets_a_backup_restore_the_older_value()
    {
        using var backups = new TestDirectory();
        await using var nodes = await BackupCluster.StartAsync(1, backups);
        var range = await BackUpAndDamageAsync(nodes);

        using (DeliberateErrors.Make(typeof(DamageFaults), nameof(DamageFaults.GiveUpUnnoted)))
            await GiveUpAsync(nodes.Cluster, nodes.Cluster.Service<IRangeDamage>(0), range);

        Assert.True(await IsRestoredAsync(nodes));
    }

    /// <summary>The backup "full" has an older value of the damaged key.</summary>
    private static async Task<RangeId> BackUpAndDamageAsync(BackupCluster nodes)
    {
        var cluster = nodes.Cluster;
        await cluster.Keyspaces(0).CreateAsync(new KeyspaceDescriptor { Name = "damaged" }, Token);
        Assert.Null((await cluster.PutAsync(0, "damaged", "a", "older")).Failure);
        var range = ForcedFailoverTests.RangesOf(cluster.Nodes[0], "damaged")[0].Id;
        var replica = cluster.Service<ReplicaHost>(0).FindOpen(range)!.Replica;
        await FlushAsync(cluster, replica);
        await nodes.BackUpAsync(new("full"));
        Assert.Null((await cluster.PutAsync(0, "damaged", "a", Large)).Failure);
        await FlushAsync(cluster, replica);
        Damage(replica, isKnown: true);
        return range;
    }

    /// <summary>Whether the incremental backup "next" brings the key back.</summary>
    private static async Task<bool> IsRestoredAsync(BackupCluster nodes)
    {
        await nodes.BackUpAsync(new("next", Since: "full"));
        await nodes.RestoreAsync(new("next", Keyspace: "damaged", As: "copy"));
        var read = await nodes.Cluster.GetAsync(0, "copy", "a");
        Assert.Null(read.Failure);
        return read.Found;
    }

    private static ValueTask<ChangeFeedOpening> OpenFeedAsync(GrainDbCluster cluster, FeedPosition? from) =>
        cluster
            .Service<IChangeFeed>(0)
            .OpenAsync(new("damaged", default, from, IsConnected: true), Hanging.Limit, Token);

    private static async Task GiveUpAsync(GrainDbCluster cluster, IRangeDamage damage, RangeId range)
    {
        GiveUpPlan? preview = null;
        await cluster.UntilAsync(async () => (preview = await damage.PreviewAsync(range, Token)).Gaps.Count > 0);
        Assert.Equal("the key 'a'", Assert.Single(preview!.Gaps).Gap.Describe());
        Assert.Matches("keeps its other writes.*second holder", string.Join(' ', preview.Warnings));
        await damage.GiveUpAsync(range, preview.Plan, Token);
    }

    /// <summary>No node learns of its damage while another one is still sound.</summary>
    private static async Task DamageAsync(GrainDbCluster cluster, WatchedRange range, params int[] nodes)
    {
        var version = (await cluster.PutAsync(nodes[0], range.Keyspace, "a", Large)).Version;
        var replicas = Array.ConvertAll(nodes, node => range.Host(node).FindOpen(range.Id)!.Replica);
        foreach (var replica in replicas)
        {
            await cluster.UntilAsync(() => Task.FromResult(replica.AppliedTimestamp >= version));
            await FlushAsync(cluster, replica);
        }

        Array.ForEach(replicas, replica => Damage(replica, isKnown: false));
        Array.ForEach(replicas, replica => Damage(replica, isKnown: true));
    }

    private static Task FlushAsync(GrainDbCluster cluster, RangeReplica replica) =>
        cluster.UntilAsync(() =>
        {
            replica.Flush();
            return Task.FromResult(replica.Checkpoint(Token) is not null);
        });

    private static void Damage(RangeReplica replica, bool isKnown, string firstKey = "a")
    {
        var (files, directory) = (new NativeFileSystem(), replica.Options.Directory);
        var run = RunVerifier
            .FilesOf(files, directory)
            .Last(file => Encoding.ASCII.GetString(file.FirstKey) == firstKey);
        using (var file = files.Open(Path.Combine(directory, WalFileNames.Run(run.Id))))
            file.Write(0, "damage"u8);
        if (isKnown)
            replica.Options.Runs!.Scrub(files, directory, _ => true);
    }
}
