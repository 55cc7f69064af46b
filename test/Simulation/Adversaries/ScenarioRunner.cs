using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Networks;

namespace GrainDb.Simulation.Adversaries;

/// <summary>
/// Carries scenarios out again and again while things break, with the first range. Waiting is in virtual time, so a
/// step happens exactly when its condition comes true.
/// </summary>
internal sealed partial class ScenarioRunner
{
    private static readonly TimeSpan Step = TimeSpan.FromMicroseconds(100);
    private static readonly TimeSpan StepTimeout = TimeSpan.FromSeconds(2);

    private readonly SimulatedCluster _cluster;
    private readonly SimulatedRange _range;
    private readonly Director _director;
    private readonly Random _random;
    private readonly SimulatedProcess _process;

    public ScenarioRunner(SimulatedCluster cluster)
    {
        _cluster = cluster;
        _range = cluster.Data.Ranges[0];
        _director = _range.Director;
        _random = cluster.World.NewRandom("script");
        _process = new SimulatedProcess(cluster.World, "scenario", _random);
        if (cluster.Profile.Scenario == Scenario.LongCatchUp)
            _process.Start(LongCatchUpAsync);
        else if (cluster.Profile.Scenario == Scenario.LateDecision)
            cluster.Network.Drops = new LateDecisions(cluster).Drops;
        else if (cluster.Profile.Scenario == Scenario.ManySplits)
            cluster.Network.Drops = message => IsElectionAfterSplit(message) && _random.Next(4) != 0;
        else if (cluster.Profile.Scenario == Scenario.GivenUp)
            cluster.Network.Drops = message => message.Content is CoordinatorCall { Verb: CoordinatorVerb.Rollback };
        else if (cluster.Profile.Leaders == LeaderChoice.Director)
            _process.Start(RunAsync);
    }

    private bool IsElectionAfterSplit(Message message) =>
        message.Content is PromiseRequest promise
        && _cluster.Catalog.Splits.Any(split => split.New.Replicas.Any(voter => voter.Id == promise.Replica));

    private async Task RunAsync()
    {
        while (_cluster.AreThingsBreaking)
        {
            _cluster.Network.Heal();
            _cluster.Network.Faults = _cluster.Profile.Network;
            foreach (var node in _cluster.Machines)
            {
                node.SlowestDisk = TimeSpan.Zero;
                if (!node.IsUp)
                    node.Start();
            }

            if (!await UntilAsync(() => _director.Serving is not null && _director.IsEveryVoterSound))
                continue;
            await DelayAsync(_random.Next(200));
            await (
                _cluster.Profile.Scenario switch
                {
                    Scenario.StaleLease => StaleLeaseAsync(),
                    Scenario.LateRelease => LateReleaseAsync(),
                    Scenario.LooseEnd => LooseEndAsync(),
                    Scenario.FigureEight => FigureEightAsync(),
                    Scenario.SourceMovesOn => SourceMovesOnAsync(),
                    Scenario.OldVoters => OldVotersAsync(),
                    Scenario.HalfChange => HalfChangeAsync(),
                    Scenario.FrozenMachine => FrozenMachineAsync(),
                    _ => TransfersAsync(),
                }
            );
        }
    }

    private async Task StaleLeaseAsync()
    {
        if (_director.Serving is not { } leader)
            return;
        var others = Others(leader.Candidate.Node);
        _cluster.Cut(leader.Candidate.Node);
        foreach (var other in others.Where(_ => _random.Next(2) == 0))
            other.Start();

        _director.Place(others[_random.Next(others.Count)].Name);
        await DelayAsync(500);
    }

    /// <summary>Now and then it wakes cut off from the others, and so does not hear of its successor.</summary>
    private async Task FrozenMachineAsync()
    {
        if (_director.Serving is not { } leader)
            return;
        var others = Others(leader.Candidate.Node);
        var frozen = _random.Next(3) > 0 ? _cluster.MachineOf(leader.Candidate.Node) : others[0];
        var (duration, noticedAfter) = (_random.Next(200, 1500), _random.Next(1000));
        frozen.Trace($"is frozen with its clocks for {duration} ms");
        frozen.Process.Pause(TimeSpan.FromMilliseconds(duration));
        frozen.Clocks.Freeze(
            _cluster.World.Now,
            TimeSpan.FromMilliseconds(duration),
            TimeSpan.FromMilliseconds(noticedAfter)
        );
        if (frozen != others[0])
            _director.Place(others[_random.Next(others.Count)].Name);
        if (_random.Next(2) == 0)
            _cluster.Cut(frozen.Name);
        await DelayAsync(duration + _random.Next(100));
        _cluster.Network.Heal();
        await DelayAsync(noticedAfter);
    }

