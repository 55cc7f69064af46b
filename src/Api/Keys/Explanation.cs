using System.ComponentModel;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Api.Keys;

/// <summary>The replica that answered.</summary>
internal sealed record ServedByView(string Region, long Range, string Node, ReplicaRole Role)
{
    internal static ServedByView? Of(ServedBy? servedBy) =>
        servedBy is null ? null : new(servedBy.Region, servedBy.Range.Value, servedBy.Node, servedBy.Role);
}

/// <summary>Explains how a read was served. Replaces the value.</summary>
internal sealed record ReadExplanation
{
    [Description("The requested consistency: linearizable, session, bounded or eventual.")]
    [ClosedSet(typeof(ReadLevel))]
    public required string Level { get; init; }

    [Description("Whether the key exists at the snapshot.")]
    public required bool Found { get; init; }

    [Description("Its version; null when it does not exist.")]
    public required string? Version { get; init; }

    [Description("Its media type; null when it does not exist.")]
    public required string? ContentType { get; init; }

    public required ServedByView? ServedBy { get; init; }

    [Description("The snapshot that was read. A read with it as asOf gives the same result.")]
    public required string ReadTimestamp { get; init; }

    [Description("Highest possible age of the snapshot; 0 from the leader, null if a follower does not know it.")]
    public required long? StalenessMs { get; init; }

    [Description("The node that leads the range now; null when none does, or when it is not known.")]
    public required string? Leader { get; init; }

    public required ulong? Epoch { get; init; }

    [Description("The status of every replica of the range after the read; empty when it is not known.")]
    public required IReadOnlyList<ReplicaView> Replicas { get; init; }

    [Description("Why the replicas' status is not known; null when it is.")]
    public required string? ReplicasDetail { get; init; }

    internal static ReadExplanation Of(ReadLevel level, ReadResult result, RangeStatus? range, string? unknown) =>
        new()
        {
            Level = Consistency.NameOf(level),
            Found = result.Found,
            Version = result.Found ? result.Version.ToString() : null,
            ContentType = result.Found ? MediaType.ToServe(result.ContentType) : null,
            ServedBy = ServedByView.Of(result.ServedBy),
            ReadTimestamp = result.ReadTimestamp.ToString(),
            StalenessMs = KeyHeaders.StalenessOf(result.Staleness, result.ServedBy),
            Leader = range?.Leader,
            Epoch = range?.Epoch.Value,
            Replicas = range is null ? [] : [.. range.Replicas.Select(ReplicaView.Of)],
            ReplicasDetail = unknown,
        };
}

/// <summary>The reply of one replica to a write.</summary>
/// <param name="Reply">ok, timeout or error.</param>
/// <param name="Lsn">Last record of the range's log that it is known to store; null when not known.</param>
internal sealed record ReplicaVoteView(
    string Node,
    [property: ClosedSet(typeof(ReplicaReply))] string Reply,
    ulong? Lsn
);

/// <summary>Explains how a write was carried out.</summary>
internal sealed record WriteExplanation
{
    [Description("The requested consistency: quorum, all or regions.")]
    [ClosedSet(typeof(WriteLevel))]
    public required string Level { get; init; }

    [Description("The new version, which is its commit timestamp.")]
    public required string Version { get; init; }

    [Description("Whether the key existed before the write.")]
    public required bool Existed { get; init; }

    public required ServedByView? ServedBy { get; init; }

    [Description(
        "The replies of the replicas before the response; empty when not known. "
            + "The write is committed once a majority has replied ok."
    )]
    public required IReadOnlyList<ReplicaVoteView> Replicas { get; init; }

    internal static WriteExplanation Of(WriteLevel level, WriteResult result) =>
        new()
        {
            Level = Consistency.NameOf(level),
            Version = result.Version.ToString(),
            Existed = result.Existed,
            ServedBy = ServedByView.Of(result.ServedBy),
            Replicas =
            [
                .. result.Replicas.Select(vote => new ReplicaVoteView(
                    vote.Node,
                    KeyHeaders.NameOf(vote.Reply),
                    vote.Lsn == default ? null : vote.Lsn.Value
                )),
            ],
        };
}
