using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Regions;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Interfaces.Recovery;

/// <summary>
/// Replaces strong ranges that have lost most of their voters for good. Failures are
/// <see cref="Errors.GrainDbException"/>.
/// </summary>
public interface IRecovery
{
    /// <summary>Tells what a recovery would do. It changes no data, but may record a split that has happened.</summary>
    Task<RecoveryPreview> PreviewAsync(RecoveryRequest request, CancellationToken cancellationToken);

    /// <summary>Carries a preview's plan out. Repeating the call returns the same operation.</summary>
    /// <exception cref="Errors.GrainDbException">
    /// <c>PlanOutdated</c>: a preview would now have another plan.
    /// </exception>
    Task<OperationView> RecoverAsync(RecoveryRequest request, string plan, CancellationToken cancellationToken);
}

/// <summary>What is lost.</summary>
/// <param name="LostNodes">
/// Nodes that will not return. Replicas that their nodes report as gone or damaged count too.
/// </param>
/// <param name="Keyspace">Only the ranges of this keyspace; null for all.</param>
public sealed record RecoveryRequest(IReadOnlyList<string> LostNodes, string? Keyspace);

/// <summary>What a recovery would do now.</summary>
/// <param name="Plan">A digest of the ranges, their lost replicas, their sources and the sources' last records.</param>
/// <param name="Ranges">The ranges that get successors.</param>
/// <param name="MayStillServe">Whether lost nodes would have a majority among themselves, if they ran.</param>
/// <param name="TornTransactions">Transactions that would keep one part and lose another, as far as known.</param>
/// <param name="Warnings">What else the operator must know.</param>
public sealed record RecoveryPreview(
    string Plan,
    IReadOnlyList<StrandedRange> Ranges,
    bool MayStillServe,
    IReadOnlyList<TornTransaction> TornTransactions,
    IReadOnlyList<string> Warnings
)
{
    /// <summary>About how many ranges need a further plan after this one; zero if it has all.</summary>
    public int Remaining { get; init; }
}

/// <summary>A range whose remaining voters are no majority.</summary>
/// <param name="Range">Its row.</param>
/// <param name="Lost">Its lost voters.</param>
/// <param name="Source">The replica from which its successor begins; null if that begins empty.</param>
public sealed record StrandedRange(RangeDescriptor Range, IReadOnlyList<ReplicaDescriptor> Lost, ReplicaRemains? Source)
{
    /// <summary>What the source has of the range; null if it was not asked.</summary>
    public RangeRemains? Content { get; init; }
}
