using GrainDb.Client;
using GrainDb.Faults.Clusters;

namespace GrainDb.Faults.Locks;

/// <summary><c>graindb lock</c> as a process that gets signals.</summary>
public sealed class LockVerbTests
{
    /// <summary>The scripts tell the test through the database that they run.</summary>
    private const string SayReady = """ "$0" put ready yes >/dev/null """;

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task A_lost_lock_kills_the_command_with_its_children()
    {
        await using var cluster = await FaultCluster.StartEmptyAsync(1, new LoopbackNetwork(), null, Ending);
        using var db = new GrainDbClient($"{cluster.Nodes[0].Url};Timeout=60");
        await using var verb = await StartAsync(cluster, db, "5s", $"sleep 600 & {SayReady}; wait");

        verb.Pause();
        await using var next = await db.Keyspace("default").LockAsync("lock", "next", TimeSpan.FromHours(1), Ending);
        verb.Resume();

        // This also waits for the end of the output, which a surviving child would keep open.
        Assert.Equal(4, await verb.ExitAsync(Ending));
        Assert.Contains("The lock 'lock' was lost", verb.Errors, StringComparison.Ordinal);
        Assert.Equal("next", (await db.Keyspace("default").GetAsync("lock", Ending))!.Value.Text);
    }

    [LongFact]
    public async Task After_SIGTERM_the_command_stops_under_the_lock_which_is_then_released()
    {
        await using var cluster = await FaultCluster.StartEmptyAsync(1, new LoopbackNetwork(), null, Ending);
        using var db = new GrainDbClient($"{cluster.Nodes[0].Url};Timeout=60");

        // The trap takes longer than other verbs have to stop.
        var script = $"sleep 600 & trap 'kill $!; sleep 3; echo stopped' TERM; {SayReady}; wait";
        await using var verb = await StartAsync(cluster, db, "1h", script);

        verb.Terminate();

        Assert.Contains(await verb.ExitAsync(Ending), (int[])[130, 143]);
        Assert.Equal("stopped\n", verb.Output);
        Assert.Null(await db.Keyspace("default").GetAsync("lock", Ending));
    }

    [LongFact]
    public async Task SIGHUP_and_SIGQUIT_stop_the_command_as_SIGTERM_does()
    {
        await using var cluster = await FaultCluster.StartEmptyAsync(1, new LoopbackNetwork(), null, Ending);
        using var db = new GrainDbClient($"{cluster.Nodes[0].Url};Timeout=60");

        foreach (var signal in (string[])["HUP", "QUIT"])
        {
            var script = $"sleep 600 & trap 'echo stopped' TERM; {SayReady}; kill -{signal} $PPID; wait";
            await using var verb = await StartAsync(cluster, db, "1h", script);

            Assert.Equal(130, await verb.ExitAsync(Ending));
            Assert.Equal("stopped\n", verb.Output);
            Assert.Null(await db.Keyspace("default").GetAsync("lock", Ending));
        }
    }

    private static async Task<GrainDbProcess> StartAsync(
        FaultCluster cluster,
        GrainDbClient db,
        string ttl,
        string script
    )
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "needs sh and the env of GNU");

        // A shell's background job ignores SIGQUIT, nohup ignores SIGHUP, and the verb would inherit that.
        var verb = GrainDbProcess.StartThrough(
            ["env", "--default-signal=HUP,QUIT", GrainDbProcess.Binary],
            AppContext.BaseDirectory,
            new Dictionary<string, string> { ["GRAINDB_ENDPOINT"] = cluster.Nodes[0].Url },
            ["lock", "lock", "--ttl", ttl, "--", "sh", "-c", script, GrainDbProcess.Binary]
        );
        try
        {
            await db.Keyspace("default")
                .WatchLeaderAsync("ready", Ending)
                .FirstAsync(entry => entry is not null, Ending)
                .AsTask()
                .WaitAsync(Hanging.Limit, Ending);
            return verb;
        }
        catch
        {
            await verb.DisposeAsync();
            throw;
        }
    }
}
