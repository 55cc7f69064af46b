using GrainDb.Engine.Catalog;
using GrainDb.Engine.Filters;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Queries;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Keys;

/// <summary>
/// One page of a scan over the ranges of a keyspace, one after the other, all at one snapshot. A count only
/// finds its snapshot here, and goes on in <see cref="CountPlan"/>.
/// Under hash partitioning the ranges are walked in hash order, and the bounds of the user's keys filter.
/// <para>
/// Invariant: the snapshot of a linearizable first page has everything that was acknowledged before in the scan's whole
/// interval, not only in the page. Later pages are reads of the past, and can correct nothing.
/// </para>
/// </summary>
/// <remarks>
/// The plan asks all nodes for their clocks. Asking the leaders of the other ranges instead would cost a call for each
/// range, and would fail the page if one of them is unavailable.
/// </remarks>
internal sealed class ScanPlan
{
    private readonly KeyspaceMap _map;
    private readonly ScanQuery _query;
    private readonly ReadConsistency _consistency;
    private readonly CoordinatorContext _context;
    private readonly IRangeScans _ranges;
    private readonly KeyInterval? _filter;
    private byte[] _start;
    private byte[]? _end;

    public ScanPlan(
        KeyspaceMap map,
        ScanQuery query,
        ReadConsistency consistency,
        CoordinatorContext context,
        IRangeScans ranges
    )
    {
        (_map, _query, _consistency, _context, _ranges) = (map, query, consistency, context, ranges);
        (_start, _end) = ScanBounds.Of(query, map.Keyspace.Partitioning);
        var hashed = map.Keyspace.Partitioning == KeyspacePartitioning.Hash;
        _filter =
            hashed && (!query.Start.IsEmpty || query.End is not null) ? new KeyInterval(query.Start, query.End) : null;
    }

    /// <summary>Of a query: its filter, whose number of keys is that of all ranges together.</summary>
    public ValueFilter? Values { get; init; }

    /// <summary>When this time is over, the page ends, even if it is empty.</summary>
    public TimeBudget? PageTime { get; init; }

    /// <summary>Whether the page ends where a range would have to go on in its lane.</summary>
    public bool IsBrief { get; init; }

    private bool IsCount =>
        !IsBrief
        && !_query.Reverse
        && (Values is null ? _query.CountOnly : Values is { CountOnly: true, Order: null, Entries: null });

    public ValueTask<ScanResult> RunAsync(CancellationToken cancellationToken) =>
        IsCount && !IsExhausted ? CountAsync(cancellationToken) : ReadPageAsync(cancellationToken);

    private async ValueTask<ScanResult> CountAsync(CancellationToken cancellationToken)
    {
        if (!_query.AsOf.IsZero)
            return await CountRestAsync(_query.AsOf, before: null, cancellationToken);

        // A query has no use for a short first page, because it settles its snapshot before it reads.
        if (Values is not null && _consistency.Level == ReadLevel.Linearizable && !IsInOneRange)
        {
            var (at, unconfirmed) = await PresentSnapshot.TrySettleAsync(
                _context,
                _context.Clock.Now(),
                cancellationToken
            );
            return unconfirmed is null
                ? await CountRestAsync(at, before: null, cancellationToken)
                : ScanResult.Failed(unconfirmed);
        }

        var first = await ReadPageAsync(cancellationToken);
        if (first.ResumeKey is null)
            return first;
        _start = first.ResumeKey;
        if (IsExhausted)
            return first with { ResumeKey = null };
        return await CountRestAsync(first.ReadTimestamp, first, cancellationToken);
    }

    private ValueTask<ScanResult> CountRestAsync(Timestamp at, ScanResult? before, CancellationToken cancellationToken)
    {
        var whole = ScanOf(_map.Find(_start), at, CountPlan.MaxKeys, KeyLimits.MaxScanPageBytes);
        var continuesRange = _query.ResumeKey is not null && !_start.SequenceEqual(_map.Find(_start).Start);
        return new CountPlan(_map, whole, _ranges, PageTime, cancellationToken).RunAsync(before, continuesRange);
    }

