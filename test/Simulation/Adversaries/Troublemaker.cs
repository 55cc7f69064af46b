using GrainDb.Engine.Catalog;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Adversaries;

/// <summary>Breaks things, one after the other, as the profile says.</summary>
internal sealed class Troublemaker
{
    private readonly SimulatedCluster _cluster;
    private readonly World _world;
    private readonly Random _random;
    private readonly DiskTroubles _disks;

    public Troublemaker(SimulatedCluster cluster)
    {
        _cluster = cluster;
        (_world, _disks) = (cluster.World, new(cluster));
        _random = _world.NewRandom("troubles");
        if (cluster.Profile.Troubles.Count > 0)
            Next();
        if (!cluster.Profile.HasRegions)
            return;
        NextOfRegions();

        // The first move begins early, because troubles let most changes of the catalog fail.
        _world.Schedule(Some(200), owner: null, () => MoveHome(_random.Next(1, RegionLayout.Regions)));
        _world.Schedule(Some(6000), owner: null, () => MoveHome(_random.Next(RegionLayout.Regions)));
    }

    private Director AnyDirector() =>
        _cluster.Data.Ranges is [var only]
            ? only.Director
            : _cluster.Data.Ranges[_random.Next(_cluster.Data.Ranges.Count)].Director;

    private Machine AnyNode()
    {
        // The leader's node is the interesting one.
        if (_cluster.Data.Ranges.Count > 0 && AnyDirector().Placed is { } placed && _random.Next(3) == 0)
            return placed;
        return _cluster.Machines[_random.Next(_cluster.Machines.Length)];
    }

    private TimeSpan Some(int milliseconds) =>
        TimeSpan.FromMilliseconds(1 + (milliseconds * _random.NextDouble() * _random.NextDouble()));

    private void Next() =>
        _world.Schedule(_cluster.Profile.TroubleInterval * (2 * _random.NextDouble()), owner: null, () =>
        {
            if (!_cluster.AreThingsBreaking)
                return;
            var trouble = Draw();
            _world.Trace.Write(_world, null, $"trouble: {trouble}");
            Make(trouble, only: null);
            Next();
        });

    /// <summary>
    /// Cuts one region off from one other or from both. In every other cut a node of that region restarts.
    /// </summary>
    private void NextOfRegions() => _world.Schedule(TimeSpan.FromMilliseconds(_random.Next(4000)), owner: null, () =>
        {
            if (!_cluster.AreThingsBreaking)
                return;
            var (region, spared) = (_random.Next(RegionLayout.Regions), _random.Next(RegionLayout.Regions * 2));
            var inside = _cluster.Machines.Where(node => node.Region == RegionLayout.NameOf(region)).ToList();
            var outside = _cluster
                .Machines.Except(inside)
                .Where(node => node.Region != RegionLayout.NameOf(spared))
                .ToList();
            _world.Trace.Write(
                _world,
                null,
                $"trouble: region {region} is cut off from {string.Join(", ", outside.Select(node => node.Name))}"
            );
            CutFor(
                Some(5000),
                [
                    .. inside.SelectMany(near =>
                        outside.SelectMany(far => new[] { (near.Name, far.Name), (far.Name, near.Name) })
                    ),
                ]
            );
            if (_random.Next(2) == 0)
                _world.Schedule(Some(500), owner: null, () => PowerOffIfUp(inside[_random.Next(inside.Count)]));

            NextOfRegions();
        });

    /// <summary>Readers in the new home become voters, and voters in the old one become readers.</summary>
    private void MoveHome(int region) =>
        _cluster.Begin(AnyNode().Program, node =>
            node.Catalog.UpdateAsync(
                view =>
                    [
                        MetaChange.Put(
                            view.FindKeyspace(DataKeyspace.Name)!.Keyspace with
                            {
                                Regions = RegionLayout.RulesOf(_cluster.Profile, region),
                            },
                            KeyspaceState.Active
                        ),
                    ],
                CancellationToken.None
            )
        );

    private Trouble Draw()
    {
        var at = _random.NextDouble() * _cluster.Profile.Troubles.Values.Sum();
        foreach (var (trouble, weight) in _cluster.Profile.Troubles)
        {
            if ((at -= weight) <= 0)
                return trouble;
        }

        return _cluster.Profile.Troubles.Keys.Last();
    }

