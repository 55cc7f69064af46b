using System.Buffers.Text;
using System.ComponentModel;
using System.Text;
using System.Text.Json.Serialization;
using System.Text.Unicode;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Api.Ranges;

/// <summary>A voter.</summary>
internal sealed record VoterView(string Node, Guid Id)
{
    internal static IReadOnlyList<VoterView> Of(ReplicaDescriptor[] replicas) =>
        [.. replicas.Select(replica => new VoterView(replica.Node, replica.Id))];
}

/// <summary>The voters of a range's log.</summary>
internal sealed record ConfigurationView
{
    [Description(
        "Whether the set of voters is changing. A commit then needs a majority of voters and a majority of outgoing."
    )]
    public required bool Joint { get; init; }

    [Description("The voters; while joint, the new ones.")]
    public required IReadOnlyList<VoterView> Voters { get; init; }

    [Description("While joint, the old voters; else empty.")]
    public required IReadOnlyList<VoterView> Outgoing { get; init; }

    internal static ConfigurationView? Of(RangeConfiguration? configuration) =>
        configuration is null
            ? null
            : new()
            {
                Joint = configuration.IsJoint,
                Voters = VoterView.Of(configuration.Voters),
                Outgoing = VoterView.Of(configuration.Outgoing),
            };
}

/// <summary>A transaction that keeps keys of a range locked until its anchor answers.</summary>
/// <param name="Id">The transaction.</param>
/// <param name="AgeMs">Milliseconds since it was prepared.</param>
/// <param name="Anchor">The range that decides it.</param>
/// <param name="AnchorRegion">The home of that range.</param>
/// <param name="AnchorReachable">False if the anchor needs a region of which no node answers.</param>
internal sealed record UndecidedView(string Id, long AgeMs, long Anchor, string? AnchorRegion, bool AnchorReachable)
{
    internal static UndecidedView Of(UndecidedTransaction transaction) =>
        new(
            transaction.Id.ToString(),
            (long)transaction.Age.TotalMilliseconds,
            transaction.Anchor.Value,
            transaction.AnchorRegion,
            transaction.IsAnchorReachable
        );
}

/// <summary>One range.</summary>
internal sealed record RangeView
{
    public required long Id { get; init; }

    public required string Keyspace { get; init; }

    [Description("strong or eventual. An eventual partition has no leader, epoch, GC threshold or configuration.")]
    [ClosedSet(typeof(KeyspaceFamily))]
    public required string Family { get; init; }

    [Description(
        "First routing key, if it is UTF-8; empty for the first range. "
            + "Under hash partitioning, routing keys begin with 8 bytes of hash."
    )]
    public string? Start { get; init; }

    [Description("First routing key as base64url, if it is not UTF-8.")]
    public string? Start64 { get; init; }

    [Description("First routing key after the range; neither end nor end64 for the last range.")]
    public string? End { get; init; }

    public string? End64 { get; init; }

    public required long Generation { get; init; }

    [Description("The node that leads; null when none does.")]
    public required string? Leader { get; init; }

    [Description("Why another node than the primary, which is the first replica, leads. Else absent.")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? LeaderReason { get; init; }

    [Description("The other ranges of its group, which commit together and so get one leader node. Else absent.")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<long>? ColocatedWith { get; init; }

    [Description("True if an operator has chosen its primary, so that no group moves its leader. Else absent.")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? Pinned { get; init; }

    public required ulong? Epoch { get; init; }

    [Description("Keys with at least one retained version; null while the range is not in memory.")]
    public required long? Keys { get; init; }

    [Description("Bytes of keys and values of all retained versions; null while the range is not in memory.")]
    public required long? Bytes { get; init; }

    [Description("Requests per second, as a decaying average.")]
    public required double Rate { get; init; }

    [Description(
        "The key with the most requests, if it is UTF-8. "
            + "A range whose requests are mostly for one key is not split by itself. Null when there were few requests."
    )]
    public string? HotKey { get; init; }

    [Description("The same as base64url, if it is not UTF-8.")]
    public string? HotKey64 { get; init; }

    [Description("The part of the range's requests that the hot key has, as sampled: 0 to 1.")]
    public double? HotKeyShare { get; init; }

    [Description(
        "The 20 oldest transactions that have been prepared for more than a second. Absent if there are none."
    )]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<UndecidedView>? Undecided { get; init; }

    [Description("No snapshot below this timestamp is readable.")]
    public required string? GcThreshold { get; init; }

    [Description("The voters by the range's log; null when the range is not in memory.")]
    public required ConfigurationView? Configuration { get; init; }

    public required IReadOnlyList<ReplicaView> Replicas { get; init; }

    [Description("True while it waits for its three replicas, as the ranges of a new database do. Else absent.")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? LacksReplicas { get; init; }

    [Description("The regions in which its rule names a reader, and which have no complete copy. Absent if none.")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? LacksReadersIn { get; init; }

    [Description("The node that has refused space for its split or a new replica in the last minute. Else absent.")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? WaitingFor { get; init; }

    internal static RangeView Of(RangeStatus status)
    {
        var range = status.Descriptor;
        return new RangeView
        {
            Id = range.Id.Value,
            Keyspace = range.Keyspace,
            Family = status.Family == KeyspaceFamily.Strong ? "strong" : "eventual",
            Start = TextOf(range.Start),
            Start64 = Base64Of(range.Start),
            End = TextOf(range.End),
            End64 = Base64Of(range.End),
            Generation = range.Generation,
            Leader = status.Leader,
            LeaderReason = status.LeaderReason,
            ColocatedWith = status.ColocatedWith?.Select(other => other.Value).ToList(),
            Pinned = range.IsPinned ? true : null,
            Epoch = status.Family == KeyspaceFamily.Strong ? status.Epoch.Value : null,
            Keys = status.Keys < 0 ? null : status.Keys,
            Bytes = status.Bytes < 0 ? null : status.Bytes,
            Rate = status.Rate,
            HotKey = TextOf(status.HotKey),
            HotKey64 = Base64Of(status.HotKey),
            HotKeyShare = status.HotKey is null ? null : Math.Round(status.HotKeyShare, 2),
            Undecided = status.Undecided?.Select(UndecidedView.Of).ToList(),
            GcThreshold = status.Family == KeyspaceFamily.Strong ? status.GcThreshold.ToString() : null,
            Configuration = ConfigurationView.Of(status.Configuration),
            LacksReplicas = status.LacksReplicas ? true : null,
            LacksReadersIn = status.LacksReadersIn,
            WaitingFor = status.WaitingFor,
            Replicas =
            [
                .. status.Replicas.Select(replica =>
                    status.Family == KeyspaceFamily.Eventual
                        ? ReplicaView.Of(replica) with
                        {
                            Role = null,
                        }
                        : ReplicaView.Of(replica)
                ),
            ],
        };
    }

    private static string? TextOf(byte[]? key) =>
        key is not null && Utf8.IsValid(key) ? Encoding.UTF8.GetString(key) : null;

    private static string? Base64Of(byte[]? key) =>
        key is not null && !Utf8.IsValid(key) ? Base64Url.EncodeToString(key) : null;
}

/// <summary>Ranges by id.</summary>
internal sealed record RangeList(IReadOnlyList<RangeView> Ranges)
{
    [Description(
        "Keyspaces of these ranges that ask for fewer than three replicas, though there are three nodes. "
            + "Raise their replicationFactor if that was not wanted."
    )]
    public IReadOnlyList<string>? KeyspacesWithFewReplicas { get; init; }
}
