using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Core;

namespace GrainDb.Engine.Tests.Transactions.Nodes;

/// <summary>Passes a coordinator's calls to its node's router, and spoils those that a test chooses.</summary>
internal sealed class TappedRanges(TransactionRanges ranges, SimulatedProcess process) : ITransactionRanges
{
    private static readonly TimeSpan ResolveTimeout = TimeSpan.FromSeconds(5);
    private static readonly Failure CutOff = Failure.NotApplied(
        ErrorCode.RegionUnreachable,
        "no node of region us answers"
    );
    private static readonly Failure NoAnswer = Failure.Unknown(ErrorCode.OutcomeUnknown, "no answer");
    private static readonly Failure WasSplit = TransactionConflicts.FindOutside(
        new RangeDescriptor(new RangeId(1), "ordered", [], [0], 1, []),
        ["z"u8.ToArray()],
        []
    )!;

    /// <summary>Calls that the node still makes: it dies of the next one.</summary>
    public int CallsLeft { get; set; } = int.MaxValue;

    /// <summary>What each scan waits for, as for a range that is idle.</summary>
    public Func<Task>? BeforeScan { get; set; }

    /// <summary>Parts of transactions that their ranges still refuse, as after a split.</summary>
    public int SplitsLeft { get; set; }

    /// <summary>
    /// Whether a range is in a region that does not answer. Commits, prepares and decisions for it are refused without
    /// being sent.
    /// </summary>
    public Func<RangeId, bool> IsCutOff { get; set; } = _ => false;

    /// <summary>Returns why a range refuses a commit without logging anything; null if it does not.</summary>
    public Func<RangeId, RangeCommit, Failure?> RefusalOfCommit { get; set; } = (_, _) => null;

    /// <summary>Called when a range has answered a commit or prepare. True loses the answer.</summary>
    public Func<RangeId, bool> LosesAnswer { get; set; } = _ => false;

    public ValueTask<IKeyspaceRoutes?> FindKeyspaceAsync(
        string keyspace,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => ranges.FindKeyspaceAsync(keyspace, timeout, cancellationToken);

    public ValueTask<ReadResult> ReadAsync(
        string keyspace,
        RangeRead request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => CallAsync(() => ranges.ReadAsync(keyspace, request, timeout, cancellationToken));

    public async ValueTask<ScanResult> ScanAsync(
        string keyspace,
        RangeScan request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        if (BeforeScan is { } waking)
            await waking();
        return await CallAsync(() => ranges.ScanAsync(keyspace, request, timeout, cancellationToken));
    }

    public ValueTask<Failure?> RefreshAsync(
        RangeId range,
        RangeRefresh request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => CallAsync(() => ranges.RefreshAsync(range, request, timeout, cancellationToken));

    public ValueTask<RangeCommitResult> CommitAsync(RangeId range, RangeCommit request, TimeSpan timeout) =>
        RefusalOfCommit(range, request) is { } refusal
            ? new(RangeCommitResult.Failed(refusal))
            : ProposeAsync(range, () => ranges.CommitAsync(range, request, timeout));

    public ValueTask<PrepareResult> PrepareAsync(RangeId range, RangePrepare request, TimeSpan timeout) =>
        ProposeAsync(range, () => ranges.PrepareAsync(range, request, timeout));

    public ValueTask<RangeDecision> DecideAsync(RangeId range, RangeDecide request, TimeSpan timeout) =>
        IsCutOff(range)
            ? new(RangeDecision.Failed(CutOff))
            : CallAsync(() => ranges.DecideAsync(range, request, timeout));

    public ValueTask<Failure?> ResolveAsync(RangeId range, Resolution[] resolutions) =>
        IsCutOff(range) ? new(CutOff) : CallAsync(() => ranges.ResolveAsync(range, resolutions, ResolveTimeout));

    private async ValueTask<T> ProposeAsync<T>(RangeId range, Func<ValueTask<T>> call)
        where T : IFailable<T> =>
        SplitsLeft-- > 0 ? T.Failed(WasSplit)
        : IsCutOff(range) ? T.Failed(CutOff)
        : await CallAsync(call) is var answer && LosesAnswer(range) ? T.Failed(NoAnswer)
        : answer;

    private ValueTask<T> CallAsync<T>(Func<ValueTask<T>> call)
    {
        if (CallsLeft-- > 0)
            return call();
        process.Die();
        return new(new TaskCompletionSource<T>().Task);
    }
}