    /// <summary>Breaks something.</summary>
    /// <param name="trouble">What.</param>
    /// <param name="only">The range that it is about, or whose leader's node; null for any.</param>
    public void Make(Trouble trouble, Director? only)
    {
        if (!_cluster.AreThingsBreaking)
            return;
        var node = only?.Placed is { } placed && _random.Next(2) == 0 ? placed : AnyNode();
        switch (trouble)
        {
            case Trouble.Partition:
                Partition();
                break;
            case Trouble.OneWayCut:
                var other = AnyNode();
                if (other != node)
                    CutFor(Some(3000), [(node.Name, other.Name)]);
                break;
            case Trouble.Isolate:
                CutFor(
                    Some(3000),
                    [
                        .. _cluster
                            .Machines.Where(peer => peer != node)
                            .SelectMany(peer => new[] { (node.Name, peer.Name), (peer.Name, node.Name) }),
                    ]
                );
                break;
            case Trouble.Kill when node.IsUp:
                node.KillAndRestart();
                break;

            case Trouble.TotalPowerLoss when _random.Next(4) == 0:
                foreach (var each in _cluster.Machines.Where(each => each.IsUp))
                    each.LosePowerAndRestart();
                break;
            case Trouble.Pause when node.IsUp:
                node.Trace("stands still");
                node.Process.Pause(Some(3000));
                break;
            case Trouble.SecondLeader:
                (only ?? AnyDirector()).Place();
                break;
            case Trouble.Transfer:
                (only ?? AnyDirector()).Transfer();
                break;
            case Trouble.ClockJump:
                node.Clocks.WallOffset = Profile.MaxClockOffset * (_random.NextDouble() - 0.5);
                break;
            case Trouble.ChangeVoters:
                (only ?? AnyDirector()).Replace();
                break;
            case Trouble.CutOffLeader:
                CutOffLeader(only ?? AnyDirector());
                break;
            case Trouble.CutOffChange:
                var director = only ?? AnyDirector();
                if (director.Replace() is { } changing)
                    _world.Schedule(Some(100), owner: null, () => CutOff(director, changing, restart: false));
                break;
            default:
                _disks.Make(trouble, node);
                break;
        }
    }

    /// <summary>One leader after the other is cut off, some before they have got anywhere.</summary>
    private void CutOffLeader(Director director, int more = 4)
    {
        if (!_cluster.AreThingsBreaking || director.Placed is not { IsUp: true } leader)
            return;
        List<string> side = [leader.Name];
        if (_random.Next(4) == 0)
            side.Add(AnyNode().Name);
        CutOff(director, side, restart: _random.Next(3) == 0);
        if (more > 0 && _random.Next(3) != 0)
            _world.Schedule(ShortOrLong(), owner: null, () => CutOffLeader(director, more - 1));
    }

    /// <summary>As often about a message's time as about a lease's.</summary>
    private TimeSpan ShortOrLong() => TimeSpan.FromMilliseconds(Math.Exp(_random.NextDouble() * Math.Log(1000)));

    /// <summary>
    /// Some nodes hear nothing of the others, or are not heard by them; one of the others is asked to lead.
    /// </summary>
    private void CutOff(Director director, List<string> side, bool restart)
    {
        var others = _cluster.Machines.Where(node => !side.Contains(node.Name)).ToList();
        if (others.Count == 0)
            return;
        var kind = _random.Next(4);
        CutFor(
            ShortOrLong() * 2,
            [.. side.SelectMany(node => others.SelectMany(other => Directions(kind, node, other.Name)))]
        );
        var delay = _random.Next(2) == 0 ? TimeSpan.Zero : Some(200);
        foreach (var other in others.Where(other => restart && other.IsUp && _random.Next(2) == 0))
            other.Start();

        _world.Schedule(delay, owner: null, () => director.Place(others[_random.Next(others.Count)].Name));
        if (_random.Next(3) == 0)
            _world.Schedule(delay + Some(300), owner: null, () => PowerOffIfUp(_cluster.MachineOf(side[0])));
    }

    private void PowerOffIfUp(Machine node)
    {
        if (node.IsUp && _cluster.AreThingsBreaking)
            node.LosePowerAndRestart();
    }

    private static IEnumerable<(string From, string To)> Directions(int kind, string node, string other) =>
        kind switch
        {
            0 => [(node, other)],
            1 => [(other, node)],
            _ => [(node, other), (other, node)],
        };

    private void Partition()
    {
        var sides = _cluster.Machines.ToLookup(_ => _random.Next(2) == 0, node => node.Name);
        CutFor(
            Some(3000),
            [
                .. sides[true]
                    .SelectMany(left => sides[false].SelectMany(right => new[] { (left, right), (right, left) })),
            ]
        );
    }

    private void CutFor(TimeSpan duration, List<(string From, string To)> links)
    {
        foreach (var (from, to) in links)
            _cluster.Network.Cut(from, to);
        _world.Schedule(duration, owner: null, () => links.ForEach(link => _cluster.Network.Mend(link.From, link.To)));
    }
}