    private async Task LateReleaseAsync()
    {
        for (var transfers = 0; transfers < 2; transfers++)
        {
            await TransferAsync();
            await UntilAsync(() => _director.Serving is not null);
        }

        await DelayAsync(_random.Next(600));
        if (_director.Serving is not { } leader)
            return;
        _cluster.Cut(leader.Candidate.Node);
        await DelayAsync(_random.Next(50));
        _cluster.HeldReleases.ForEach(send => send());
        _cluster.HeldReleases.Clear();
        await DelayAsync(2);
        var others = Others(leader.Candidate.Node);
        _director.Place(others[_random.Next(others.Count)].Name);
        await DelayAsync(500);
    }

    private async Task LooseEndAsync()
    {
        if (_director.Serving is not { } leader)
            return;
        var (first, second, third) = Three(leader.Candidate.Node);
        _cluster.Cut(first.Name);
        await DelayAsync(_random.Next(300));

        // Its disk is slow: it is heard of before it has its first record.
        second.SlowestDisk = TimeSpan.FromMilliseconds(60);
        _director.Place(second.Name);
        if (!await UntilAsync(() => Elected(second) > leader.Epoch))
            return;
        var ofSecond = Elected(second);
        _cluster.Network.Heal();
        _cluster.Cut(third.Name);
        await DelayAsync(_random.Next(100));
        _cluster.Cut(second.Name);
        Mend(first.Name, third.Name);
        _director.Place((_random.Next(2) == 0 ? first : third).Name);
        await UntilAsync(() => _director.Serving?.Epoch > ofSecond);
    }

    private async Task FigureEightAsync()
    {
        if (_director.Serving is not { } leader)
            return;
        var (first, second, third) = Three(leader.Candidate.Node);
        _cluster.Cut(first.Name);
        var before = third.ReplicaOf(_range.Id)!.Replica.Log.LastLsn;
        if (!await UntilAsync(() => first.ReplicaOf(_range.Id) is { } replica && replica.Replica.Log.LastLsn > before))
            return;

        // The second leads, and nobody hears of it.
        _director.Place(second.Name);
        if (!await UntilAsync(() => Elected(second) > leader.Epoch))
            return;
        _cluster.Cut(second.Name);
        var ofSecond = Elected(second);

        // The first leads again, and gets only its old record across.
        Mend(first.Name, third.Name);
        _director.Place(first.Name);
        if (
            !await UntilAsync(() =>
                Elected(first) > ofSecond
                && third.ReplicaOf(_range.Id) is { } replica
                && replica.Replica.Log.LastLsn > before
            )
        )
            return;
        await DelayAsync(1.5 * _random.NextDouble());
        var ofFirst = Elected(first);
        _cluster.Cut(first.Name);
        await DelayAsync(_random.Next(100));

        // The second knows nothing of it, and has the higher epoch at its end.
        Mend(second.Name, third.Name);
        _director.Place(second.Name);
        await UntilAsync(() => _director.Serving?.Epoch > ofFirst);
    }

    private async Task SourceMovesOnAsync()
    {
        if (_director.Serving is not { } leader)
            return;
        var (first, second, third) = Three(leader.Candidate.Node);

        // The second falls behind, until no lease of the first counts there any more.
        _cluster.Cut(second.Name);
        await DelayAsync(500 + _random.Next(100));
        _director.StopLeading(first);
        await UntilAsync(() => first.LeaderOf(_range.Id) is null);
        await DelayAsync(2);

        // The first promises itself an epoch that nobody else hears of, so that it will begin with the one after it.
        // The third would have promised too, or it would not.
        var before = first.ReplicaOf(_range.Id)?.Replica.Promise.PromisedEpoch;
        _director.Place(first.Name);
        if (!await UntilAsync(() => first.ReplicaOf(_range.Id)?.Replica.Promise.PromisedEpoch > before))
            return;
        _cluster.Cut(first.Name);
        await DelayAsync(2);
        _director.StopLeading(first);
        await UntilAsync(() => first.LeaderOf(_range.Id) is null);

        // The second gets the third's promise. Before it has its records, the first leads.
        _cluster.Network.Faults = _cluster.Profile.Network with { Delay = TimeSpan.FromMilliseconds(10) };
        Mend(second.Name, third.Name);
        _director.Place(second.Name);
        if (!await UntilAsync(() => third.ReplicaOf(_range.Id)?.LeaderNode == second.Name))
            return;
        _cluster.Network.Faults = _cluster.Profile.Network;
        Mend(first.Name, third.Name);
        _director.Place(first.Name);
        await DelayAsync(100);
    }

