using System.Runtime.CompilerServices;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Routing;

/// <summary>Passes every operation of a range on towards its leader, all in the same way.</summary>
internal abstract class LeaderOperations : IKeyRange
{
    public ValueTask<WriteResult> WriteAsync(RangeWrite request) =>
        AskAsync(request, static (leader, asked) => leader.WriteAsync(asked));

    public ValueTask<ReadResult> ReadAsync(RangeRead request) =>
        AskAsync(request, static (leader, asked) => leader.ReadAsync(asked));

    public ValueTask<ScanResult> ScanAsync(RangeScan request) =>
        AskAsync(request, static (leader, asked) => leader.ScanAsync(asked));

    public ValueTask<HistoryResult> HistoryAsync(RangeHistory request) =>
        AskAsync(request, static (leader, asked) => leader.HistoryAsync(asked));

    public virtual ValueTask<RangeChangesResult> ChangesAsync(
        RangeChanges request,
        CancellationToken cancellationToken
    ) => AskAsync(request, (leader, asked) => leader.ChangesAsync(asked, cancellationToken));

    public ValueTask<ExportPage> ExportAsync(RangeExport request) =>
        AskAsync(request, static (leader, asked) => leader.ExportAsync(asked));

    public ValueTask<Failure?> ImportAsync(RangeImport request) =>
        AskAsync(request, static (leader, asked) => leader.ImportAsync(asked));

    public ValueTask<Failure?> AddEntriesAsync(RangeEntries request) =>
        AskAsync(request, static (leader, asked) => leader.AddEntriesAsync(asked));

    public ValueTask<PrepareResult> PrepareAsync(RangePrepare request) =>
        AskAsync(request, static (leader, asked) => leader.PrepareAsync(asked));

    public ValueTask<RangeCommitResult> CommitAsync(RangeCommit request) =>
        AskAsync(request, static (leader, asked) => leader.CommitAsync(asked));

    public ValueTask<TransactResult> TransactAsync(RangeTransact request) =>
        AskAsync(request, static (leader, asked) => leader.TransactAsync(asked));

    public ValueTask<RangeDecision> DecideAsync(RangeDecide request) =>
        AskAsync(request, static (leader, asked) => leader.DecideAsync(asked));

    public ValueTask<Failure?> ResolveAsync(Resolution[] resolutions) =>
        AskAsync(resolutions, static (leader, asked) => leader.ResolveAsync(asked));

    public ValueTask<Failure?> CloseAsync() => AskAsync(0, static (leader, _) => leader.CloseAsync());

    public ValueTask<RangeDecision> FindLastCommitAsync() =>
        AskAsync(0, static (leader, _) => leader.FindLastCommitAsync());

    public ValueTask<ClaimResult> ClaimAsync(RangeClaim request) =>
        AskAsync(request, static (leader, asked) => leader.ClaimAsync(asked));

    public ValueTask<IndexProgress> CatchUpAsync(IndexCatchUp request) =>
        AskAsync(request, static (leader, asked) => leader.CatchUpAsync(asked));

    public ValueTask<Failure?> RefreshAsync(RangeRefresh request) =>
        AskAsync(request, static (leader, asked) => leader.RefreshAsync(asked));

    /// <summary>A write that waits for more than a quorum must not count on time that its way there takes.</summary>
    protected static TRequest Deduct<TRequest>(TRequest request, TimeSpan spent) =>
        request is RangeWrite { Patience.Ticks: > 0 } write
            ? (TRequest)(object)(write with { Patience = spent < write.Patience ? write.Patience - spent : default })
            : request;

    protected abstract ValueTask<TResult> AskAsync<TRequest, TResult>(
        TRequest request,
        Func<IKeyRange, TRequest, ValueTask<TResult>> ask,
        [CallerMemberName] string method = ""
    )
        where TResult : IFailable<TResult>?;
}
