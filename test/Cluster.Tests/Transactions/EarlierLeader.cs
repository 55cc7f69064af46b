using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Ranges;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Cluster.Tests.Transactions;

/// <summary>
/// A leader as commit 1969709 had it, in front of one of today: it loses the expiry of what it increments, refuses what
/// asks for the present by another name than zero, does not tell with a read when a key expires, and knows of a write
/// only its time to live.
/// </summary>
internal sealed class EarlierLeader(RangeLeader leader) : SilentRange
{
    /// <summary>What it was asked to commit.</summary>
    public List<KeyWrite> Committed { get; } = [];

    public override async ValueTask<ReadResult> ReadAsync(RangeRead request) =>
        await leader.ReadAsync(request) with
        {
            ExpiresAt = null,
        };

    public override ValueTask<HistoryResult> HistoryAsync(RangeHistory request) =>
        leader.HistoryAsync(new RangeHistory(request.Key, request.Generation));

    public override ValueTask<RangeCommitResult> CommitAsync(RangeCommit request)
    {
        Committed.AddRange(request.Work.Writes);
        return leader.CommitAsync(
            request with
            {
                Work = request.Work with
                {
                    Writes = [.. request.Work.Writes.Select(write => write with { ExpiresAt = default })],
                },
            }
        );
    }

    public override ValueTask<TransactResult> TransactAsync(RangeTransact request) =>
        request.Request.AsOf.IsZero
            ? throw new InvalidOperationException("it would lose the expiry of what it increments")
            : new(
                TransactResult.Failed(
                    Failure.NotApplied(ErrorCode.InvalidRequest, "a range evaluates its newest state")
                )
            );
}
