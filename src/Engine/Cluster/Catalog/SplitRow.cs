using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Catalog;

/// <summary>
/// A range that is being split, from before its leader logs the split until the new range is led. So every node knows
/// the new range before any log mentions it. Keyed by the old range.
/// </summary>
/// <param name="Range">The old range, which keeps the lower part.</param>
/// <param name="New">The new range. Clients do not see it before <see cref="IsDivided"/>.</param>
/// <param name="Epoch">
/// The epoch of the leader that works on it. A leader writes its own before it logs the split, and removes the row only
/// as long as that is there: it may have a successor that goes on.
/// </param>
internal sealed record SplitRow(RangeId Range, RangeDescriptor New, ulong Epoch)
{
    /// <summary>
    /// Whether both ranges have their rows. Replicas of the old range keep what belongs to the new one until this row
    /// is gone.
    /// </summary>
    public bool IsDivided { get; init; }

    /// <summary>
    /// The new range takes the part of the old one that begins at a key, with a replica beside each of its voters.
    /// It also gets a reader beside each reader that is up and in one of its regions. All readers keep its keys until
    /// it has its own.
    /// </summary>
    public static SplitRow Plan(
        CatalogSnapshot snapshot,
        RangeDescriptor range,
        byte[] key,
        ReplicaDescriptor[] voters,
        Epoch epoch,
        Func<string, bool> isLive,
        Func<Guid> newId
    )
    {
        // Its leader is the node of its home that leads least of this keyspace: the ranges of other keyspaces may be
        // idle.
        double Leads(string name, IEnumerable<RangeDescriptor> ranges) =>
            ranges.Count(other => other.Replicas[0].Node == name) / (snapshot.FindNode(name)?.Weight ?? 1);
        var home = snapshot.RegionOf(range.Replicas[0].Node);
        var replicas = voters
            .OrderBy(voter => snapshot.RegionOf(voter.Node) != home)
            .ThenBy(voter => Leads(voter.Node, snapshot.FindKeyspace(range.Keyspace)!.Ranges))
            .ThenBy(voter => Leads(voter.Node, snapshot.Ranges))
            .Select(voter => new ReplicaDescriptor(voter.Node, newId()));
        var part = new RangeDescriptor(
            new RangeId(snapshot.Catalog.NextRangeId),
            range.Keyspace,
            key,
            range.End,
            Generation: 1,
            [.. replicas]
        )
        {
            Growth = range.Growth is { } growth && growth.Covers(key) ? growth with { FirstStart = key } : null,
        };
        return new SplitRow(range.Id, WithReaders(snapshot, range, part, isLive, newId), epoch.Value);
    }

    private static RangeDescriptor WithReaders(
        CatalogSnapshot snapshot,
        RangeDescriptor range,
        RangeDescriptor part,
        Func<string, bool> isLive,
        Func<Guid> newId
    )
    {
        var old = range.Readers ?? [];
        EarlierCopy[] earlier =
        [
            .. range.EarlierCopies ?? [],
            .. old.Select(reader => new EarlierCopy(range.Id, reader)),
        ];
        if (earlier.Length == 0)
            return part;
        part = part with { EarlierCopies = earlier };
        string?[] regions = snapshot.RuleOf(part) is { } rule ? [rule.Home, .. rule.Readers] : [];
        ReplicaDescriptor[] readers =
        [
            .. old.Select(reader => reader.Node)
                .Where(name => isLive(name) && part.On(name) is null && regions.Contains(snapshot.RegionOf(name)))
                .Select(name => new ReplicaDescriptor(name, newId())),
        ];
        return part with { Readers = readers.Length == 0 ? null : readers };
    }

    /// <summary>The same for another leader, whose voters may be others.</summary>
    public SplitRow ClaimedBy(ReplicaDescriptor[] voters, Epoch epoch, Func<Guid> newId)
    {
        var kept = New.Replicas.Where(replica => Array.Exists(voters, voter => voter.Node == replica.Node));
        var added = voters
            .Where(voter => New.On(voter.Node) is null)
            .Select(voter => new ReplicaDescriptor(voter.Node, newId()));
        var readers = New.Readers?.Where(reader => !Array.Exists(voters, voter => voter.Node == reader.Node)).ToArray();
        return this with
        {
            New = New with { Replicas = [.. kept, .. added], Readers = readers is [] ? null : readers },
            Epoch = epoch.Value,
        };
    }

    /// <summary>
    /// What changes in the catalog once the split is in the log. If the old range is moving, so is the new one.
    /// </summary>
    public IEnumerable<MetaChange> Divide(CatalogSnapshot snapshot, RangeDescriptor range, DateTimeOffset now)
    {
        yield return MetaChange.Put(
            MetaRows.RangeKey(Range),
            range with
            {
                End = New.Start,
                Generation = range.Generation + 1,
            }
        );
        yield return MetaChange.Put(MetaRows.RangeKey(New.Id), New);
        yield return MetaChange.Put(MetaRows.SplitKey(Range), this with { IsDivided = true });
        if (snapshot.FindMove(Range) is { IsReached: false } move)
            yield return MetaChange.Put(
                MetaRows.MoveKey(New.Id),
                new MoveRow(New.Id, move.Operation, move.Target) { Source = [.. New.Nodes] }
            );
        if (snapshot.Balancer is { } balancer)
            yield return MetaChange.Put(
                MetaRows.BalancerKey,
                balancer with
                {
                    SplitKeyspaces =
                    [
                        .. (balancer.SplitKeyspaces ?? []).Union([range.Keyspace], StringComparer.Ordinal),
                    ],
                }
            );
        var shown = new OperationRow(OperationView.IdOfSplit(New.Id), OperationKind.Split, Node: null, now)
        {
            State = OperationState.Done,
            EndedAt = now,
            Moves = [],
        };
        yield return MetaChange.Put(MetaRows.OperationKey(shown.Id), shown);
        foreach (var old in OperationRow.ForgetOld(snapshot))
            yield return old;
    }
}
