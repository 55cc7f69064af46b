using GrainDb.Faults.Clusters;
using GrainDb.Faults.Recording;
using GrainDb.Support.Processes;

namespace GrainDb.Faults.Scenarios;

/// <summary>
/// All machines lose their power at once, so no replica can make up for another. They lose what they have not synced,
/// under load and again while they replay their journals.
/// </summary>
public sealed class PowerCutTests
{
    /// <summary>See docs/formats/journal.md.</summary>
    private const int EmptyJournalBytes = 512;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task Nothing_acknowledged_is_lost_also_if_the_replay_is_cut()
    {
        var reason = SmallDisk.WhyNot();
        Assert.SkipWhen(reason is not null, reason ?? "");
        await using var run = await FaultRun.StartAsync(
            new WorkloadOptions { Clients = 64 },
            new LoopbackNetwork(),
            node => node.MountVolatileDisk(),
            Token
        );
        var nodes = run.Cluster.Nodes;
        await run.LoadAsync(TimeSpan.FromSeconds(2));

        foreach (var node in nodes)
            node.Pause();
        await Task.WhenAll(nodes.Select(CutAsync));
        foreach (var node in nodes)
            await CutReplayAsync(node);
        foreach (var node in nodes)
            node.Start();

        await run.Cluster.ReadyAsync(Token);
        await run.WritesAgainAsync("power back", run.History.Now, nodes);
        await run.WholeAgainAsync("power back");
        await run.FinishAsync();
        Assert.All(nodes, node => Assert.DoesNotContain("lost their last records", node.Log, StringComparison.Ordinal));
    }

    private static async Task CutAsync(ClusterNode node)
    {
        var unsynced = new FileInfo(Path.Combine(node.DataRoot, $"unsynced-{Guid.NewGuid():N}"));

        // Appending truncates nothing. ext4 writes a truncated file out when it is closed, and a sync that the paused
        // node still has under way would then make it durable.
        await File.AppendAllTextAsync(unsynced.FullName, "lost", Token);
        node.VolatileDisk!.CutPower();
        await node.KillAsync(Token);
        node.VolatileDisk.Restore();
        Assert.True(unsynced is { Exists: false } or { Length: 0 }, "the cut takes nothing back");
    }

    /// <summary>Starts a node, and cuts its power at its first write to a log.</summary>
    private static async Task CutReplayAsync(ClusterNode node)
    {
        var paused = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using (var logs = new FileSystemWatcher(Path.Combine(node.DataDirectory, "ranges"), "wal-*.log"))
        {
            logs.Changed += (_, _) =>
            {
                if (!paused.Task.IsCompleted)
                    node.Pause();
                paused.TrySetResult();
            };
            (logs.IncludeSubdirectories, logs.EnableRaisingEvents) = (true, true);
            node.Start();
            await paused.Task.WaitAsync(Hanging.Limit, Token);
        }

        await CutAsync(node);
        var isInside = new FileInfo(Path.Combine(node.DataDirectory, "journal")).Length > EmptyJournalBytes;
        Report.Say($"{node.Name}: the cut came {(isInside ? "inside" : "just after")} its replay");
    }
}
