using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Regions;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Interfaces.Recovery;

/// <summary>Asks a node what one of its replicas has, if the whole log counts.</summary>
/// <param name="Holder">The replica's range.</param>
/// <param name="Parts">The ranges whose keys it counts. Without any it reads no data.</param>
/// <param name="Window">The transactions that it names; null for none.</param>
[GenerateSerializer, Immutable, Alias("graindb.remains-survey")]
public sealed record RemainsSurvey(
    [property: Id(0)] RangeId Holder,
    [property: Id(1)] RangeDescriptor[] Parts,
    [property: Id(2)] LossSurvey? Window
);

/// <summary>Answer to <see cref="RemainsSurvey"/>.</summary>
/// <param name="Holder">The replica's range.</param>
/// <param name="Replica">The replica.</param>
/// <param name="Epoch">The epoch of its last record.</param>
/// <param name="Lsn">The position of that record; zero without one.</param>
/// <param name="Last">The timestamp of that record.</param>
/// <param name="Configuration">The voters by its log.</param>
/// <param name="CanVote">False if it has lost records, or has not been filled.</param>
/// <param name="Parts">One for each part of the survey.</param>
[GenerateSerializer, Immutable, Alias("graindb.replica-remains")]
public sealed record ReplicaRemains(
    [property: Id(0)] RangeId Holder,
    [property: Id(1)] ReplicaDescriptor Replica,
    [property: Id(2)] Epoch Epoch,
    [property: Id(3)] Lsn Lsn,
    [property: Id(4)] Timestamp Last,
    [property: Id(5)] RangeConfiguration Configuration,
    [property: Id(6)] bool CanVote,
    [property: Id(7)] RangeRemains[] Parts
)
{
    /// <summary>The range's generation by its last applied split; zero without one, or if it is not loaded.</summary>
    [Id(8)]
    public long Generation { get; init; }
}

/// <summary>What a replica has of one range.</summary>
/// <param name="Keys">The keys that are not deleted.</param>
/// <param name="UpTo">
/// Later writes are missing: the timestamp of the last record, or of the split that took the keys.
/// </param>
/// <param name="Committed">
/// The parts of transactions in the window that it has, or that it expects in other ranges.
/// </param>
/// <param name="Prepared">The transactions of which it has intents.</param>
/// <param name="Resolved">Those in the window whose commit it has applied.</param>
[GenerateSerializer, Immutable, Alias("graindb.range-remains")]
public sealed record RangeRemains(
    [property: Id(0)] long Keys,
    [property: Id(1)] Timestamp UpTo,
    [property: Id(2)] TransactionPart[] Committed,
    [property: Id(3)] TransactionId[] Prepared,
    [property: Id(4)] TransactionId[] Resolved
)
{
    /// <summary>Whether a damaged run has ended the count. The keys are then an upper bound.</summary>
    [Id(5)]
    public bool IsDamaged { get; init; }
}
