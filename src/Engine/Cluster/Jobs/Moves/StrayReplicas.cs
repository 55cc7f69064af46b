using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Ring;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Jobs.Moves;

/// <summary>
/// Finds replicas on this node that no row of the catalog names: a move that was cancelled, or whose leader died,
/// leaves them. The node does not know whether a leader is about to give them a vote, so it deletes nothing. It lists
/// them as left behind, and whoever decides about the range has them deleted (<see cref="MoveRow.Leaving"/>).
/// </summary>
internal sealed class StrayReplicas(
    INodes nodes,
    IReplicaStore store,
    ICatalog catalog,
    TimeProvider time,
    ILogger<Balancer> logger
) : IJob
{
    /// <summary>Until then a replica may be new, and its row on the way.</summary>
    private static readonly TimeSpan GracePeriod = TimeSpan.FromMinutes(10);

    private readonly Dictionary<Guid, long> _seen = [];

    public RunsOn RunsOn => RunsOn.EachNode;

    public TimeSpan Interval => TimeSpan.FromSeconds(5);

    public IEnumerable<JobStep> Next(CatalogSnapshot snapshot)
    {
        if (snapshot.FindNode(nodes.Self) is null or { State: NodeState.Removed })
            yield break;
        var strays = Find(snapshot);
        foreach (var gone in _seen.Keys.Except(strays.Select(stray => stray.Replica.Id)).ToList())
            _seen.Remove(gone);
        foreach (var stray in strays)
            _seen.TryAdd(stray.Replica.Id, time.GetTimestamp());

        // A node that is draining gets no replicas, so what it has besides its own is left over.
        var timeout = snapshot.FindNode(nodes.Self) is { State: NodeState.Draining } ? TimeSpan.Zero : GracePeriod;
        var due = strays.Where(stray => time.GetElapsedTime(_seen[stray.Replica.Id]) >= timeout).ToList();
        if (due.Count == 0)
            yield break;
        var rows = due.ConvertAll(stray => snapshot.Leave(stray.Range, stray.Replica));
        yield return new(
            "strays",
            stopping => catalog.TryWriteAsync(snapshot, rows, stopping),
            why => BalancerLog.RoundFailed(logger, why)
        );
    }

    private List<(RangeDescriptor Range, ReplicaDescriptor Replica)> Find(CatalogSnapshot snapshot) =>
        [
            .. store
                .Ranges.Select(range => (Range: range, Replica: store.Find(range).GetValueOrDefault()))
                .Where(entry => entry.Replica.IsOpened)
                .Select(entry =>
                    (
                        Range: snapshot.FindRange(entry.Range)!,
                        Replica: new ReplicaDescriptor(nodes.Self, entry.Replica.Id)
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
