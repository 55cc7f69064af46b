using System.Text.Json;
using System.Text.Json.Nodes;
using GrainDb.Client;
using GrainDb.Grains.Node;
using GrainDb.Providers.Tests.Events;
using GrainDb.Providers.Tests.Streams;
using GrainDb.Support.Processes;
using GrainDb.Testing;
using Orleans.Storage;

namespace GrainDb.Providers.Tests.Operations;

/// <summary>All providers of an application, while an operator works on their database.</summary>
public sealed class OperationTests
{
    private const string Jobs = "admin/backups/jobs";

    [LongFact]
    public async Task Many_ranges_on_skewed_clocks_through_a_drain_and_a_damaged_node()
    {
        using var data = new TemporaryDirectory();
        await using var database = await Operator.StartAsync(nodes: 4, data.Path);
        var (first, damaged, drained) = (database.Nodes[0], database.Nodes[1], database.Nodes[3]);
        await database.ClockAsync(damaged, TimeSpan.FromMilliseconds(150));
        await database.ClockAsync(database.Nodes[2], TimeSpan.FromMilliseconds(-150));
        await first.CreateKeyspacesAsync(keyspace => JsonSerializer.Serialize(new { splitKeys = SplitsOf(keyspace) }));
        var connection = Operator.ConnectionTo(database.Nodes);
        await using (var before = await Application.StartAsync(connection))
        {
            await before.SetUpAsync();
            await before.AssertWorksAsync("at first");
            before.StopSubscribers(true);
            await before.PublishAsync("before the split");

            // Each queue's rows so far stay in one range, and the next ones go to another.
            var rows = TestStreams.RowsOf(before.Services, "events");
            var at = rows.Keys.NewRow(StreamId.Create("notes", Application.Grains[0]));
            var range = (await first.RangesAsync("keyspace=orleans-streams")).Last(each =>
                string.CompareOrdinal((string?)each!["start"], at) < 0
            );
            await first.RunAsync($"ranges/{range!["id"]}/split", JsonSerializer.Serialize(new { at }));
            var drain = first.RunAsync($"nodes/{drained.Name}/drain");
            await before.PublishAsync("during the drain");
            await drain;
        }

        await using var application = await Application.StartAsync(connection);
        await application.AssertWorksAsync("before the split", "during the drain", "after the drain");

        application.StopSubscribers(true);
        await application.PublishAsync("before the damage");
        await database.KillAsync(damaged);
        foreach (var range in await RangesToDamageAsync())
            FlipBit(Path.Combine(data.Path, damaged.Name), (long)range!["id"]!);
        await database.RestartAsync(damaged);

        // Nobody knows of the damage before the node has opened the replica.
        await UntilAsync(async () =>
            (await RangesToDamageAsync())
                .SelectMany(range => range!["replicas"]!.AsArray())
                .Where(replica => (string?)replica!["node"] == damaged.Name)
                .All(replica => (string?)replica!["state"] is "broken" or "recovering" or "member")
        );
        await UntilAsync(async () => (await first.RangesAsync("unhealthy=true")).Count == 0);

        // Now every majority needs the replicas that were damaged.
        await database.KillAsync(database.Nodes[2]);
        await application.AssertWorksAsync("before the damage", "after the damage");
        await application.AssertLedgersAsync(
            "at first",
            "before the split",
            "during the drain",
            "after the drain",
            "before the damage",
            "after the damage"
        );

        async Task<IEnumerable<JsonNode?>> RangesToDamageAsync() =>
            (await first.RangesAsync("")).Where(range =>
                (string?)range!["keyspace"] is "orleans-streams" or "orleans-state" or "orleans-events"
            );

        static string[] SplitsOf(string keyspace) =>
            keyspace switch
            {
                "orleans-members" => ["shop/default/silo/", "shop/default/version"],
                "orleans-state" => ["shop/note/5", "shop/pubsub"],
                "orleans-reminders" => ["shop/8"],
                "orleans-events" => ["shop/ledger/1/e/0000000003", "shop/ledger/1/head", "shop/ledger/5/snapshot"],
                _ => ["shop/events/4/", "shop/events/claims/"],
            };
    }

