using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Hosting;
using GrainDb.Simulation.Networks;

namespace GrainDb.Simulation.Leases;

/// <summary>What one seed gave.</summary>
/// <param name="Violation">The first broken promise; null if all hold.</param>
/// <param name="Renewals">Acknowledged renewals.</param>
/// <param name="Expired">Leases that a reaper ended.</param>
/// <param name="KeysDeleted">Keys that went with their lease.</param>
/// <param name="Refusals">Puts whose lease was full, or had ended.</param>
internal sealed record LeaseRunResult(string? Violation, int Renewals, int Expired, int KeysDeleted, int Refusals);

/// <summary>
/// One run: holders come and go, while the leader of their leases crashes, stands still and loses its quorum, and
/// the clocks jump. Then the database is calm, and keys must go in time. At last all holders go, and nothing may stay.
/// </summary>
internal sealed class LeaseRun(LeaseCluster cluster)
{
    private static readonly TimeSpan Phase = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan LongestHarm = TimeSpan.FromSeconds(2);

    /// <summary>Slow links let requests overlap.</summary>
    private static readonly LinkFaults Slow = new() { Delay = TimeSpan.FromMilliseconds(4) };

    private readonly List<LeaseHolder> _holders = [];
    private bool _isOver;

    private SimulatedCluster Nodes => cluster.Nodes;

    public static LeaseRunResult One(int seed, Trace trace)
    {
        using var cluster = new LeaseCluster(new World(seed, trace));
        return new LeaseRun(cluster).Run();
    }

    private LeaseRunResult Run()
    {
        Nodes.Network.Faults = Slow;
        Nodes.Network.RestartsEndCalls = true; // a call's timeout is longer than the time in which keys must go
        StartHolders();
        while (Nodes.World.Elapsed < Nodes.TroublesBegan + Phase && !Nodes.HasFailed)
            Harm();
        Nodes.Wait(LeaseHolder.LongestTimeToLive); // the leaders return to their nodes
        var judge = new LeaseJudge(cluster, calmSince: Nodes.World.Elapsed);
        Nodes.Wait(Phase / 4);
        _isOver = true;
        _holders.ForEach(holder => holder.Stop());
        Nodes.Wait(LeaseHolder.LongestTimeToLive + LeaseJudge.Lateness);
        var violation = judge.FindViolation(_holders);
        return new(
            violation,
            _holders.Sum(holder => holder.Renewals),
            judge.Expired,
            judge.KeysDeleted,
            _holders.Sum(holder => holder.Refusals)
        );
    }

    private void StartHolders()
    {
        if (_isOver)
            return;
        _holders.Add(new(Nodes, new(Nodes, $"holder{_holders.Count}")));
        _holders[^1].Start();
        Nodes.World.Schedule(TimeSpan.FromSeconds(1.5) * Nodes.Random.NextDouble(), owner: null, StartHolders);
    }

    /// <summary>One harm at a time, with time for a renewal in between.</summary>
    private void Harm()
    {
        var leader = cluster.AwaitLeader();
        Nodes.Wait(TimeSpan.FromSeconds(1 + Nodes.Random.NextDouble()));
        var duration = LongestHarm * Math.Sqrt(Nodes.Random.NextDouble());
        Action[] harms =
        [
            leader.LosePower,
            () => leader.Process.Pause(duration),
            () => Array.ForEach(cluster.Voters, voter => Nodes.Cut(voter.Name)),
            cluster.Lonely.Kill,
            () => Nodes.Network.Drops = message => message.Content is RangeMessage { Content: Resolution[] },
            () =>
                Nodes.Network.Drops = message =>
                    message.Request is RangeMessage { Content: RangeCommit or RangePrepare },
            () => Nodes.Network.HoldsUp = DelayWrites,
            cluster.JumpClocks,
        ];
        var kind = Nodes.Random.Next(harms.Length);
        Nodes.World.Trace.Write(Nodes.World, null, $"harm {kind} for {duration}");
        harms[kind]();
        Nodes.Wait(duration);
        Nodes.HealNetwork();
        Nodes.Network.Faults = Slow;
        foreach (var machine in Nodes.Machines.Where(machine => !machine.IsUp))
            machine.Start();
    }

    /// <summary>Some writes arrive after their sender has given up, and some of their answers do.</summary>
    private TimeSpan DelayWrites(Message message) =>
        (message.Request ?? message.Content) is RangeMessage { Content: RangeWrite } && Nodes.Random.Next(10) == 0
            ? TimeSpan.FromSeconds(Nodes.Random.NextDouble())
            : TimeSpan.Zero;
}
