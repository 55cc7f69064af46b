using System.ComponentModel;
using System.Globalization;
using System.Text.Json.Serialization;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Api.Keys;

/// <summary>One replica of a range.</summary>
internal sealed record ReplicaView
{
    public required string Node { get; init; }

    [Description("Id of the replica, which is never reused; null when not known.")]
    public required Guid? Id { get; init; }

    [Description("leader, follower or reader; null in an eventual partition, which has no leader.")]
    public required ReplicaRole? Role { get; init; }

    public required ReplicaState State { get; init; }

    [Description("Last durable record of its log.")]
    public required ulong Lsn { get; init; }

    [Description("Last record that it has applied.")]
    public required ulong Applied { get; init; }

    [Description("Number of records that it lacks compared with the leader.")]
    public required long Lag { get; init; }

    [Description("What is wrong; null without a problem.")]
    public required string? Detail { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    [Description("Only for replicas of eventual partitions that are in memory.")]
    public EventualReplicaView? Eventual { get; init; }

    internal static ReplicaView Of(ReplicaStatus replica) =>
        new()
        {
            Node = replica.Node,
            Id = replica.Id,
            Role = replica.Role,
            State = replica.State,
            Lsn = replica.Lsn.Value,
            Applied = replica.Applied.Value,
            Lag = replica.Lag,
            Detail = replica.Detail,
            Eventual = EventualReplicaView.Of(replica.Eventual),
        };
}

/// <summary>The part of a replica's status that only eventual partitions have.</summary>
internal sealed record EventualReplicaView
{
    [Description(
        "Whether it may lack writes that it acknowledged. "
            + "It then does not count for reads until it has been compared with all others."
    )]
    public required bool NeedsRepair { get; init; }

    [Description(
        "When it last had the same state as all others, RFC 3339; null if that did not happen since its node started."
    )]
    public required string? LastAgreement { get; init; }

    [Description("Whether it takes part. A new replica accepts no writes before it has joined.")]
    public required bool Joined { get; init; }

    [Description("Number of the last garbage collection round that it entered.")]
    public required long Epoch { get; init; }

    [Description("Root hash of its keys, 16 hex digits; equal on replicas with the same state.")]
    public required string Root { get; init; }

    [Description("Keys with several concurrent values.")]
    public required long Conflicted { get; init; }

    [Description("Keys that are deleted or will expire.")]
    public required long Tombstones { get; init; }

    [Description("Number of resolved conflicts that it has recorded.")]
    public required long ResolvedConflicts { get; init; }

    internal static EventualReplicaView? Of(EventualReplicaReport? report) =>
        report is null
            ? null
            : new()
            {
                NeedsRepair = report.NeedsRepair,
                LastAgreement = report.LastAgreement?.UtcDateTime.ToString("O", CultureInfo.InvariantCulture),
                Joined = report.IsJoined,
                Epoch = report.Epoch,
                Root = report.Root.ToString("x16", CultureInfo.InvariantCulture),
                Conflicted = report.Conflicted,
                Tombstones = report.Tombstones,
                ResolvedConflicts = report.ResolvedConflicts,
            };
}