    [LongFact]
    public async Task A_forced_failover_brings_back_delivered_events_and_a_grain_notices_its_lost_write()
    {
        await using var database = await Operator.StartAsync(nodes: 1, directory: null, "eu", "us", "ap");
        var (eu, us) = (database.Nodes[0], database.Nodes[1]);
        await eu.CreateKeyspacesAsync(_ => """{"partitions":1,"regions":{"home":"eu","readers":["us"]}}""");
        await UntilAsync(async () =>
            (await us.AskAsync(HttpMethod.Get, "regions"))["regions"]!
                .AsArray()
                .Any(region => (string?)region!["name"] == "eu" && (bool?)region["canFailOver"] == true)
        );
        await using var application = await Application.StartAsync(Operator.ConnectionTo([eu, us], timeout: 10));
        await application.SetUpAsync();
        await application.AssertWorksAsync("in eu");
        application.StopSubscribers(true);
        await application.PublishAsync("early");
        await application.PublishAsync("kept");
        var kept = TimeProvider.System.GetUtcNow().AddSeconds(1);
        await UntilAsync(async () => (DateTimeOffset?)(await PreviewAsync())["at"] > kept);

        // The silo still reaches the old home. It delivers and deletes the events there, and writes a state.
        await database.CutRegionAsync("eu");
        application.StopSubscribers(false);
        await application.AssertHeardAsync("early", "kept");
        await application.DrainedAsync();
        await application.Grain("1").WriteAsync("lost");
        await application.Ledger("1").AddAsync("lost");
        await database.KillAsync(eu);
        var preview = await PreviewAsync();
        await us.RunAsync(
            "regions/eu/failover",
            JsonSerializer.Serialize(
                new
                {
                    mode = "forced",
                    to = "us",
                    acceptLossAfter = (string?)preview["acceptLossAfter"],
                }
            )
        );

        await Assert.ThrowsAsync<InconsistentStateException>(() => application.Grain("1").WriteAsync("on a lost one"));
        await Assert.ThrowsAsync<InconsistentStateException>(() => application.Ledger("1").AddAsync("on a lost one"));
        await application.AssertStatesAsync("kept");
        await application.AssertHeardAsync("early", "kept");
        await application.DrainedAsync();
        await application.AssertWorksAsync("in us");
        await application.AssertLedgersAsync("in eu", "early", "kept", "in us");

        Task<JsonNode> PreviewAsync() =>
            us.AskAsync(HttpMethod.Post, "regions/eu/failover", """{"mode":"forced","to":"us"}""");
    }

    [LongFact]
    public async Task A_running_silo_goes_on_after_a_recovery()
    {
        await using var database = await Operator.StartAsync(nodes: 3);
        await database.Nodes[0].CreateKeyspacesAsync(_ => """{"partitions":1,"replicationFactor":2}""");
        await using var application = await Application.StartAsync(Operator.ConnectionTo(database.Nodes, timeout: 10));
        await application.SetUpAsync();
        await application.AssertWorksAsync("at first");
        application.StopSubscribers(true);
        await application.PublishAsync("before the loss");

        var queues = Assert.Single(await database.Nodes[0].RangesAsync("keyspace=orleans-streams"));
        var lost = database.Nodes.Single(node => node.Name == (string?)queues!["leader"]);
        var kept = database.Nodes.First(node => node != lost);
        await database.KillAsync(lost);
        await UntilAsync(async () =>
            (await kept.AskAsync(HttpMethod.Get, "nodes"))["nodes"]!.AsArray().Any(node => !(bool)node!["live"]!)
        );
        string[] lostNodes = [lost.Name];
        var plan = await kept.AskAsync(HttpMethod.Post, "admin/recover", JsonSerializer.Serialize(new { lostNodes }));
        await kept.RunAsync(
            "admin/recover",
            JsonSerializer.Serialize(new { lostNodes, confirm = (string?)plan["plan"] })
        );

        await application.AssertWorksAsync("before the loss", "after the recovery");
        await application.AssertLedgersAsync("at first", "before the loss", "after the recovery");
    }

