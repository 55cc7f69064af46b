using System.Text;
using GrainDb.Engine.Ranges;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Simulation.Cluster;

/// <summary>
/// Has ranges split, as often as the profile says, and breaks something in the middle of it. It knows what the catalog
/// knows: a split of unknown outcome is left to the next leader.
/// </summary>
internal sealed class Splitter
{
    /// <summary>Every range costs heartbeats.</summary>
    private const int MaxRanges = 7;

    private static readonly Trouble[] Disturbances =
    [
        Trouble.CutOffLeader,
        Trouble.CutOffLeader,
        Trouble.Kill,
        Trouble.PowerLoss,
        Trouble.TotalPowerLoss,
        Trouble.Pause,
        Trouble.Transfer,
        Trouble.SecondLeader,
        Trouble.ChangeVoters,
        Trouble.CutOffChange,
        Trouble.Wipe,
        Trouble.LoseHardStates,
        Trouble.BitFlip,
        Trouble.SyncFailure,
        Trouble.DiskFull,
        Trouble.Checkpoint,
    ];

    private static readonly Trouble[] LostData = [Trouble.Wipe, Trouble.LoseHardStates, Trouble.BitFlip];

    private readonly SimulatedCluster _cluster;
    private readonly Troublemaker _troubles;
    private readonly Random _random;

    // Epochs of leaders that were asked for a split and have not said that nothing came of it.
    private readonly Dictionary<SplitNote, List<Epoch>> _asked = [];

    public Splitter(SimulatedCluster cluster, Troublemaker troubles)
    {
        (_cluster, _troubles) = (cluster, troubles);
        _random = cluster.World.NewRandom("splits");
        if (cluster.Profile.SplitInterval > TimeSpan.Zero)
            Next();
    }

    /// <summary>Splits a range at a key, however often it must be asked to.</summary>
    public void Insist(SimulatedRange range, byte[] key)
    {
        if (_cluster.Catalog.PlannedFor(range) is { } planned)
            Continue(planned, mayGiveUp: false);
        else if (IsInside(range, key))
            Begin(range, key);
        else
            return; // it is done
        _cluster.World.Schedule(TimeSpan.FromMilliseconds(100), owner: null, () => Insist(range, key));
    }

    private void Next() =>
        _cluster.World.Schedule(_cluster.Profile.SplitInterval * (2 * _random.NextDouble()), owner: null, () =>
        {
            foreach (var note in _cluster.Catalog.Notes.Where(note => !note.IsMade).ToList())
                Continue(note);
            if (
                _cluster.AreThingsBreaking
                && _cluster.Ranges.Count < MaxRanges
                && BeginAnywhere(_cluster.Ranges[_random.Next(_cluster.Ranges.Count)]) is { } begun
            )
            {
                if (_cluster.Nodes.Count >= 2 * _cluster.Profile.Voters && _random.Next(2) == 0)
                    Move(begun, attempts: 10);
                else
                    _cluster.World.Schedule(ShortOrLong(), owner: null, () => Continue(begun));
                if (_random.Next(3) != 0)
                    _cluster.World.Schedule(ShortOrLong(), owner: null, () => Disturb(begun));
            }

            Next();
        });

    private SplitNote? BeginAnywhere(SimulatedRange range) =>
        _cluster.Catalog.PlannedFor(range) is null && FindKey(range) is { } key ? Begin(range, key) : null;

    /// <summary>Notes a split, and creates the replicas of the new range.</summary>
    private SplitNote? Begin(SimulatedRange range, byte[] key)
    {
        if (range.Director.Serving is not { Configuration: { IsJoint: false } configuration })
            return null;
        var voters = new RangeConfiguration(
            [.. configuration.Voters.Select(voter => new ReplicaDescriptor(voter.Node, _cluster.NewId()))],
            []
        );
        var note = _cluster.Catalog.Note(range, key, voters);
        _asked.Add(note, []);
        _cluster.World.Trace.Write(
            _cluster.World,
            null,
            $"range {range.Descriptor.Id} is to end at {Encoding.UTF8.GetString(key)}, "
                + $"where range {note.Right.Descriptor.Id} begins on {voters}"
        );
        foreach (var voter in voters.Voters)
            _cluster.Node(voter.Node).Plan(note.Right, voter.Id, voters, isUnfilled: true);
        return note;
    }

    /// <summary>
    /// Moves the range away from the nodes on which the new one is to be, before it is asked to split.
    /// </summary>
    private void Move(SplitNote note, int attempts)
    {
        if (attempts == 0)
        {
            Continue(note, mayGiveUp: false);
            return;
        }

        note.Old.Director.MoveAway([.. note.Voters.Voters.Select(voter => voter.Node)]);
        _cluster.World.Schedule(TimeSpan.FromMilliseconds(_random.Next(300)), owner: null, () =>
            Move(note, attempts - 1)
        );
    }

