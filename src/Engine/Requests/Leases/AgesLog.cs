using GrainDb.Engine.Time;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Leases;

/// <summary>
/// Keeps a reaper's <see cref="LeaseAges"/> in the row <see cref="LeaseRows.Served"/>, for its successor. A range
/// without living leases has no such row, and gets no writes.
/// <para>
/// A renewal is a write like this one. So these writes also show an outage that the leader does not know of, as when
/// the disks of its followers are full.
/// </para>
/// </summary>
internal sealed class AgesLog(string keyspace, UInt128 history, ILeaseRanges ranges, TimeProvider time)
{
    /// <summary>The time between two writes. A change of the leader loses at most this of each age.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private Task<WriteResult>? _writing;
    private TimeSpan _sentAt = -Interval;
    private bool _isPut;
    private bool _hasFailed;
    private bool _mayExist;

    /// <returns>Null if the row cannot be read now.</returns>
    public async Task<LeaseAges?> ReadAsync(TimeBudget budget, CancellationToken cancellationToken)
    {
        var row = await ranges.ReadAsync(keyspace, LeaseRows.Served, budget, cancellationToken);
        _mayExist = row.Found;
        return row.Failure is null ? LeaseAges.Decode(row.Value.Span, history) : null;
    }

    /// <summary>Whether the last write has failed, or takes as long as an outage.</summary>
    public bool ShowsOutage(TimeSpan now)
    {
        Collect();
        return _hasFailed || (_writing is not null && now - _sentAt > LeaseReaper.LongestGap);
    }

    /// <summary>Begins a write if one is due, and does not wait for it.</summary>
    public void Write(LeaseReaper reaper, TimeSpan now, TimeSpan timeout, CancellationToken cancellationToken)
    {
        Collect();
        var hasLiving = reaper.HasLiving;
        if (_writing is not null || !(hasLiving ? _hasFailed || now - _sentAt >= Interval : _mayExist))
            return;
        var write = hasLiving
            ? LeaseRows.Put(LeaseRows.Served) with
            {
                Value = reaper.Ages().Encode(history),
            }
            : LeaseRows.Delete(LeaseRows.Served);
        (_sentAt, _isPut, _mayExist) = (now, hasLiving, true);
        _writing = ranges
            .WriteAsync(keyspace, [write], idempotency: null, new(time, timeout), cancellationToken)
            .AsTask();
    }

    private void Collect()
    {
        if (_writing is not { IsCompleted: true } done)
            return;
        _writing = null;
        _hasFailed = done.GetAwaiter().GetResult().Failure is not null;
        _mayExist = _isPut || _hasFailed;
    }
}
