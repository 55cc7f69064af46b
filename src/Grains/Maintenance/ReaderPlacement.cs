using GrainDb.Engine.Replication;
using GrainDb.Engine.Ring;
using GrainDb.Grains.Meta;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Grains.Maintenance;

/// <summary>The next change of a range's readers.</summary>
/// <param name="Add">Nodes that get a new reader.</param>
/// <param name="Remove">Readers that go.</param>
internal sealed record ReaderStep(string[] Add, ReplicaDescriptor[] Remove)
{
    public bool IsEmpty => Add.Length == 0 && Remove.Length == 0;
}

/// <summary>
/// Decides which nodes hold the readers of a range. Pure. Each region that the rule names, and that has no voter, gets
/// one reader on a node of its ring. A reader stays where it is while its node takes ranges. A reader that must leave
/// its node stays until its successor follows the log, unless it is of no use any more.
/// </summary>
/// <param name="snapshot">What is.</param>
/// <param name="range">The range's row.</param>
/// <param name="isLive">Whether a node is up.</param>
/// <param name="stateOf">What the leader knows of a reader.</param>
internal sealed class ReaderPlacement(
    MetaSnapshot snapshot,
    RangeDescriptor range,
    Func<string, bool> isLive,
    Func<Guid, ReaderState> stateOf
)
{
    private readonly ReplicaDescriptor[] _readers = range.Readers ?? [];

    public ReaderStep Next()
    {
        if (snapshot.RuleOf(range) is not { } rule)
            return new([], []);
        var voting = range.Nodes.Select(snapshot.RegionOf).ToList();
        var target = snapshot.FindMove(range.Id) is { IsReached: false } move ? move.Target : [];
        var (add, keep) = (new List<string>(), new List<ReplicaDescriptor>());
        foreach (var region in rule.Readers.Where(region => !voting.Contains(region)))
            Place(region, add, keep);

        // Voters are on their way to these. A reader becomes a voter without a copy, and serves reads until then.
        var awaited = target
            .Select(snapshot.RegionOf)
            .Append(rule.Home)
            .Except(voting, StringComparer.Ordinal)
            .ToList();
        keep.AddRange(
            _readers.Where(reader =>
                IsWellPlaced(reader)
                && (
                    target.Contains(reader.Node, StringComparer.Ordinal)
                    || awaited.Contains(snapshot.RegionOf(reader.Node))
                )
            )
        );
        return new([.. add], [.. _readers.Except(keep)]);
    }

    /// <summary>
    /// The rows after a step. The readers that go are listed as leaving, so that they are deleted like the replicas
    /// that a move has left.
    /// </summary>
    /// <param name="snapshot">What is.</param>
    /// <param name="range">The range's row.</param>
    /// <param name="added">New readers, which exist.</param>
    /// <param name="removed">Readers that go.</param>
    public static IEnumerable<MetaChange> Record(
        MetaSnapshot snapshot,
        RangeDescriptor range,
        ReplicaDescriptor[] added,
        ReplicaDescriptor[] removed
    )
    {
        ReplicaDescriptor[] readers = [.. (range.Readers ?? []).Except(removed).Union(added)];
        yield return MetaChange.Put(
            MetaRows.RangeKey(range.Id),
            range with
            {
                Readers = readers.Length == 0 ? null : readers,
            }
        );
        if (removed.Length == 0)
            yield break;
        var move = snapshot.FindMove(range.Id)
            ?? new MoveRow(range.Id, Operation: "", [.. range.Nodes]) { IsReached = true };
        yield return MetaChange.Put(
            MetaRows.MoveKey(range.Id),
            move with
            {
                Leaving = [.. (move.Leaving ?? []).Union(removed)],
            }
        );
    }

    private void Place(string region, List<string> add, List<ReplicaDescriptor> keep)
    {
        var there = Array.FindAll(_readers, reader =>
            snapshot.RegionOf(reader.Node) == region && stateOf(reader.Id) != ReaderState.Lost
        );
        var serving = there.Where(reader => isLive(reader.Node) && !snapshot.IsGone(reader.Node));
        if (Array.FindLast(there, IsWellPlaced) is { } placed)
        {
            keep.Add(placed);
            if (stateOf(placed.Id) != ReaderState.Following)
                keep.AddRange(serving);
            return;
        }

        var candidates = CandidatesIn(region);
        if (candidates.Find(name => isLive(name)) is { } next)
        {
            add.Add(next);
            keep.AddRange(serving);
            return;
        }

        // No node can take over now. If the whole region is cut off, its readers serve there, and catch up when it is
        // back.
        keep.AddRange(
            there.Where(reader => candidates.Count > 0 || snapshot.FindNode(reader.Node) is { State: NodeState.Active })
        );
    }

    private List<string> CandidatesIn(string region)
    {
        if (
            snapshot.Rings.GetValueOrDefault(region) is not { } ring
            || snapshot.FindKeyspace(range.Keyspace) is not { Keyspace: var keyspace }
        )
            return [];
        return
        [
            .. ring.GetNodes(RingRange.TokenOf(keyspace.Name, keyspace.Partitioning, range.Start), ring.Nodes.Count)
                .Where(TakesReaders),
        ];
    }

    private bool IsWellPlaced(ReplicaDescriptor reader) =>
        TakesReaders(reader.Node) && stateOf(reader.Id) != ReaderState.Lost;

    private bool TakesReaders(string node) =>
        snapshot.FindNode(node) is { State: NodeState.Active, IsWitness: false } && !snapshot.Lost.Contains(node);
}
