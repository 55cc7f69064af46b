using System.Text.Json.Serialization;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Replicas;
using GrainDb.Membership.Files;
using GrainDb.Membership.Table;
using GrainDb.Membership.Trust;

namespace GrainDb.Membership.Wire;

/// <summary>The process that sends a message.</summary>
/// <param name="Process">Drawn when the process started. It tells two processes of one name apart.</param>
/// <param name="Address">Its cluster port.</param>
/// <param name="Region">
/// The region of its group; null if that has none. A newcomer names that of <c>--region</c>, if it was given.
/// </param>
/// <param name="Incarnation">Its data directory; null from earlier versions.</param>
internal sealed record Sender(
    string Node,
    Guid Process,
    string Address,
    string? Region = null,
    Guid? Incarnation = null
);

/// <summary>A node's heartbeat.</summary>
/// <param name="Replica">Its replica of the group's value; null while it has none.</param>
/// <param name="Silo">The silo that runs in its process; null while none does.</param>
/// <param name="KnownVersion">
/// The leader holds its answer for a moment while the table has this version; null for an answer at once.
/// </param>
/// <param name="Addresses">Its address book; null if the receiver's was equal.</param>
/// <param name="Digest">Of its address book.</param>
/// <param name="ShutOutDigest">Of the removed nodes that it refuses.</param>
internal sealed record Heartbeat(
    Sender Sender,
    Guid? Replica,
    string? Silo,
    int? KnownVersion,
    NodeAddress[]? Addresses,
    long Digest,
    long ShutOutDigest = 0
);

/// <param name="Sender">The node that answers.</param>
/// <param name="Version">The table's version; null unless that node leads the group.</param>
/// <param name="Addresses">Its address book; null if both are equal.</param>
/// <param name="ShutOut">From the leader: the removed nodes to refuse; null if the other node knows them.</param>
internal sealed record HeartbeatAnswer(
    Sender Sender,
    int? Version,
    NodeAddress[]? Addresses,
    Removal[]? ShutOut = null
);

/// <summary>Asks for the table.</summary>
/// <param name="Silo">The silo that asks.</param>
/// <param name="WantsTurn">Whether it is about to write, and others that want the same should wait a moment.</param>
internal sealed record TableRead(string Silo, bool WantsTurn);

/// <param name="Silences">How long the leader has not heard each living silo.</param>
internal sealed record TableAnswer(MembershipTableContent Table, Dictionary<string, TimeSpan> Silences);

/// <summary>Replaces a row.</summary>
/// <param name="By">The silo that writes.</param>
/// <param name="Row">The new row.</param>
/// <param name="RowETag">Of the row that it read.</param>
/// <param name="TableETag">Of the table that it read.</param>
internal sealed record RowWrite(string By, MembershipRow Row, string RowETag, string TableETag);

/// <summary>A starting silo asks for its row.</summary>
internal sealed record Entrance(Sender Sender, MembershipRow Row);

/// <summary>Asks for a certificate.</summary>
/// <param name="PublicKey">Its new key.</param>
/// <param name="Hosts">Its host names and addresses.</param>
/// <param name="Token">The join token; null for a node that has a valid certificate.</param>
internal sealed record CertificateOrder(Sender Sender, byte[] PublicKey, IReadOnlyList<string> Hosts, string? Token);

/// <param name="Verdict">Whether the node gets a certificate.</param>
/// <param name="Certificate">The certificate, as PEM.</param>
/// <param name="Founder">As in the <see cref="ClusterRecord"/>.</param>
/// <param name="Addresses">The leader's address book.</param>
/// <param name="Region">The region of the leader's group.</param>
/// <param name="FirstRegion">As in the <see cref="ClusterRecord"/>.</param>
internal sealed record CertificateAnswer(
    Verdict Verdict,
    string? Certificate = null,
    string? Founder = null,
    NodeAddress[]? Addresses = null,
    string? Region = null,
    string? FirstRegion = null
);

/// <summary>The answer to a <see cref="RegionClaim"/>.</summary>
/// <param name="Verdict"><see cref="VerdictKind.Done"/> if the region has a founder now.</param>
/// <param name="Founding">The first value of the region's group, if the node that asked is that founder.</param>
internal sealed record ClaimAnswer(Verdict Verdict, ClusterRecord? Founding = null);

/// <summary>Adds a token or removes one; with neither it only lists them.</summary>
internal sealed record TokenChange(StoredToken? Add, string? Remove);

/// <summary>The leader's decision.</summary>
/// <param name="Kind">What it decided.</param>
/// <param name="Reason">Why not, for the operator.</param>
internal sealed record Verdict(VerdictKind Kind, string Reason = "")
{
    public static readonly Verdict Done = new(VerdictKind.Done);

    /// <summary>The group does not know the token. The group of another region may.</summary>
    public static readonly Verdict BadToken = new(
        VerdictKind.Refused,
        "the join token has expired, was revoked, or is wrong; `graindb tokens create` makes a new one"
    );
}

internal enum VerdictKind
{
    Done,

    /// <summary>Nothing happened. Ask again in a moment.</summary>
    Wait,

    /// <summary>Another process of this name was heard a moment ago. It may just have ended.</summary>
    NameInUse,

    /// <summary>The silo was declared dead before it heard that it had a row. Only a new silo can enter.</summary>
    Dead,

    /// <summary>Nothing happened, and asking again does not help.</summary>
    Refused,
}

[JsonSourceGenerationOptions(
    GenerationMode = JsonSourceGenerationMode.Metadata,
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UseStringEnumConverter = true,
    IgnoreReadOnlyProperties = true,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true
)]
[JsonSerializable(typeof(Heartbeat))]
[JsonSerializable(typeof(HeartbeatAnswer))]
[JsonSerializable(typeof(TableRead))]
[JsonSerializable(typeof(TableAnswer))]
[JsonSerializable(typeof(RowWrite))]
[JsonSerializable(typeof(Entrance))]
[JsonSerializable(typeof(CertificateOrder))]
[JsonSerializable(typeof(CertificateAnswer))]
[JsonSerializable(typeof(RegionClaim))]
[JsonSerializable(typeof(ClaimAnswer))]
[JsonSerializable(typeof(TokenChange))]
[JsonSerializable(typeof(JoinTokenInfo[]))]
[JsonSerializable(typeof(PromiseRequest))]
[JsonSerializable(typeof(PromiseAnswer))]
[JsonSerializable(typeof(AppendRequest))]
[JsonSerializable(typeof(AppendAnswer))]
[JsonSerializable(typeof(FetchRequest))]
[JsonSerializable(typeof(FetchAnswer))]
[JsonSerializable(typeof(SnapshotChunk))]
[JsonSerializable(typeof(SnapshotAnswer))]
[JsonSerializable(typeof(ReleaseNotice))]
internal sealed partial class WireJson : JsonSerializerContext;