    private async ValueTask<ScanResult> ReadPageAsync(CancellationToken cancellationToken)
    {
        if (_map.Ranges.Count == 1 || !_query.AsOf.IsZero)
            return await RunAsync(Timestamp.Zero, reader: null);

        // A leader knows the present of its whole range.
        if (_consistency.Level == ReadLevel.Linearizable)
            return IsInOneRange
                ? await RunAsync(Timestamp.Zero, reader: null)
                : await ReadPresentAsync(cancellationToken);

        // A leader answers at this node's time, and takes that for the present.
        if (
            _consistency.Level == ReadLevel.Bounded
            && await FrozenClock.CatchUpAsync(_context, cancellationToken) is { } behind
        )
            return ScanResult.Failed(behind);
        return
            _map.Keyspace.Regions is not null
            && await RunAsync(_context.Clock.Now(), reader: null, mayReadEarlier: true)
                is { Failure: not { Code: ErrorCode.SnapshotTooOld } } fromReplicas
            ? fromReplicas
            : await RunAsync(_context.Clock.Now(), reader: null);
    }

    /// <summary>
    /// Reads the first page of several ranges by this node's clock, which may be behind. Where a leader has something
    /// newer in the page that may have been acknowledged before, the page is read anew at that timestamp. Nobody checks
    /// the rest of the interval, so a page with a cursor needs a snapshot at or above the clocks of all nodes.
    /// </summary>
    private async ValueTask<ScanResult> ReadPresentAsync(CancellationToken cancellationToken)
    {
        // A query's page is too dear to be read twice.
        if (Values is not null)
        {
            var (at, unconfirmed) = await PresentSnapshot.TrySettleAsync(
                _context,
                _context.Clock.Now(),
                cancellationToken
            );
            return unconfirmed is null ? await RunAsync(at, reader: null) : ScanResult.Failed(unconfirmed);
        }

        if (await FrozenClock.CatchUpAsync(_context, cancellationToken) is { } behind)
            return ScanResult.Failed(behind);
        var began = _context.Clock.Now();
        var reader = new TransactionReader(
            TransactionId.None,
            began.Add(_context.Clock.MaxOffset),
            [new ObservedClock(_context.Node, began)]
        );
        var present = began;
        var page = await RunAsync(present, reader);
        while (page.UncertainAt > present)
        {
            present = page.UncertainAt;
            page = await RunAsync(present, reader);
        }

        if (page.ResumeKey is null)
            return page;
        var (settled, failure) = await PresentSnapshot.TrySettleAsync(_context, began, cancellationToken);
        if (failure is not null)
            return ScanResult.Failed(failure);
        return settled <= present ? page : await RunAsync(settled, reader: null);
    }

    /// <param name="present">
    /// At which snapshot leaders read where the request names none; zero leaves that to the one range. A replica that
    /// does not lead names the snapshot that it can serve, and the ranges behind it are read at the same.
    /// </param>
    /// <param name="reader">On whose behalf, where something above the snapshot is uncertain.</param>
    /// <param name="mayReadEarlier">
    /// Whether a later range may name an earlier snapshot, at which the page is then read anew. Readers of one region
    /// are never equally fresh, and their leaders are remote.
    /// </param>
    private async ValueTask<ScanResult> RunAsync(
        Timestamp present,
        TransactionReader? reader,
        bool mayReadEarlier = false
    )
    {
        var (at, staleness) = (_query.AsOf, default(TimeSpan?));
        while (true)
        {
            var (page, isComplete) = await ReadAsync(present, reader, mayReadEarlier, at, staleness);
            if (isComplete)
                return page;
            (at, staleness) = (page.ReadTimestamp, page.Staleness);
        }
    }

