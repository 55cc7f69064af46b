using System.Diagnostics;
using GrainDb.Client;
using GrainDb.Faults.Clusters;
using GrainDb.Faults.Scenarios;
using GrainDb.LockHolder;

namespace GrainDb.Faults.Locks;

/// <summary>
/// Eight processes compete for one lock, while its holders and the nodes are paused and killed. <see cref="LockLog"/>
/// checks every commit.
/// </summary>
public sealed class LockUnderFaultsTests
{
    private const int Processes = 8;
    private const int TurnsBetweenFaults = 8;

    private static readonly TimeSpan Ttl = TimeSpan.FromSeconds(5);

    /// <summary>Promised: a dead holder's lock is free.</summary>
    private static readonly TimeSpan FreeWithin = Ttl + TimeSpan.FromSeconds(2);

    private static readonly TimeSpan Outage = Ttl * 0.8;

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task Tokens_only_rise_and_no_write_lands_after_that_of_a_later_holder()
    {
        await using var cluster = await FaultCluster.StartAsync(FaultRun.Nodes, new LoopbackNetwork(), null, Ending);
        using var db = new GrainDbClient($"{string.Join(',', cluster.Nodes.Select(node => node.Url))};Timeout=60");
        var notes = db.Keyspace<Note>(FaultCluster.Keyspace);
        var from = await notes.PutAsync("r1/begin", new("test"), cancellationToken: Ending);
        var log = new LockLog(
            notes.WatchAsync(from: from, cancellationToken: Ending).GetAsyncEnumerator(Ending),
            Ending
        );
        await using var holders = new HolderProcesses(cluster, Ttl);
        for (var i = 0; i < Processes; i++)
            holders.Start();

        var (clock, rounds, keptThroughOutage) = (Stopwatch.StartNew(), 0, 0);
        var stayedTaken = new List<TimeSpan>();
        do
        {
            var node = cluster.Nodes[rounds++ % FaultRun.Nodes];
            await PauseHolderAsync(() => Task.CompletedTask);
            await KillHolderAsync(await FindStayerAsync());

            await PauseHolderAsync(() => node.KillAsync(Ending));
            node.Start();
            await TakeTurnsAsync();
            await cluster.ReadyAsync(Ending);
            Assert.Null(await cluster.WholeAsync(Ending));

            await PauseNodesAsync([node], FaultRun.LeaseSurelyOver);
            await OutlastOutageAsync(cluster.Others(node));
        } while (rounds < FaultRun.Nodes || clock.Elapsed < FaultRun.Duration);

        await TakeTurnsAsync();
        holders.RequireAllRunning();
        stayedTaken.Sort();
        Report.Say(
            $"{rounds} rounds in {clock.Elapsed.TotalSeconds:0} s: {log.Turns} holders, {log.Writes} writes, "
                + $"{log.Refusals} late holders refused; {keptThroughOutage} of {rounds} locks outlasted an outage of "
                + $"{Outage.TotalSeconds} s; with a ttl of {Ttl.TotalSeconds} s, a dead holder's lock stayed taken for "
                + $"{string.Join(", ", stayedTaken.Select(time => $"{time.TotalSeconds:0.00}"))} s"
        );
        Assert.All(stayedTaken, time => Promised.Within(FreeWithin, time, "freeing a dead holder's lock"));
        Promised.That(keptThroughOutage == rounds, "an outage shorter than the ttl ended a lease");

        async Task TakeTurnsAsync()
        {
            var turns = log.Turns + TurnsBetweenFaults;
            await log.UntilAsync(() => log.Turns >= turns);
        }

        // A holder that releases the lock just before its fault would prove nothing.
        async Task<Note> FindStayerAsync()
        {
            await TakeTurnsAsync();
            var before = log.Stayer;
            await notes.PutAsync(Holder.StayKey, new("test"), cancellationToken: Ending);
            await log.UntilAsync(() => log.Stayer != before);
            return log.Stayer;
        }

        async Task<bool> HoldsAsync(Note holder) =>
            (await notes.GetAsync(Holder.LockKey, Ending))?.Version == $"{holder.Token:x16}";

        async Task PauseHolderAsync(Func<Task> meanwhile)
        {
            var holder = await FindStayerAsync();
            holders[holder.Holder].Pause();
            await meanwhile();
            await log.UntilAsync(() => log.LastWrite.Token > holder.Token);
            holders[holder.Holder].Resume();
            await log.UntilAsync(() => log.WasRefused(holder.Token));
        }

        async Task KillHolderAsync(Note holder)
        {
            var dead = Stopwatch.StartNew();
            await holders.KillAsync(holder.Holder);
            await log.UntilAsync(() => log.Holder?.Token != holder.Token);
            stayedTaken.Add(dead.Elapsed);
            holders.Start();
        }

        async Task OutlastOutageAsync(IReadOnlyList<ClusterNode> majority)
        {
            var holder = await FindStayerAsync();
            await PauseNodesAsync(majority, Outage);

            // By then a lease that the outage has harmed is over.
            var since = Stopwatch.StartNew();
            await log.UntilAsync(() => since.Elapsed > FreeWithin);
            if (!await HoldsAsync(holder))
                return;
            keptThroughOutage++;
            await KillHolderAsync(holder);
        }
    }

    private static async Task PauseNodesAsync(IReadOnlyList<ClusterNode> nodes, TimeSpan length)
    {
        foreach (var node in nodes)
            node.Pause();
        await Task.Delay(length, Ending); // the length of the fault
        foreach (var node in nodes)
            node.Resume();
    }
}