    private async Task HalfChangeAsync()
    {
        if (_director.Serving is not { } leader)
            return;
        var others = leader.Configuration.Voters.Where(voter => voter.Node != leader.Candidate.Node).ToList();
        if (_director.Replace(others[0]) is null || !await UntilAsync(() => leader.Configuration.IsJoint))
            return;
        others.ForEach(voter => _cluster.Cut(voter.Node));
        Mend(others[0].Node, others[1].Node);
        await DelayAsync(500 + _random.Next(100));
        _director.Place(others[1].Node);
        await DelayAsync(_random.Next(500));
        _cluster.Network.Heal();
        await DelayAsync(500);
    }

    private async Task OldVotersAsync()
    {
        if (_director.Serving is not { } leader)
            return;
        var voters = leader
            .Configuration.Voters.Where(voter => voter.Node != leader.Candidate.Node)
            .OrderBy(_ => _random.Next())
            .ToList();
        var (leaving, missing) = (voters[0], voters[1]);
        _cluster.Cut(missing.Node);
        _director.Replace(leaving);
        if (
            !await UntilAsync(() =>
                leader.Configuration is { IsJoint: false } configuration && !configuration.Contains(leaving.Id)
            )
        )
            return;

        // The new voters go on without the old ones, until no lease counts there any more.
        _cluster.Cut(leaving.Node);
        await DelayAsync(500 + _random.Next(100));
        Mend(leaving.Node, missing.Node);
        _director.Place(missing.Node);
        await DelayAsync(_random.Next(200));
        _cluster.Network.Heal();
        await DelayAsync(500);
    }

    /// <summary>
    /// The successor hears nothing more of the one before: what that one showed last is to be known from its release.
    /// </summary>
    private async Task TransfersAsync()
    {
        if (_director.Serving is not { } leader)
            return;
        await TransferAsync(cutsOff: true);
        await UntilAsync(() => _director.Serving?.Epoch > leader.Epoch);
        await DelayAsync(_random.Next(150));
    }

    private async Task TransferAsync(bool cutsOff = false)
    {
        if (_director.Serving is not { } leader)
            return;
        var from = _cluster.MachineOf(leader.Candidate.Node);
        foreach (var node in _cluster.Machines)
            node.Clocks.WallOffset = Profile.MaxClockOffset / 2 * (node == from ? 1 : -1);
        await DelayAsync(_random.Next(300));
        var to = Others(from.Name);
        if (!from.IsUp)
            return;
        _director.StopLeading(from);
        await UntilAsync(() => from.LeaderOf(_range.Id) is null);
        if (cutsOff)
        {
            await DelayAsync(1);
            _cluster.Cut(from.Name);
        }

        _director.Place(to[_random.Next(to.Count)].Name);
        await UntilAsync(() => _director.Serving is not null);
    }

    /// <summary>The newest epoch for which somebody on the node won its promises; zero for none.</summary>
    private Epoch Elected(Machine node) => node.LeaderOf(_range.Id)?.Epoch ?? Epoch.Zero;

    private List<Machine> Others(string name) =>
        [.. _cluster.Machines.Where(node => node.Name != name && node.Holds(_range.Id))];

    private (Machine First, Machine Second, Machine Third) Three(string first)
    {
        var others = _cluster.Machines.Where(node => node.Name != first).OrderBy(_ => _random.Next()).ToList();
        return (_cluster.MachineOf(first), others[0], others[1]);
    }

    private void Mend(string left, string right)
    {
        _cluster.Network.Mend(left, right);
        _cluster.Network.Mend(right, left);
    }

    private Task DelayAsync(double milliseconds)
    {
        var passed = new TaskCompletionSource();
        _cluster.World.Schedule(TimeSpan.FromMilliseconds(milliseconds), _process, passed.SetResult);
        return passed.Task;
    }

    private async Task<bool> UntilAsync(Func<bool> condition)
    {
        var end = _cluster.World.Now + StepTimeout.Ticks;
        while (_cluster.AreThingsBreaking && _cluster.World.Now < end)
        {
            if (condition())
                return true;
            var passed = new TaskCompletionSource();
            _cluster.World.Schedule(Step, _process, passed.SetResult);
            await passed.Task;
        }

        return false;
    }
}
