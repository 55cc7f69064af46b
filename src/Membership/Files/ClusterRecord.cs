using System.Text.Json.Serialization;
using GrainDb.Interfaces.Access;
using GrainDb.Membership.Table;
using GrainDb.Membership.Trust;

namespace GrainDb.Membership.Files;

/// <summary>The one value that the membership group keeps. See docs/formats/cluster.md.</summary>
/// <param name="Format">Version of the format.</param>
/// <param name="Founder">The node that created the database; null if the database is older than its group.</param>
/// <param name="Authority">Signs the certificates of nodes. It is here so that every leader can.</param>
/// <param name="Tokens">The tokens with which nodes can join.</param>
/// <param name="Table">Orleans' membership table.</param>
internal sealed record ClusterRecord(
    int Format,
    string? Founder,
    Authority Authority,
    IReadOnlyList<StoredToken> Tokens,
    MembershipTableContent Table
)
{
    public const int CurrentFormat = 1;

    /// <summary>
    /// The region of the group's nodes. A group without one takes nodes of all regions, and is the only group of its
    /// database.
    /// </summary>
    public string? Region { get; init; }

    /// <summary>The region whose group decides who founds the groups of further regions.</summary>
    public string? FirstRegion { get; init; }

    /// <summary>
    /// In the record of the first region: the founders of all further regions. None is ever taken out.
    /// </summary>
    public IReadOnlyList<RegionClaim>? Claims { get; init; }

    /// <summary>
    /// The removed nodes of all regions. They are copied from the catalog, which a leader may not have yet, and which
    /// forgets a removal when the name is used again.
    /// </summary>
    public IReadOnlyList<Removal>? Removals { get; init; }
}

/// <summary>A node that was removed from the database.</summary>
/// <param name="Node">Its name.</param>
/// <param name="Incarnation">Its data directory.</param>
/// <param name="NotedAt">When the group learned of it.</param>
/// <param name="IsShutOut">Whether all ports refuse it.</param>
/// <param name="IsNameReused">Whether another node has its name now.</param>
internal sealed record Removal(
    string Node,
    Guid Incarnation,
    DateTimeOffset NotedAt,
    bool IsShutOut = false,
    bool IsNameReused = false
)
{
    /// <summary>
    /// Whether a certificate is this node's. One without an incarnation is taken for its successor's if it can be.
    /// </summary>
    public bool Covers(CertificateHolder holder) =>
        holder.Node == Node
        && (holder.Incarnation is { } named ? named == Incarnation : !IsNameReused && holder.IssuedAt <= NotedAt);
}

/// <summary>A node's claim to found the group of a region.</summary>
/// <param name="Id">
/// The node stores it before it asks, and deletes it before the group begins. So no other disk has it, and it founds at
/// most one group.
/// </param>
internal sealed record RegionClaim(string Region, string Node, Guid Id);

/// <summary>What a group begins with.</summary>
/// <param name="Record">Its first value.</param>
/// <param name="FirstKey">The admin key that <c>init</c> gave out; null if the database exists.</param>
internal sealed record FoundingFile(ClusterRecord Record, ApiKey? FirstKey)
{
    /// <summary>The option <c>--nodes</c> of <c>init</c>; null without it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? AwaitedNodes { get; init; }
}

/// <summary>Where a node's cluster port is.</summary>
/// <param name="Address"><c>HOST:PORT</c>.</param>
/// <param name="Stamp">Chosen by the node itself, higher for each new address.</param>
/// <param name="Region">The region of its group; null if that has none.</param>
/// <param name="Bound">The IP address that it listens on, if HOST is a name. Earlier versions drop it.</param>
internal sealed record NodeAddress(
    string Node,
    string Address,
    long Stamp,
    string? Region = null,
    string? Bound = null
);

/// <summary>What a node is told when it joins.</summary>
/// <param name="Founder">As in the <see cref="ClusterRecord"/>.</param>
/// <param name="Region">Likewise.</param>
internal sealed record Origin(string? Founder, string? Region = null)
{
    /// <summary>As in the <see cref="FoundingFile"/>, which may be gone before the database exists.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? AwaitedNodes { get; init; }
}

/// <summary>The identity of a node's replica of the <see cref="ClusterRecord"/>.</summary>
/// <param name="Id">Belongs to one set of files, and is never used again.</param>
/// <param name="IsFirst">Whether the group began with it.</param>
internal sealed record ReplicaIdentity(Guid Id, bool IsFirst);
