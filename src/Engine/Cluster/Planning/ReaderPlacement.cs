using GrainDb.Engine.Catalog;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Ring;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Engine.Planning;

/// <summary>The next change of a range's readers.</summary>
/// <param name="Add">Nodes that get a new reader.</param>
/// <param name="Remove">Readers that go.</param>
internal sealed record ReaderStep(string[] Add, ReplicaDescriptor[] Remove)
{
    /// <summary>Earlier copies that the range needs no more.</summary>
    public EarlierCopy[] Release { get; init; } = [];

    public bool IsEmpty => Add.Length == 0 && Remove.Length == 0 && Release.Length == 0;
}

/// <summary>
/// Decides which nodes hold the readers of a range. Pure. Each region that the rule names, and that has no voter, gets
/// one reader on a node of its ring. A reader stays where it is while its node takes ranges. No copy is given up before
/// its successor follows the log: neither a reader that must leave its node or its region, nor an earlier copy.
/// </summary>
/// <param name="snapshot">What is.</param>
/// <param name="range">The range's row.</param>
/// <param name="isLive">Whether a node is up.</param>
/// <param name="stateOf">What the leader knows of a reader.</param>
internal sealed class ReaderPlacement(
    CatalogSnapshot snapshot,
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

        var areReplaced = AreOtherRegionsReplaced(rule);
        keep.AddRange(_readers.Where(reader => HasData(reader) && (IsNeeded(reader) || IsAwaitingSuccessor(reader))));
        return new([.. add], [.. _readers.Except(keep)])
        {
            Release = [.. (range.EarlierCopies ?? []).Where(MayRelease)],
        };

        bool IsNeeded(ReplicaDescriptor reader) => snapshot.FindDependents(reader.Id).Any();

        bool IsAwaitingSuccessor(ReplicaDescriptor reader) =>
            !areReplaced && !IsNamed(reader) && !voting.Contains(snapshot.RegionOf(reader.Node));

        bool IsNamed(ReplicaDescriptor replica) =>
            rule.Readers.Contains(snapshot.RegionOf(replica.Node), StringComparer.Ordinal);

        bool MayRelease(EarlierCopy copy)
        {
            if (snapshot.FindNode(copy.Replica.Node) is not { State: not NodeState.Removed } row)
                return true;

            // The successor of a failover begins with one voter.
            if (target.Length > 0 && snapshot.FindSuccession(copy.Range) is not null)
                return false;
            return HasCopyIn(row.Region) || (areReplaced && !IsNamed(copy.Replica));
        }
    }

    /// <summary>Whether a region has a voter, or a reader that follows the log.</summary>
    public bool HasCopyIn(string region) =>
        range
            .Replicas.Concat(_readers.Where(reader => stateOf(reader.Id) == ReaderState.Following))
            .Any(replica => snapshot.RegionOf(replica.Node) == region);

    /// <summary>
    /// The readers after a change of the voters. The last voter that leaves a region becomes its reader, if the rule
    /// names any: it has everything already. Where the region is not named, it goes when the named ones have theirs.
    /// </summary>
    public static ReplicaDescriptor[] AfterVoters(
        CatalogSnapshot snapshot,
        RangeDescriptor range,
        ReplicaDescriptor[] voters
    )
    {
        var staying = (range.Readers ?? []).Where(reader => !Array.Exists(voters, voter => voter.Node == reader.Node));
        if (range.Id == RangeId.Meta || snapshot.RuleOf(range) is not { Readers.Count: > 0 })
            return [.. staying];
        var voting = voters.Select(voter => snapshot.RegionOf(voter.Node)).ToList();
        var demoted = range
            .Replicas.Where(voter => !snapshot.IsGone(voter.Node) && !voting.Contains(snapshot.RegionOf(voter.Node)))
            .DistinctBy(voter => snapshot.RegionOf(voter.Node), StringComparer.Ordinal);
        return [.. staying, .. demoted];
    }

    /// <summary>
    /// The rows after a step. The readers that go are listed as leaving, so that they are deleted like the replicas
    /// that a move has left.
    /// </summary>
    /// <param name="snapshot">What is.</param>
    /// <param name="range">The range's row.</param>
    /// <param name="added">New readers, which exist.</param>
    /// <param name="step">What goes.</param>
    public static IEnumerable<MetaChange> Record(
        CatalogSnapshot snapshot,
        RangeDescriptor range,
        ReplicaDescriptor[] added,
        ReaderStep step
    )
    {
        var removed = step.Remove;
        EarlierCopy[] earlier = [.. (range.EarlierCopies ?? []).Except(step.Release)];
        ReplicaDescriptor[] readers = [.. (range.Readers ?? []).Except(removed).Union(added)];
        yield return MetaChange.Put(
            MetaRows.RangeKey(range.Id),
            range with
            {
                Readers = readers.Length == 0 ? null : readers,
                EarlierCopies = earlier.Length == 0 ? null : earlier,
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

    /// <summary>
    /// Whether copies outside the regions of the rule may go. A region whose nodes are lost is not waited for, unless
    /// no other one has a copy.
    /// </summary>
    private bool AreOtherRegionsReplaced(HomeRule rule)
    {
        var lacking = rule.Readers.Where(region => !HasCopyIn(region)).ToList();
        return lacking.Count == 0
            || (lacking.Count < rule.Readers.Count && lacking.TrueForAll(region => CandidatesIn(region).Count == 0));
    }

    private bool HasData(ReplicaDescriptor reader) =>
        stateOf(reader.Id) != ReaderState.Lost && !snapshot.IsGone(reader.Node);

    private void Place(string region, List<string> add, List<ReplicaDescriptor> keep)
    {
        var there = Array.FindAll(_readers, reader =>
            snapshot.RegionOf(reader.Node) == region && stateOf(reader.Id) != ReaderState.Lost
        );
        var serving = there.Where(HasData);
        if (Array.FindLast(there, IsWellPlaced) is { } placed)
        {
            keep.Add(placed);
            if (stateOf(placed.Id) != ReaderState.Following)
                keep.AddRange(serving);
            return;
        }

        // An earlier copy can fill a reader on its own node.
        var candidates = CandidatesIn(region);
        var beside = (range.EarlierCopies ?? []).Select(copy => copy.Replica.Node).Where(candidates.Contains);
        if (beside.Concat(candidates).FirstOrDefault(isLive) is { } next)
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
            .. ring.GetNodes(RingRange.TokenOf(keyspace.Name, keyspace.Partitioning, range.RingKey), ring.Nodes.Count)
                .Where(TakesReaders),
        ];
    }

    private bool IsWellPlaced(ReplicaDescriptor reader) =>
        TakesReaders(reader.Node) && stateOf(reader.Id) != ReaderState.Lost;

    private bool TakesReaders(string node) =>
        snapshot.FindNode(node) is { State: NodeState.Active, IsWitness: false } && !snapshot.Lost.Contains(node);
}
