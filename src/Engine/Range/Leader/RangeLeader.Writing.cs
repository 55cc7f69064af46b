using System.Diagnostics;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Ranges;

/// <summary>Plain writes.</summary>
internal sealed partial class RangeLeader
{
    /// <summary>Commits all writes of a request at one timestamp.</summary>
    public ValueTask<WriteResult> WriteAsync(RangeWrite request)
    {
        return request.Level == WriteLevel.Quorum
            ? _leadership.WithRoomAsync(request, _writeNow)
            : WriteBeyondQuorumAsync(request);
    }

    private ValueTask<WriteResult> WriteNowAsync(RangeWrite request)
    {
        lock (_replica.Gate)
        {
            _leadership.Requests.Count(request.Writes is [var first, ..] ? first.Key : default);
            if (_checks.Check(request) is { } refused)
                return new(WriteResult.Failed(refused));
            if (
                request.Idempotency is null
                && !_transactions.HasPrepared
                && !_replica.HasRuns
                && _leadership.Log!.HasLease
            )
                return _writes.Evaluate(request);
        }

        return WriteSlowlyAsync(request);
    }

    /// <summary>
    /// Handles the slower cases. Without a valid lease, a quorum must first confirm the epoch. If a key has an intent,
    /// the write waits for it, and with runs it may wait for a fetch.
    /// </summary>
    private ValueTask<WriteResult> WriteSlowlyAsync(RangeWrite request) =>
        _leadership.RunAsync(
            timeout => Attempt(request, timeout),
            () => request.Writes.Select(write => LayerQuery.Newest(write.Key, withValue: false))
        );

    /// <summary>
    /// Commits a write, and then waits for all voters, or for enough regions. That wait gets only the time that the
    /// commit has left, so that the caller still hears of the commit.
    /// </summary>
    private async ValueTask<WriteResult> WriteBeyondQuorumAsync(RangeWrite request)
    {
        var budget = new TimeBudget(_options.Time, request.Patience);
        var result = await _leadership.WithRoomAsync(request, _writeNow);
        if (result.Failure is not null)
            return result;
        var log = _leadership.Log!;
        // A successor committed it: nobody here knows which replicas have it.
        var lsn = log.Ended is null ? log.CommitLsn : new Lsn(ulong.MaxValue);
        var isAll = request.Level == WriteLevel.All;
        Task stored = log.WaitUntilAsync(
            () => isAll ? log.HaveAll(lsn) : log.CountRegions(lsn, RegionOf) >= request.Regions,
            budget.Left
        );
        // The log ends a wait at a tick, and a quiet leader's next tick can come after the caller has given up.
        await stored
            .WaitAsync(budget.Left, _options.Time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        return result with { Replicas = isAll ? log.Votes(lsn) : log.VotesWithReaders(lsn) };
    }

    private Attempted<WriteResult> Attempt(RangeWrite request, long timeout)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        return _checks.Check(request) is { } refused
            ? WriteResult.Failed(refused)
            : _transactions.FindObstacle(request, timeout) ?? new(_writes.Evaluate(request), null);
    }
}
