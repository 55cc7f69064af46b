using System.Text.Json.Serialization.Metadata;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Replicas;
using GrainDb.Membership.Files;

namespace GrainDb.Membership.Wire;

/// <summary>A kind of request to a cluster port: JSON in a POST to <paramref name="Path"/>.</summary>
/// <param name="Seconds">After so long without an answer the caller closes its connection.</param>
internal sealed record Call<TRequest, TAnswer>(string Path, double Seconds)
{
    public JsonTypeInfo<TRequest> Request { get; } =
        (JsonTypeInfo<TRequest>)WireJson.Default.GetTypeInfo(typeof(TRequest))!;

    public JsonTypeInfo<TAnswer> Answer { get; } =
        (JsonTypeInfo<TAnswer>)WireJson.Default.GetTypeInfo(typeof(TAnswer))!;
}

/// <summary>All requests to a cluster port. docs/protocols/membership.md tells how the group works.</summary>
internal static class Calls
{
    /// <summary>
    /// The path and the protocol of the request that turns a connection into a link between two regions.
    /// </summary>
    public const string LinkPath = "/1/link",
        LinkProtocol = "graindb-link";

    // For anybody. The first one answers the authority's certificate.
    public static readonly Call<string, string> Authority = new("/1/authority", 5);
    public static readonly Call<CertificateOrder, CertificateAnswer> Join = new("/1/join", 8);

    // From node to node.
    public static readonly Call<Heartbeat, HeartbeatAnswer> Heartbeat = new("/1/greet", 1.5);
    public static readonly Call<PromiseRequest, PromiseAnswer> Promise = new("/1/promise", 1.5);
    public static readonly Call<AppendRequest, AppendAnswer> Append = new("/1/append", 1.5);
    public static readonly Call<FetchRequest, FetchAnswer> Fetch = new("/1/fetch", 3);
    public static readonly Call<SnapshotChunk, SnapshotAnswer> Snapshot = new("/1/snapshot", 5);
    public static readonly Call<ReleaseNotice, ReleaseNotice> Release = new("/1/release", 1);

    // To any node of another region. It passes the last two on to its leader.
    public static readonly Call<Heartbeat, HeartbeatAnswer> HeartbeatToRegion = Heartbeat with { Seconds = 4 };
    public static readonly Call<CertificateOrder, CertificateAnswer> Admit = new("/1/admit", 5);
    public static readonly Call<RegionClaim, ClaimAnswer> Claim = new("/1/claim", 5);

    // To the leader.
    public static readonly Call<RegionClaim, ClaimAnswer> Found = new("/1/found", 2);
    public static readonly Call<TableRead, TableAnswer> ReadTable = new("/1/table", 2);
    public static readonly Call<RowWrite, Verdict> WriteRow = new("/1/row", 2);
    public static readonly Call<Entrance, Verdict> Enter = new("/1/enter", 2);
    public static readonly Call<CertificateOrder, CertificateAnswer> Certify = new("/1/certificate", 3);
    public static readonly Call<TokenChange, JoinTokenInfo[]> Tokens = new("/1/tokens", 2);
}