    [LongFact]
    public async Task A_restored_database_has_the_states_reminders_subscriptions_and_waiting_events_of_its_backup()
    {
        using var backups = new TemporaryDirectory();
        await using (var old = await StartAsync())
        {
            await using var before = await Application.StartAsync(Operator.ConnectionTo(old.Nodes));
            await before.SetUpAsync();
            await before.AssertWorksAsync("delivered");
            before.StopSubscribers(true);
            await before.PublishAsync("waiting");
            await old.Nodes[0].RunAsync("admin/backups", """{"to":"full"}""", Jobs);
            await before.AssertWorksAsync("waiting", "after the backup");
        }

        await using var database = await StartAsync();
        await database.Nodes[0].RunAsync("admin/restore", """{"from":"full"}""", Jobs);

        // As the README says: the table names silos that no longer run.
        using var client = new GrainDbClient(Operator.ConnectionTo(database.Nodes));
        await client.Keyspace("orleans-members").DeleteRangeAsync(KeyRange.Prefix($"{Application.Service}/"), Token);
        await using var application = await Application.StartAsync(Operator.ConnectionTo(database.Nodes));
        await application.AssertStatesAsync("waiting");
        await application.AssertWorksAsync("waiting", "after the restore");
        await application.AssertLedgersAsync("delivered", "waiting", "after the restore");

        async Task<GrainDbCluster> StartAsync()
        {
            var started = await Operator.StartAsync(nodes: 1);
            started.Nodes[0].Services.GetRequiredService<NodeOptions>().BackupDirectory = backups.Path;
            return started;
        }
    }

    [LongFact]
    public async Task On_a_full_disk_writes_fail_whole_and_events_and_reminders_go_on()
    {
        var whyNot = SmallDisk.WhyNot();
        Assert.SkipWhen(whyNot is not null, whyNot ?? "");
        using var data = new TemporaryDirectory();
        using var disk = SmallDisk.Mount(data["disk"], megabytes: 128);
        await using var database = await Operator.StartAsync(nodes: 1, disk.Directory);
        await using var application = await Application.StartAsync(Operator.ConnectionTo(database.Nodes, timeout: 3));
        await application.SetUpAsync();
        await application.AssertWorksAsync("at first");
        application.StopSubscribers(true);
        await application.PublishAsync("waiting");

        disk.Fill();
        var large = new string('x', 1_000_000);
        var slot = Slot.In(application.Services);
        await UntilAsync(async () => await Record.ExceptionAsync(() => slot.WriteAsync(large)) is not null);
        await Assert.ThrowsAsync<GrainDbStorageException>(() =>
            application.Grain("1").PublishAsync("events", large, "refused")
        );
        await application.AssertStatesAsync("waiting");
        await application.AssertRemindersFireAsync();
        application.StopSubscribers(false);
        await application.AssertHeardAsync("waiting");
        var append = application.Ledger("large").AddAsync(large);
        await application.Services.GetRequiredService<Logged>().AwaitAsync(9720, "ledger/large");

        disk.Free();
        await append;
        await application.Ledger("large").AssertHasAsync(large);
        await application.DrainedAsync();
        await application.AssertWorksAsync("with room");
        await application.AssertLedgersAsync("at first", "waiting", "with room");
    }

    /// <summary>In the middle of a replica's log, so that whole records follow it.</summary>
    private static void FlipBit(string node, long range)
    {
        var directory = Directory
            .GetDirectories(Path.Combine(node, "ranges"))
            .Single(each => long.TryParse(Path.GetFileName(each), out var id) && id == range);
        var log = Directory.GetFiles(directory, "wal-*.log").Max(StringComparer.Ordinal)!;
        var bytes = File.ReadAllBytes(log);
        bytes[bytes.AsSpan().LastIndexOfAnyExcept((byte)0) / 2] ^= 0x10;
        File.WriteAllBytes(log, bytes);
    }
}
