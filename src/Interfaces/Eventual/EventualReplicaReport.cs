namespace GrainDb.Interfaces.Eventual;

/// <summary>The part of a replica's status that only eventual partitions have.</summary>
/// <param name="Epoch">
/// Number of the last garbage collection round that it entered. Its states include everything that any replica had when
/// that round began.
/// </param>
/// <param name="IsJoined">
/// Whether it takes part. A new replica accepts no states until it has learned the current epoch from another one.
/// </param>
/// <param name="NeedsRepair">
/// Whether it may lack writes that it, or a replica that it replaced, acknowledged. It then does not count for reads.
/// </param>
/// <param name="Root">Root hash of its tree; equal on replicas with equal states.</param>
/// <param name="Conflicted">Keys with more than one sibling.</param>
/// <param name="Tombstones">Keys that are deleted or will expire.</param>
/// <param name="ResolvedConflicts">Resolved conflicts that it has recorded.</param>
/// <param name="LastAgreement">
/// When it last had the same states as all others; null if that did not happen since its node started.
/// </param>
[GenerateSerializer, Immutable, Alias("graindb.eventual-replica-report")]
public sealed record EventualReplicaReport(
    [property: Id(0)] long Epoch,
    [property: Id(1)] bool IsJoined,
    [property: Id(2)] bool NeedsRepair,
    [property: Id(3)] ulong Root,
    [property: Id(4)] long Conflicted,
    [property: Id(5)] long Tombstones,
    [property: Id(6)] long ResolvedConflicts,
    [property: Id(7)] DateTimeOffset? LastAgreement
);
