namespace GrainDb.Interfaces.Replicas;

/// <summary>
/// One replica of a range: a node, and an id that is never reused. If a replica is removed or lost with its disk, its
/// successor gets a new id. So the successor never answers for promises and acknowledgements that it does not have.
/// </summary>
/// <param name="Node">The node's stable name.</param>
/// <param name="Id">
/// Random, chosen when the replica is planned. Its files have it as incarnation in their headers.
/// </param>
[GenerateSerializer, Immutable, Alias("graindb.replica")]
public sealed record ReplicaDescriptor([property: Id(0)] string Node, [property: Id(1)] Guid Id)
{
    /// <summary>The node and the first digits of the id.</summary>
    public override string ToString() => $"{Node}/{Id.ToString("N")[..8]}";
}

/// <summary>
/// The voters of a range's log. A replica uses it as soon as it has appended its record, and goes back to the one
/// before when it truncates that record.
/// </summary>
/// <param name="Voters">The voters; in a joint configuration the new ones.</param>
/// <param name="Outgoing">
/// In a joint configuration the old voters: promises and commits then need a majority of both sets. Empty otherwise.
/// </param>
[GenerateSerializer, Immutable, Alias("graindb.range-configuration")]
public sealed record RangeConfiguration(
    [property: Id(0)] ReplicaDescriptor[] Voters,
    [property: Id(1)] ReplicaDescriptor[] Outgoing
)
{
    /// <summary>For a replica that does not know the voters yet. It follows and cannot campaign.</summary>
    public static readonly RangeConfiguration Unknown = new([], []);

    /// <summary>Whether two majorities are needed.</summary>
    public bool IsJoint => Outgoing.Length > 0;

    /// <summary>Every replica whose promise or acknowledgement counts, once each.</summary>
    public IEnumerable<ReplicaDescriptor> Members => Voters.Union(Outgoing);

    /// <summary>Whether the replica votes.</summary>
    public bool Contains(Guid replica) =>
        Voters.Any(voter => voter.Id == replica) || Outgoing.Any(voter => voter.Id == replica);

    /// <inheritdoc/>
    public bool Equals(RangeConfiguration? other) =>
        other is not null
        && Voters.AsSpan().SequenceEqual(other.Voters)
        && Outgoing.AsSpan().SequenceEqual(other.Outgoing);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Voters.Length, Outgoing.Length, Voters.FirstOrDefault());

    /// <summary>The replicas.</summary>
    public override string ToString() =>
        IsJoint
            ? $"[{string.Join<ReplicaDescriptor>(", ", Outgoing)}] → [{string.Join<ReplicaDescriptor>(", ", Voters)}]"
            : $"[{string.Join<ReplicaDescriptor>(", ", Voters)}]";
}

/// <summary>A candidate for leadership: one campaign of a node.</summary>
/// <param name="Node">The node's stable name.</param>
/// <param name="Nonce">
/// Random for each campaign, so that replicas tell a later campaign of the same node from the first.
/// </param>
[GenerateSerializer, Immutable, Alias("graindb.candidate")]
public sealed record Candidate([property: Id(0)] string Node, [property: Id(1)] Guid Nonce)
{
    /// <summary>No candidate.</summary>
    public static readonly Candidate None = new("", Guid.Empty);
}
