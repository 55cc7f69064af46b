using GrainDb.Engine.Ranges;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Grains.Ranges;

/// <summary>A grain that passes the operations of a range's leader on to the leader on its node.</summary>
internal abstract class LeaderOperations : Grain, IKeyRange
{
    /// <summary>
    /// How long a call waits for an election on this node. After that its caller, who knows the deadline, decides what
    /// to do.
    /// </summary>
    protected static readonly TimeSpan ElectionTimeout = TimeSpan.FromMilliseconds(500);

    public ValueTask<WriteResult> WriteAsync(RangeWrite request) =>
        AskAsync(request, static (leader, asked) => leader.WriteAsync(asked));

    public ValueTask<ReadResult> ReadAsync(RangeRead request) =>
        AskAsync(request, static (leader, asked) => leader.ReadAsync(asked));

    public ValueTask<ScanResult> ScanAsync(RangeScan request) =>
        AskAsync(request, static (leader, asked) => leader.ScanAsync(asked));

    public ValueTask<HistoryResult> HistoryAsync(RangeHistory request) =>
        AskAsync(request, static (leader, asked) => leader.HistoryAsync(asked));

    public ValueTask<RangeChangesResult> ChangesAsync(RangeChanges request, CancellationToken cancellationToken) =>
        AskAsync(request, (leader, asked) => leader.ChangesAsync(asked, cancellationToken));

    public ValueTask<ExportPage> ExportAsync(RangeExport request) =>
        AskAsync(request, static (leader, asked) => leader.ExportAsync(asked));

    public ValueTask<Failure?> ImportAsync(RangeImport request) =>
        AskAsync(request, static (leader, asked) => leader.ImportAsync(asked));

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

    public ValueTask<Failure?> RefreshAsync(RangeRefresh request) =>
        AskAsync(request, static (leader, asked) => leader.RefreshAsync(asked));

    /// <summary>The leader on this node; null when there is none now.</summary>
    protected abstract RangeLeader? FindLeader();

    /// <summary>Waits for the end of an election on this node, for <see cref="ElectionTimeout"/> at most.</summary>
    protected abstract Task WaitForElectionAsync();

    /// <summary>Why there is no leader on this node.</summary>
    protected abstract Failure WhyNoLeader();

    protected async ValueTask<RangeLeader?> FindLeaderAsync()
    {
        if (FindLeader() is { } leader)
            return leader;
        await WaitForElectionAsync();
        return FindLeader();
    }

    /// <remarks>Most calls find a leader at once, and then need nothing of their own.</remarks>
    private ValueTask<TResult> AskAsync<TRequest, TResult>(
        TRequest request,
        Func<RangeLeader, TRequest, ValueTask<TResult>> ask
    )
        where TResult : IFailable<TResult>? =>
        FindLeader() is { } leader ? ask(leader, request) : AskLaterAsync(request, ask);

    private async ValueTask<TResult> AskLaterAsync<TRequest, TResult>(
        TRequest request,
        Func<RangeLeader, TRequest, ValueTask<TResult>> ask
    )
        where TResult : IFailable<TResult>? =>
        await FindLeaderAsync() is { } leader ? await ask(leader, request) : TResult.Failed(WhyNoLeader());
}
