using GrainDb.Engine.Catalog;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Meta;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Grains.Topology;

/// <summary>
/// Finds replicas on this node that no row of the catalog names: a move that was cancelled, or whose leader died,
/// leaves them. The node does not know whether a leader is about to give them a vote, so it deletes nothing. It lists
/// them as left behind, and whoever decides about the range has them deleted (<see cref="MoveRow.Leaving"/>).
/// </summary>
internal sealed class StrayReplicas(NodeOptions node, NodeStorage storage, MetaCache meta, TimeProvider time)
{
    /// <summary>Until then a replica may be new, and its row on the way.</summary>
    private static readonly TimeSpan GracePeriod = TimeSpan.FromMinutes(10);

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private readonly Dictionary<Guid, long> _seen = [];
    private long? _looked;

    /// <summary>Called again and again, by one loop.</summary>
    public async Task ReportAsync(MetaSnapshot snapshot, CancellationToken cancellationToken)
    {
        if (_looked is { } last && time.GetElapsedTime(last) < Interval)
            return;
        _looked = time.GetTimestamp();
        if (snapshot.FindNode(node.Name) is null or { State: NodeState.Removed })
            return;
        var strays = Find(snapshot);
        foreach (var gone in _seen.Keys.Except(strays.Select(stray => stray.Replica.Id)).ToList())
            _seen.Remove(gone);
        foreach (var stray in strays)
            _seen.TryAdd(stray.Replica.Id, time.GetTimestamp());

        // A node that is draining gets no replicas, so what it has besides its own is left over.
        var timeout = snapshot.FindNode(node.Name) is { State: NodeState.Draining } ? TimeSpan.Zero : GracePeriod;
        var due = strays.Where(stray => time.GetElapsedTime(_seen[stray.Replica.Id]) >= timeout).ToList();
        if (due.Count == 0)
            return;
        await meta.TryChangeAsync(
            snapshot,
            snapshot.Catalog,
            due.Select(stray => snapshot.Leave(stray.Range, stray.Replica)),
            cancellationToken
        );
    }

    private List<(RangeDescriptor Range, ReplicaDescriptor Replica)> Find(MetaSnapshot snapshot) =>
        [
            .. storage
                .Replicas.Where(entry => entry.Value.IsOpened)
                .Select(entry =>
                    (
                        Range: snapshot.FindRange(new RangeId(entry.Key))!,
                        Replica: new ReplicaDescriptor(node.Name, entry.Value.Id)
                    )
                )
                .Where(stray =>
                    stray.Range is not null
                    && CatalogRange.IsFormed(stray.Range)
                    && !stray.Range.AllReplicas.Contains(stray.Replica)
                    && snapshot.FindMove(stray.Range.Id) is var move
                    && !(move?.Incoming ?? []).Contains(stray.Replica)
                    && !(move?.Leaving ?? []).Contains(stray.Replica)
                ),
        ];
}
