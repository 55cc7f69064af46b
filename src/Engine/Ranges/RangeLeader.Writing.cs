using GrainDb.Engine.Runs;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Ranges;

/// <summary>Plain writes.</summary>
public sealed partial class RangeLeader
{
    /// <summary>Commits all writes of a request at one timestamp.</summary>
    public ValueTask<WriteResult> WriteAsync(RangeWrite request) => _leadership.WithRoomAsync(request, _writeNow);

    private ValueTask<WriteResult> WriteNowAsync(RangeWrite request)
    {
        ArgumentNullException.ThrowIfNull(request);
        lock (_replica.Gate)
        {
            _leadership.Requests.Count(request.Writes is [var first, ..] ? first.Key : default);
            if (_checks.Check(request) is { } refused)
                return new(WriteResult.Failed(refused));
            if (
                request.Level == WriteLevel.Quorum
                && request.Idempotency is null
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
    /// the write waits for it, and with runs it may wait for a fetch. With the level "all", it waits for all voters
    /// afterwards; with "regions", for enough regions.
    /// </summary>
    private async ValueTask<WriteResult> WriteSlowlyAsync(RangeWrite request)
    {
        var result = await _leadership.RunAsync(
            timeout => Attempt(request, timeout),
            () => request.Writes.Select(write => LayerQuery.Newest(write.Key, withValue: false))
        );
        if (request.Level == WriteLevel.Quorum || result.Failure is not null)
            return result;
        var log = _leadership.Log!;
        // A successor committed it: nobody here knows which replicas have it.
        var lsn = log.Ended is null ? log.CommitLsn : new Lsn(ulong.MaxValue);
        var isAll = request.Level == WriteLevel.All;
        await log.WaitUntilAsync(
            () => isAll ? log.HaveAll(lsn) : log.CountRegions(lsn, RegionOf) >= request.Regions,
            request.Patience
        );
        return result with { Replicas = isAll ? log.Votes(lsn) : log.VotesWithReaders(lsn) };
    }

    /// <summary>Requires the gate.</summary>
    private Attempted<WriteResult> Attempt(RangeWrite request, long timeout) =>
        _checks.Check(request) is { } refused
            ? WriteResult.Failed(refused)
            : _transactions.FindObstacle(request, timeout) ?? new(_writes.Evaluate(request), null);
}