    private byte[]? FindKey(SimulatedRange range)
    {
        if (
            _random.Next(4) == 0
            && range.Director.Serving?.FindMiddle() is { Length: > 0 } middle
            && IsInside(range, middle)
        )
            return middle;
        var keys = _cluster.Keys.Select(Encoding.UTF8.GetBytes).Where(key => IsInside(range, key)).ToList();
        return keys.Count == 0 ? null : keys[_random.Next(keys.Count)];
    }

    private static bool IsInside(SimulatedRange range, byte[] key) =>
        range.Descriptor.Contains(key) && !key.AsSpan().SequenceEqual(range.Descriptor.Start);

    /// <summary>
    /// Asks the leader to split; or gives the split up when that is safe, and mostly when the voters are on other nodes
    /// by now.
    /// </summary>
    private void Continue(SplitNote note, bool mayGiveUp = true)
    {
        if (
            note.IsMade
            || !_asked.TryGetValue(note, out var asked)
            || note.Old.Director.Serving is not { } leader
            || leader.Descriptor.Generation != note.Generation - 1
        )
            return;
        var isOutdated =
            leader.Configuration.IsJoint
            || !leader
                .Configuration.Voters.Select(voter => voter.Node)
                .ToHashSet()
                .SetEquals(note.Voters.Voters.Select(voter => voter.Node));
        if (
            mayGiveUp
            && _random.Next(10) < (isOutdated ? 7 : 1)
            && asked.TrueForAll(epoch => epoch < leader.Epoch)
            && note.Old.Checks.HasServed(leader)
        )
        {
            // Whatever an earlier leader proposed is committed and known to this one, or never will be.
            _cluster.World.Trace.Write(
                _cluster.World,
                null,
                $"the split of range {note.Old.Descriptor.Id} is given up"
            );
            _asked.Remove(note);
            _cluster.Catalog.Drop(note);
            foreach (var voter in note.Voters.Voters)
                _cluster.Node(voter.Node).Remove(voter.Id);
            return;
        }

        asked.Add(leader.Epoch);
        var node = _cluster.Node(leader.Candidate.Node);
        node.Process!.Start(() => SplitAsync(note, leader, node));
    }

    private async Task SplitAsync(SplitNote note, RangeLeader leader, SimulatedNode node)
    {
        _cluster.Trace(node, $"is asked to split range {note.Old.Descriptor.Id}");
        var failure = await leader.SplitAsync(note.Key, note.Right.Descriptor.Id, note.Voters);
        _cluster.Trace(
            node,
            failure is null
                ? $"has split range {note.Old.Descriptor.Id}"
                : $"has not split range {note.Old.Descriptor.Id}: {failure.Outcome}, {failure.Detail}"
        );
        if (failure is { Outcome: Outcome.NotApplied })
            _cluster.World.Schedule(TimeSpan.Zero, owner: null, () =>
                _asked.GetValueOrDefault(note)?.Remove(leader.Epoch)
            );
        if (failure is not null)
            return;
        node.TellSplit(note.Old, leader.Replica);
        if (_random.Next(4) == 0)
            _cluster.World.Schedule(ShortOrLong(), owner: null, () =>
                LoseData(LostData[_random.Next(LostData.Length)], note.Old.Director, attempts: 100)
            );
    }

    private void Disturb(SplitNote note)
    {
        if (!_cluster.AreThingsBreaking)
            return;
        var trouble = Disturbances[_random.Next(Disturbances.Length)];
        var range = note.IsMade && _random.Next(2) == 0 ? note.Right : note.Old;
        _cluster.World.Trace.Write(
            _cluster.World,
            null,
            $"trouble in the split of range {note.Old.Descriptor.Id}: {trouble}"
        );
        if (LostData.Contains(trouble))
            LoseData(trouble, range.Director, attempts: 100);
        else
            _troubles.Make(trouble, range.Director);
        if (_random.Next(2) == 0)
            _cluster.World.Schedule(ShortOrLong(), owner: null, () => Disturb(note));
    }

    /// <summary>
    /// A disk may lose something only while every copy is there, or will be: that is seldom so, and soon over.
    /// </summary>
    private void LoseData(Trouble trouble, Director director, int attempts)
    {
        if (_cluster.IsEveryVoterSound)
            _troubles.Make(trouble, director);
        else if (attempts > 0)
            _cluster.World.Schedule(TimeSpan.FromMilliseconds(20 * _random.NextDouble()), owner: null, () =>
                LoseData(trouble, director, attempts - 1)
            );
    }

    /// <summary>As often about a message's time as about an election's.</summary>
    private TimeSpan ShortOrLong() => TimeSpan.FromMilliseconds(Math.Exp(_random.NextDouble() * Math.Log(1000)));
}
