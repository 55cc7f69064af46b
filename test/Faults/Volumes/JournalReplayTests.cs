using System.Net;
using System.Text;
using GrainDb.Faults.Clusters;
using GrainDb.Support.Processes;

namespace GrainDb.Faults.Volumes;

/// <summary>A node starts while its journal, or a file that the journal's records belong in, is not sound.</summary>
public sealed class JournalReplayTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task Directories_that_are_away_during_a_start_keep_their_puts_and_deletes()
    {
        await using var run = await VolumeRun.StartAsync(1);
        var node = run.Nodes[0];
        string[] ranges = [await run.CreateAsync("strong"), await run.CreateAsync("eventual", "eventual")];
        var replicas = await run.ServingReplicasAsync();
        await WriteAndKillAsync(run);

        Directory.CreateDirectory(Path.Combine(node.DataRoot, "ranges"));
        foreach (var range in ranges)
            Directory.Move(Path.Combine(node.DataDirectory, range), Path.Combine(node.DataRoot, range));
        await run.StartAgainAsync();
        Assert.All(await Task.WhenAll(run.GetAsync("kv/strong/k"), run.GetAsync("kv/eventual/k")), answer =>
            Assert.True(answer.Status >= HttpStatusCode.InternalServerError, answer.ToString())
        );
        await node.StopAsync(Token);
        foreach (var range in ranges)
            Directory.Move(Path.Combine(node.DataRoot, range), Path.Combine(node.DataDirectory, range));
        await run.StartAgainAsync();

        await run.FinishAsync(replicas);
    }

    [LongFact]
    public async Task A_journal_is_replayed_although_the_manifest_does_not_name_it()
    {
        await using var run = await VolumeRun.StartAsync(1);
        await run.CreateAsync("strong");
        await run.CreateAsync("eventual", "eventual");
        var replicas = await run.ServingReplicasAsync();
        await WriteAndKillAsync(run);

        Assert.True(await TryFlipBitAsync(Path.Combine(run.Nodes[0].DataDirectory, "manifest.json"), "hasJournal"));
        await run.StartAgainAsync();

        await run.FinishAsync(replicas);
    }

    [LongFact]
    public async Task Eventual_keys_come_back_by_themselves_after_all_journals_are_lost()
    {
        await using var run = await VolumeRun.StartAsync(3);
        await run.CreateAsync("eventual", "eventual");
        var last = (await run.PutAsync("eventual", 100, "?consistency=all"))[^1];
        await VolumeRun.UntilAsync(() =>
            Task.FromResult(run.Nodes.All(node => HasInLog(node, last)) ? null : $"only a journal has {last}")
        );
        await run.KillAsync();

        foreach (var node in run.Nodes)
            File.Delete(JournalOf(node));
        await run.StartAgainAsync();

        run.ChecksAllKeyspaces = false; // the strong ranges of sagas were in memory, so they wait for a recovery
        await run.AssertKeysAsync();
        await run.FinishAsync(await run.ServingReplicasAsync());
    }

    [LongFact]
    public async Task The_bad_segment_of_one_range_stops_no_other()
    {
        await using var run = await VolumeRun.StartOnFaultyDisksAsync(1);
        var (node, disk) = (run.Nodes[0], run.Nodes[0].FaultyDisk!);
        var bad = await run.CreateAsync("bad");
        await run.CreateAsync("good");
        var replicas = await run.ServingReplicasAsync();
        await run.CreateAsync("third");

        await run.UnderPutsAsync(() =>
        {
            disk.Fail("write", $"/{bad}/wal-");
            return VolumeRun.UntilAsync(() => Task.FromResult(disk.HasStruck ? null : "nothing writes to the segment"));
        });
        var deleted = (await run.PutAsync("third", 1))[0];
        await run.DeleteKeyspaceAsync("third");
        await VolumeRun.UntilAsync(() =>
            Task.FromResult(Has(disk.Medium, deleted) ? "the disk keeps a deleted keyspace" : null)
        );

        disk.Fail("fsync", "/journal$", times: 1);
        await VolumeRun.UntilAsync(async () =>
        {
            await run.PutAsync("good", 10);
            return disk.HasStruck ? null : "the node does not use its journal";
        });
        await run.AssertKeysAsync("good");

        await node.StopAsync(Token);
        await run.StartAgainAsync();
        await run.PutAsync("good", 10);
        await run.AssertKeysAsync("good");

        disk.Heal();
        await run.FinishAsync(replicas);
    }

    [LongFact]
    public async Task The_frames_before_a_bad_bit_are_replayed()
    {
        const string Transfer = """
            {"writes":[{"increment":{"keyspace":"a","key":"x","by":-1}},
                       {"increment":{"keyspace":"b","key":"x","by":1}}]}
            """;
        await using var run = await VolumeRun.StartAsync(1);
        var node = run.Nodes[0];
        await run.CreateAsync("a");
        await run.CreateAsync("b");
        var transfers = 0;

        // If a lap ends just before the kill, the bit is in a void frame. Then the damage is made again.
        await VolumeRun.UntilAsync(async () =>
        {
            for (var i = 0; i < 20; i++, transfers++)
                await run.RequireAsync(HttpMethod.Post, "transact", Transfer);
            await AssertBalancesAsync();
            await run.RequireAsync(HttpMethod.Put, "kv/b/spills", $"\"{new string('x', 70_000)}\"");
            await run.RequireAsync(HttpMethod.Put, "kv/a/damaged", $"\"damaged {transfers}\"");
            await run.RequireAsync(HttpMethod.Put, "kv/a/last", "1");
            await run.KillAsync();
            await TryFlipBitAsync(JournalOf(node), $"damaged {transfers}");
            await run.StartAgainAsync();
            return node.Log.Contains("[1060]", StringComparison.Ordinal) ? null : "no start notices the damage";
        });
        var refusal = "";
        await VolumeRun.UntilAsync(async () =>
            (refusal = (await run.GetAsync("kv/a/x")).Body).Contains("graindb recover", StringComparison.Ordinal)
                ? null
                : refusal
        );
        Assert.True((await run.GetAsync("kv/b/x")).IsUnavailable);
        var preview = await RecoverAsync(node);
        await RecoverAsync(node, "--confirm", preview.Split("--confirm ")[1].Trim());

        await AssertBalancesAsync();
        Assert.Contains("\n0 known transactions would be torn", preview, StringComparison.Ordinal);
        Assert.DoesNotContain("begin empty", refusal, StringComparison.Ordinal);
        await run.FinishAsync(await run.ServingReplicasAsync());

        async Task AssertBalancesAsync() =>
            Assert.Equal(($"-{transfers}", $"{transfers}"), (await run.ReadAsync("a/x"), await run.ReadAsync("b/x")));
    }

    /// <summary>Leaves puts in the journal, and deletes of keys that the logs have.</summary>
    private static async Task WriteAndKillAsync(VolumeRun run)
    {
        List<string> old = [.. await run.PutAsync("strong", 5), .. await run.PutAsync("eventual", 5)];
        await VolumeRun.UntilAsync(() => Task.FromResult(old.Find(key => !HasInLog(run.Nodes[0], key))));
        foreach (var key in old)
            await run.DeleteAsync(key);
        await Task.WhenAll(run.PutAsync("strong", 20), run.PutAsync("eventual", 20));
        await run.KillAsync();
    }

    private static async Task<string> RecoverAsync(ClusterNode node, params string[] arguments)
    {
        await using var command = GrainDbProcess.Start(
            node.DataRoot,
            ["recover", "--endpoint", node.Url, .. arguments]
        );
        await command.EndsWellAsync(Token);
        return command.Output;
    }

    private static string JournalOf(ClusterNode node) => Path.Combine(node.DataDirectory, "journal");

    private static bool HasInLog(ClusterNode node, string key) => Has(Path.Combine(node.DataDirectory, "ranges"), key);

    private static bool Has(string path, string key) =>
        Command.Try("grep", "-rqF", VolumeRun.ValueOf(key), path) is null;

    private static async Task<bool> TryFlipBitAsync(string file, string text)
    {
        var bytes = await File.ReadAllBytesAsync(file, Token);
        var at = bytes.AsSpan().IndexOf(Encoding.UTF8.GetBytes(text));
        if (at < 0)
            return false;
        bytes[at] ^= 1;
        await File.WriteAllBytesAsync(file, bytes, Token);
        return true;
    }
}
