using GrainDb.Engine.Ring;
using GrainDb.Engine.Topology;

namespace GrainDb.Simulation.Cluster;

/// <summary>
/// Lets nodes join, drains them and changes their weights, as often as the profile says, also before the ranges of the
/// last change have arrived. The placement is that of production. Each range's <see cref="Director"/> makes the steps,
/// and something breaks in the middle of every third one.
/// </summary>
internal sealed class Rebalancer
{
    private static readonly double[] Weights = [0.5, 1, 2];

    private static readonly Trouble[] Disturbances =
    [
        Trouble.Kill,
        Trouble.Kill,
        Trouble.PowerLoss,
        Trouble.CutOffLeader,
        Trouble.Pause,
        Trouble.DiskFull,
        Trouble.Checkpoint,
    ];

    private readonly SimulatedCluster _cluster;
    private readonly Troublemaker _troubles;
    private readonly Random _random;
    private readonly List<RingNode> _active;

    public Rebalancer(SimulatedCluster cluster, Troublemaker troubles)
    {
        (_cluster, _troubles) = (cluster, troubles);
        _random = cluster.World.NewRandom("moves");
        _active = [.. cluster.Nodes.Take(cluster.Profile.Voters).Select(node => new RingNode(node.Name, 1))];
        if (cluster.Profile.MoveInterval > TimeSpan.Zero)
            Next();
    }

    /// <summary>Changes of voters and hand-overs that were begun to move a range.</summary>
    public int Steps { get; private set; }

    /// <summary>A range begins a step of its move.</summary>
    public void OnStep(Director director)
    {
        Steps++;
        if (_random.Next(3) != 0)
            return;
        _cluster.World.Schedule(
            TimeSpan.FromMilliseconds(Math.Exp(_random.NextDouble() * Math.Log(200))),
            owner: null,
            () =>
            {
                if (_cluster.AreThingsBreaking)
                    _troubles.Make(Disturbances[_random.Next(Disturbances.Length)], director);
            }
        );
    }

    private void Next() =>
        _cluster.World.Schedule(_cluster.Profile.MoveInterval * (2 * _random.NextDouble()), owner: null, () =>
        {
            if (!_cluster.AreThingsBreaking)
                return;
            var name = _cluster.Nodes.ElementAt(_random.Next(_cluster.Nodes.Count)).Name;
            var isDrained =
                _active.RemoveAll(node => node.Name == name) > 0 && _active.Count >= _cluster.Profile.Voters;
            if (!isDrained)
                _active.Add(new RingNode(name, Weights[_random.Next(Weights.Length)]));
            _cluster.World.Trace.Write(
                _cluster.World,
                null,
                isDrained ? $"{name} is drained" : $"{name} takes ranges with weight {_active[^1].Weight}"
            );
            Place();
            Next();
        });

    private void Place()
    {
        var ranges = _cluster.Ranges.Select(range => new RingRange(
            range.Descriptor.Id,
            HashRing.Token(range.Descriptor.Start),
            range.Director.Target ?? []
        ));
        foreach (
            var (range, target) in _cluster.Ranges.Zip(
                TargetPlacement.Spread(new HashRing(1, _active, 16), [.. ranges], _cluster.Profile.Voters)
            )
        )
            range.Director.Target = target;
    }
}
