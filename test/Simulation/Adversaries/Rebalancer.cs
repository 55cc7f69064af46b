using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Ring;
using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Adversaries;

/// <summary>
/// Drains nodes, lets them take ranges again and changes their weights, also before the ranges of the last change have
/// arrived. The balancer moves the ranges, and something breaks after every third of its steps.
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

    public Rebalancer(SimulatedCluster cluster, Troublemaker troubles)
    {
        (_cluster, _troubles) = (cluster, troubles);
        _random = cluster.World.NewRandom("moves");
        cluster.OnCatalogWrite = _ => Disturb();
        if (cluster.Profile.MoveInterval > TimeSpan.Zero)
            Next();
    }

    /// <summary>Whether a node that is drained still has a voter.</summary>
    public static bool IsDraining(CatalogSnapshot view) =>
        view.Ranges.SelectMany(range => range.Nodes).Any(name => view.FindNode(name)!.State != NodeState.Active);

    private void Disturb()
    {
        var moving = _cluster.Data.Ranges.FindAll(range => _cluster.Catalog.FindMove(range.Id) is not null);
        if (moving is [] || _random.Next(3) != 0)
            return;
        _cluster.World.Schedule(
            TimeSpan.FromMilliseconds(Math.Exp(_random.NextDouble() * Math.Log(500))),
            owner: null,
            () =>
                _troubles.Make(
                    Disturbances[_random.Next(Disturbances.Length)],
                    moving[_random.Next(moving.Count)].Director
                )
        );
    }

    private void Next() =>
        _cluster.World.Schedule(_cluster.Profile.MoveInterval * (2 * _random.NextDouble()), owner: null, () =>
        {
            if (!_cluster.AreThingsBreaking)
                return;
            _cluster.Begin(_cluster[_cluster.Any(_cluster.Names)], node =>
                node.Catalog.UpdateAsync(ChangeNode, CancellationToken.None)
            );
            Next();
        });

    private IEnumerable<MetaChange> ChangeNode(CatalogSnapshot view)
    {
        var row = view.Nodes[_random.Next(view.Nodes.Count)];
        var isDrained =
            row.State == NodeState.Active
            && view.Nodes.Count(each => each.State == NodeState.Active) > _cluster.Profile.Voters;
        yield return MetaChange.Put(
            MetaRows.NodeKey(row.Name),
            isDrained
                ? row with
                {
                    State = NodeState.Draining,
                }
                : row with
                {
                    State = NodeState.Active,
                    Weight = Weights[_random.Next(Weights.Length)],
                }
        );
    }
}
