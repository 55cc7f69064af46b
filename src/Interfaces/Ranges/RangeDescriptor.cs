using System.Text.Json.Serialization;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Interfaces.Ranges;

/// <summary>
/// The catalog's row for one range. The interval is over routing keys
/// (<see cref="Keyspaces.KeyspacePartitioning"/>).
/// </summary>
/// <param name="Id">The range.</param>
/// <param name="Keyspace">The keyspace that it belongs to.</param>
/// <param name="Start">Inclusive; empty for the first range.</param>
/// <param name="End">Exclusive; null for the last range.</param>
/// <param name="Generation">
/// Grows when requests routed by the old descriptor would be wrong. A new order of preference does not change it.
/// </param>
/// <param name="Replicas">
/// In order of preference. The first is the primary, which leads unless <see cref="Candidates"/> says otherwise.
/// </param>
[GenerateSerializer, Immutable, Alias("graindb.range-descriptor")]
public sealed record RangeDescriptor(
    [property: Id(0)] RangeId Id,
    [property: Id(1)] string Keyspace,
    [property: Id(2)] byte[] Start,
    [property: Id(3)] byte[]? End,
    [property: Id(5)] long Generation,
    [property: Id(6)] ReplicaDescriptor[] Replicas
)
{
    /// <summary>
    /// Of an eventual partition that has moved: the nodes that coordinate its repeatable writes. A key keeps its place
    /// in this list, so only the keys of a node that left have another coordinator. Null: all nodes, by name.
    /// </summary>
    [Id(7)]
    public string[]? Coordinators { get; init; }

    /// <summary>
    /// Of a strong range: replicas in other regions that follow the log and never vote. They are not among
    /// <see cref="Replicas"/>. Null for none.
    /// </summary>
    [Id(8)]
    public ReplicaDescriptor[]? Readers { get; init; }

    /// <summary>
    /// Of a strong range that was split off or failed over: replicas of other ranges that keep its keys until it has
    /// complete copies in their place. Null for none.
    /// </summary>
    [Id(9), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public EarlierCopy[]? EarlierCopies { get; init; }

    /// <summary>When a split made <see cref="Start"/> a bound; zero if none did, or that is not known.</summary>
    [Id(10), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public Timestamp SplitAt { get; init; }

    /// <summary>Of a strong range that has taken the intervals of empty ranges; otherwise null.</summary>
    [Id(11), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public RangeGrowth? Growth { get; init; }

    /// <summary>The node that an operator has made the primary; null if none has. See <see cref="IsPinned"/>.</summary>
    [Id(12), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? PinnedOn { get; init; }

    /// <summary>
    /// The node that should lead the range together with those that it commits with; null for none. It is not stored:
    /// each view of the catalog derives it from the row of these groups.
    /// </summary>
    [Id(13), JsonIgnore]
    public string? ColocatedOn { get; init; }

    /// <summary>Whether an operator has chosen the primary, so that no group takes the leader elsewhere.</summary>
    [JsonIgnore]
    public bool IsPinned => PinnedOn is not null && PinnedOn == Replicas[0].Node;

    /// <summary>The voters in the order in which they should lead. Campaigns, searches and handovers use it.</summary>
    [JsonIgnore]
    public ReplicaDescriptor[] LeaderOrder =>
        ColocatedOn is null ? Replicas : [.. Replicas.OrderBy(replica => replica.Node != ColocatedOn)];

    /// <summary>The nodes of <see cref="LeaderOrder"/>.</summary>
    [JsonIgnore]
    public IEnumerable<string> Candidates => LeaderOrder.Select(replica => replica.Node);

    /// <summary>The routing key that places it on the ring. It never changes, so a range that grows stays.</summary>
    [JsonIgnore]
    public byte[] RingKey => Growth?.FirstStart ?? Start;

    /// <summary>The replicas' nodes in preference order.</summary>
    public IEnumerable<string> Nodes => Replicas.Select(replica => replica.Node);

    /// <summary>The replica on a node; null when it has none.</summary>
    public ReplicaDescriptor? On(string node) => Array.Find(Replicas, replica => replica.Node == node);

    /// <summary>The replicas that vote, then the readers.</summary>
    public IEnumerable<ReplicaDescriptor> AllReplicas => Readers is null ? Replicas : Replicas.Concat(Readers);

    /// <summary>The reader on a node; null when it has none.</summary>
    public ReplicaDescriptor? ReaderOn(string node) =>
        Readers is null ? null : Array.Find(Readers, reader => reader.Node == node);

    /// <summary>Whether the routing key lies in the interval.</summary>
    public bool Contains(ReadOnlySpan<byte> routingKey) =>
        routingKey.SequenceCompareTo(Start) >= 0 && (End is null || routingKey.SequenceCompareTo(End) < 0);

    /// <summary>What of an interval lies here; it may be empty. A null end is none.</summary>
    public (byte[] Start, byte[]? End) Cut(byte[] start, byte[]? end) =>
        (
            start.AsSpan().SequenceCompareTo(Start) < 0 ? Start : start,
            End is not null && (end is null || end.AsSpan().SequenceCompareTo(End) > 0) ? End : end
        );
}
