using System.Text;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Adversaries;

/// <summary>
/// Has ranges split, as often as the profile says, and breaks something in the middle of it. Nodes and clients hear of
/// a split late, so requests go out with old generations and to old ranges.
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

    private readonly SimulatedCluster _cluster;
    private readonly Troublemaker _troubles;
    private readonly Random _random;

    public Splitter(SimulatedCluster cluster, Troublemaker troubles)
    {
        (_cluster, _troubles) = (cluster, troubles);
        _random = cluster.World.NewRandom("splits");
        if (cluster.Profile.SplitInterval > TimeSpan.Zero)
            Next();
    }

    /// <summary>Splits a range at a key, however often it must be asked to.</summary>
    public static void Insist(SimulatedCluster cluster, SimulatedRange range, byte[] key)
    {
        if (!cluster.AreThingsBreaking || !IsInside(range, key))
            return;
        Split(cluster, range.Id, key);
        cluster.World.Schedule(TimeSpan.FromMilliseconds(100), owner: null, () => Insist(cluster, range, key));
    }

    /// <summary>Asks the leader of a range to split it, with null in the middle. The split may never begin.</summary>
    public static void Split(SimulatedCluster cluster, RangeId range, byte[]? key)
    {
        if (cluster.Serving(range) is { } leader)
            cluster.Begin(cluster[leader.Candidate.Node], node =>
                node.Node.Moves.Splits.SplitAsync(leader, key, CancellationToken.None)
            );
    }

    private void Next() =>
        _cluster.World.Schedule(_cluster.Profile.SplitInterval * (2 * _random.NextDouble()), owner: null, () =>
        {
            if (!_cluster.AreThingsBreaking || _cluster.Data.Ranges.Count >= MaxRanges)
                return;
            var range = _cluster.Data.Ranges[_random.Next(_cluster.Data.Ranges.Count)];
            Split(_cluster, range.Id, _random.Next(4) == 0 ? null : FindKey(range));
            if (range.Director.Serving is not null && _random.Next(3) != 0)
                _cluster.World.Schedule(ShortOrLong(), owner: null, () => Disturb(range));
            Next();
        });

    private byte[]? FindKey(SimulatedRange range)
    {
        var keys = _cluster.Data.Keys.Select(Encoding.UTF8.GetBytes).Where(key => IsInside(range, key)).ToList();
        return keys.Count == 0 ? null : keys[_random.Next(keys.Count)];
    }

    private static bool IsInside(SimulatedRange range, byte[] key) =>
        range.Descriptor.Contains(key) && !key.AsSpan().SequenceEqual(range.Descriptor.Start);

    private void Disturb(SimulatedRange old)
    {
        if (!_cluster.AreThingsBreaking)
            return;
        var trouble = Disturbances[_random.Next(Disturbances.Length)];
        var range = _random.Next(3) == 0 ? _cluster.Data.Ranges[^1] : old;
        _cluster.World.Trace.Write(_cluster.World, null, $"trouble in the split of range {old.Id}: {trouble}");
        if (DiskTroubles.Losses.Contains(trouble))
            LoseData(trouble, range.Director, attempts: 100);
        else
            _troubles.Make(trouble, range.Director);
        if (_random.Next(2) == 0)
            _cluster.World.Schedule(ShortOrLong(), owner: null, () => Disturb(old));
    }

    /// <summary>
    /// A disk may lose something only while every copy is there, or will be: that is seldom so, and soon over.
    /// </summary>
    private void LoseData(Trouble trouble, Director director, int attempts)
    {
        if (DiskTroubles.MayLoseData(_cluster))
            _troubles.Make(trouble, director);
        else if (attempts > 0)
            _cluster.World.Schedule(TimeSpan.FromMilliseconds(20 * _random.NextDouble()), owner: null, () =>
                LoseData(trouble, director, attempts - 1)
            );
    }

    /// <summary>As often about a message's time as about an election's.</summary>
    private TimeSpan ShortOrLong() => TimeSpan.FromMilliseconds(Math.Exp(_random.NextDouble() * Math.Log(1000)));
}
