using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Engine.Jobs.Moves;

/// <summary>
/// Moves eventual partitions, a few at a time: (1) the partition's rows name old and new replicas, and every level is
/// met in both; (2) the new nodes make their replicas and have them compared with all others, and so do the nodes that
/// stay if a region loses replicas; (3) when each of them is complete, the row names the new ones only; (4) the old
/// ones are compared once more and deleted, by their nodes. Each step follows from the rows and from what the nodes
/// report, so whoever does the next one does not matter. Why this loses nothing: docs/protocols/eventual.md.
/// </summary>
internal sealed class PartitionMoves(
    ICatalog catalog,
    INodes nodes,
    CopyRoom room,
    ControlOptions options,
    TimeProvider time
)
{
    /// <summary>
    /// Partitions that have old and new replicas at a time: each of them costs its clients the work of both.
    /// </summary>
    private const int MaxAtOnce = 8;

    public static bool IsDue(CatalogSnapshot snapshot) => FindMoving(snapshot).Count > 0;

    /// <summary>Does the next step of every partition that can take one.</summary>
    public async Task GoOnAsync(CancellationToken cancellationToken)
    {
        if (FindMoving(catalog.Current!) is not [_, ..] moving)
            return;
        var incoming = moving
            .SelectMany(partition => partition.Move.Incoming ?? [])
            .Select(replica => replica.Node)
            .Distinct(StringComparer.Ordinal);
        var reports = (await Task.WhenAll(incoming.Select(name => ReportAsync(name, cancellationToken))))
            .SelectMany(replicas => replicas)
            .ToDictionary(replica => replica.Replica);

        // The rows are read after the reports: a replica that reported itself complete stays complete.
        var snapshot = await catalog.RefreshAsync(cancellationToken);

        // No partition begins to move to a node without room. Others take their turn.
        var full = new HashSet<string>(StringComparer.Ordinal);
        List<MetaChange> changes;
        do
        {
            changes = [.. Next(snapshot, reports, name => nodes.IsUp(name) && !full.Contains(name), nodes.NewId)];
        } while (await FindFullAsync(snapshot, changes) is { } node && full.Add(node));
        if (changes.Count > 0)
            await catalog.TryWriteAsync(snapshot, changes, cancellationToken);
    }

    /// <summary>The next steps. Pure.</summary>
    /// <param name="snapshot">What is.</param>
    /// <param name="reports">What the replicas of the new sets say of themselves, by id.</param>
    /// <param name="isLive">Whether a node is up.</param>
    /// <param name="newId">Draws the id of a replica.</param>
    public static IEnumerable<MetaChange> Next(
        CatalogSnapshot snapshot,
        IReadOnlyDictionary<Guid, ReplicaReport> reports,
        Func<string, bool> isLive,
        Func<Guid> newId
    )
    {
        var moving = FindMoving(snapshot);
        var free =
            MaxAtOnce
            - moving.Count(partition => partition.Move.Incoming is not null && HasEnoughLeft(partition.Range));
        foreach (var (move, range) in moving)
        {
            var isWanted = (move.Incoming ?? range.Replicas)
                .Select(replica => replica.Node)
                .ToHashSet(StringComparer.Ordinal)
                .SetEquals(move.Target);
            if (move.IsReached)
            {
                // Nodes delete the replicas that left them, also after they were lost for a while. Those of removed
                // nodes are gone.
                var left = (move.Leaving ?? [])
                    .Where(replica =>
                        snapshot.FindNode(replica.Node) is not (null or { State: NodeState.Removed })
                        || isLive(replica.Node)
                    )
                    .ToArray();
                if (left.Length < (move.Leaving ?? []).Length)
                    yield return MetaChange.Put(MetaRows.MoveKey(range.Id), move with { Leaving = left });
            }
            else if (move.Incoming is null && isWanted)
            {
                yield return MetaChange.Put(
                    MetaRows.MoveKey(range.Id),
                    move with
                    {
                        IsReached = true,
                        Moved = move.Moved ?? 0,
                    }
                );
            }
            else if (
                move.Incoming is null
                && free > 0
                && HasEnoughLeft(range)
                && move.Target.All(name => range.On(name) is not null || CanJoin(move, name))
            )
            {
                free--;
                ReplicaDescriptor[] incoming =
                [
                    .. move.Target.Select(name => range.On(name) ?? new ReplicaDescriptor(name, newId())),
                ];
                yield return MetaChange.Put(MetaRows.MoveKey(range.Id), move with { Incoming = incoming });
                yield return MetaChange.Put(
                    MetaRows.RangeKey(range.Id),
                    range with
                    {
                        Generation = range.Generation + 1,
                    }
                );
            }
            else if (move.Incoming is { } unwanted && !isWanted)
            {
                // The replicas before have everything, so the move can begin anew. A newcomer that stayed would not
                // have been compared under the new configuration.
                yield return MetaChange.Put(
                    MetaRows.MoveKey(range.Id),
                    move with
                    {
                        Incoming = null,
                        Leaving = [.. (move.Leaving ?? []).Union(unwanted.Except(range.Replicas))],
                    }
                );
                yield return MetaChange.Put(
                    MetaRows.RangeKey(range.Id),
                    range with
                    {
                        Generation = range.Generation + 1,
                    }
                );
            }
            else if (
                move.Incoming is { } incoming
                && incoming.Except(range.Replicas).ToList() is var fresh
                && fresh.TrueForAll(IsComplete)
                && PartitionCopies.StayersToCompare(snapshot, range).All(stayer => IsCompared(stayer, range))
            )
            {
                var before = new PartitionConfiguration(range.Generation, range.Replicas, [], [])
                {
                    Coordinators = range.Coordinators,
                    Regions = PartitionCopies.RegionsOf(snapshot, range.Nodes.Concat(move.Target)),
                };
                yield return MetaChange.Put(
                    MetaRows.RangeKey(range.Id),
                    range with
                    {
                        Generation = range.Generation + 1,
                        Replicas = incoming,
                        Coordinators = IdempotencyCoordinator.After(before, incoming),
                    }
                );
                yield return MetaChange.Put(
                    MetaRows.MoveKey(range.Id),
                    move with
                    {
                        Incoming = null,
                        IsReached = true,
                        Moved = (move.Moved ?? 0) + fresh.Sum(replica => Math.Max(0, reports[replica.Id].Bytes)),
                        Leaving = [.. (move.Leaving ?? []).Union(range.Replicas.Except(incoming))],
                    }
                );
            }
        }

        bool HasEnoughLeft(RangeDescriptor range) => PartitionCopies.HasEnoughLeft(snapshot, range);

        // A replica that left the node is deleted first, and for that it is compared with those that count.
        bool CanJoin(MoveRow move, string name) => isLive(name) && !(move.Leaving ?? []).Any(left => left.Node == name);

        bool IsComplete(ReplicaDescriptor replica) =>
            reports.GetValueOrDefault(replica.Id) is { Eventual: { IsJoined: true, NeedsRepair: false } };

        // Each partner of that comparison has refused the old configuration from its beginning on. So the replica has
        // every write that was acknowledged under the old one, and later writes need their level in both sets.
        bool IsCompared(ReplicaDescriptor replica, RangeDescriptor range) =>
            reports.GetValueOrDefault(replica.Id)?.ComparedUnder == range.Generation;
    }

    /// <summary>Reserves room for the moves that would begin.</summary>
    /// <returns>The first node that has none, or does not answer; null if there is no such node.</returns>
    private async Task<string?> FindFullAsync(CatalogSnapshot snapshot, List<MetaChange> changes)
    {
        var beginning = changes
            .Where(change => change.Key.StartsWith(MetaRows.MovePrefix, StringComparison.Ordinal))
            .Select(change => MetaRows.Decode<MoveRow>(change.Row))
            .Where(move => move.Incoming is not null && snapshot.FindMove(move.Range)!.Incoming is null);
        foreach (var move in beginning)
        {
            foreach (var name in move.Target.Except(snapshot.FindRange(move.Range)!.Nodes, StringComparer.Ordinal))
            {
                try
                {
                    var request = new RoomRequest(move.Range, move.Bytes ?? 0, Waiting: move.Range);
                    if (await room.ReserveAsync(name, request).WaitAsync(options.ReportTimeout, time) is not null)
                        return name;
                }
                catch (Exception)
                {
                    return name;
                }
            }
        }

        return null;
    }

    private static List<(MoveRow Move, RangeDescriptor Range)> FindMoving(CatalogSnapshot snapshot) =>
        [
            .. snapshot
                .Moves.Select(move => (Move: move, Range: snapshot.FindRange(move.Range)!))
                .Where(partition =>
                    snapshot.FindActive(partition.Range.Keyspace) is { Keyspace.Family: KeyspaceFamily.Eventual }
                )
                .OrderBy(partition => partition.Range.Id.Value),
        ];

    /// <summary>If a node does not answer, its replicas count as incomplete.</summary>
    private async Task<ReplicaReport[]> ReportAsync(string name, CancellationToken cancellationToken) =>
        nodes.IsUp(name)
        && await nodes.ReportAsync(name).OrDefaultAsync(options.ReportTimeout, time, cancellationToken) is { } report
            ? report.Replicas
            : [];
}