    /// <returns>The page; or the answer of a range that has only an earlier snapshot.</returns>
    private async ValueTask<(ScanResult Page, bool IsComplete)> ReadAsync(
        Timestamp present,
        TransactionReader? reader,
        bool mayReadEarlier,
        Timestamp at,
        TimeSpan? staleness
    )
    {
        (_start, _end) = ScanBounds.Of(_query, _map.Keyspace.Partitioning);
        var items = new ScanRows(_map.Keyspace.Partitioning);
        var bytes = KeyLimits.MaxScanPageBytes;
        var counted = 0;
        ScanResult? last = null;
        var figures = default(QueryFigures);
        var digest = Digest.Of(Values);
        while (!IsExhausted)
        {
            var range = _map.Ranges[_query.Reverse ? _map.LastIndexBelow(_end) : _map.IndexOf(_start)];
            var scan = ScanOf(range, at, _query.Limit - items.Count - counted, bytes) with
            {
                MayReadEarlier = mayReadEarlier,
                Reader = reader,
                Patience = IsBrief ? TimeSpan.Zero : PageTime?.Left,
                Values = Values is null ? null : Values with { MaxKeys = Values.MaxKeys - figures.Keys },
            };
            var page = await _ranges.ScanAsync(range, scan, present);
            if (page.Failure is not null || !page.UncertainAt.IsZero)
                return (page, true);
            if (mayReadEarlier && page.ReadTimestamp < at)
                return (page, false);

            // A leader that does not know this wish would seem to have no entries, and the index would lack them.
            if (Values?.Entries is not null && page.Digest is null)
                return (
                    ScanResult.Failed(
                        Failure.NotApplied(ErrorCode.Unavailable, $"range {range.Id} computes no entries")
                    ),
                    true
                );
            if (digest?.TryMerge(page.Digest ?? []) == false)
                return Result(_start);
            last = page;
            at = page.ReadTimestamp;
            staleness = page.Staleness > staleness.GetValueOrDefault() ? page.Staleness : staleness ?? page.Staleness;
            items.Add(page.Items);
            counted += page.Counted;
            foreach (var item in page.Items)
                bytes -= item.Key.Length + item.Value.Length;

            figures = figures.Plus(page.Figures);
            if (page.ResumeKey is not null && (Values is null || IsBrief))
                return Result(page.ResumeKey);
            var next = page.ResumeKey ?? (_query.Reverse ? range.Start : range.End);
            if (next is null || next.Length == 0)
                return Result(null);
            if (_query.Reverse)
                _end = next;
            else
                _start = next;
            if (
                !IsExhausted
                && (
                    items.Count + counted >= _query.Limit
                    || bytes <= 0
                    || IsSpent(figures)
                    || digest is { IsFull: true }
                )
            )
                return Result(next);
        }

        return Result(null);

        (ScanResult, bool) Result(byte[]? resume) =>
            (
                new()
                {
                    Items = items.All,
                    Counted = counted,
                    ResumeKey = resume,
                    ReadTimestamp = at,
                    ServedBy = last?.ServedBy,
                    Staleness = staleness,
                    Figures = figures,
                    Digest = digest?.ToRows(),
                },
                true
            );
    }

    private RangeScan ScanOf(RangeDescriptor range, Timestamp at, int limit, int bytes) =>
        new(_start, _end, at, limit, _query.Reverse, _query.KeysOnly, bytes, _filter, range.Generation)
        {
            Consistency = _consistency,
            CountOnly = _query.CountOnly,
            Values = Values,
        };

    private bool IsInOneRange => _map.IndexOf(_start) == _map.LastIndexBelow(_end);

    private bool IsSpent(QueryFigures figures) => figures.Keys >= Values?.MaxKeys || PageTime?.IsOver == true;

    private bool IsExhausted => _end is not null && _start.AsSpan().SequenceCompareTo(_end) >= 0;
}
