using GrainDb.Engine.Filters;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.Runs;
using GrainDb.Engine.State;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Queries;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Ranges;

/// <summary>A page of a scan, which is filled slice by slice.</summary>
internal sealed class ScanPage : IRowSink
{
    /// <summary>The initial capacity in rows.</summary>
    private const int UsualRows = 128;

    /// <summary>A page ends after this many examined versions, visible or not.</summary>
    private const int MaxExaminedVersions = 500_000;

    /// <summary>Finding a single key costs about as much as passing so many rows.</summary>
    private const int RowsPerLookup = 4;

    /// <summary>A slice in the lane has so many times the usual rows, so that it takes about a millisecond.</summary>
    private const int SliceFactorOfFilter = 4,
        SliceFactorOfCount = 32;

    private readonly KeyspacePartitioning _partitioning;
    private readonly RowSieve? _sieve;
    private readonly int _sliceRows;
    private readonly int _longSliceRows;
    private readonly TimeBudget? _patience;
    private int _bytesLeft;
    private int _slices;
    private int _examined;
    private int _lookedUp;
    private RowCopier _copier;

    public ScanPage(
        RangeScan request,
        RangeDescriptor descriptor,
        KeyspacePartitioning partitioning,
        RangeCapacity capacity,
        TimeProvider time
    )
    {
        Request = request;
        _partitioning = partitioning;
        (Start, End) = descriptor.Cut(request.Start, request.End);
        _bytesLeft = request.MaxBytes;
        _sieve = request.Values is { } values ? new(values) : null;
        _sliceRows = capacity.SliceRows;
        _longSliceRows = request switch
        {
            { Values: not null } => _sliceRows * SliceFactorOfFilter,
            { CountOnly: true } => _sliceRows * SliceFactorOfCount,
            _ => _sliceRows,
        };
        _patience = request.Patience is { } patience ? new(time, patience) : null;
    }

    public RangeScan Request { get; }

    /// <summary>The inclusive start of the rest.</summary>
    public byte[] Start { get; private set; }

    /// <summary>The exclusive end of the rest; null for none.</summary>
    public byte[]? End { get; private set; }

    /// <summary>
    /// An indexer's lookups never wait in the lane, because queries wait for them. Only an indexer looks keys up
    /// linearizably: a query has named its snapshot before, and takes the nearest replica. A build always waits there.
    /// </summary>
    public int SlicesAtOnce =>
        Request switch
        {
            { Keys: not null, Consistency.Level: ReadLevel.Linearizable } => int.MaxValue,
            { Values.Entries: not null } => 0,
            _ => SlicedWalk.UsualSlicesAtOnce,
        };

    public List<ScanItem> Items { get; } = [];

    /// <summary>The rows that it has only counted.</summary>
    public int Counted { get; private set; }

    /// <summary>The beginning of the next page; null at the end of the interval.</summary>
    public byte[]? ResumeKey { get; private set; }

    public QueryFigures Figures => _sieve?.Figures ?? new(_lookedUp, Examined: 0, Matched: 0);

    private bool TakesAll => Request is { Filter: null, LeasedOnly: false, Values: null };

    private int RowsLeft => Request.Limit - Items.Count - Counted;

    private bool IsFull => RowsLeft <= 0 || _bytesLeft <= 0 || _sieve is { IsSpent: true };

    /// <summary>A late page ends with what it has, so the lane does no work for which nobody waits any more.</summary>
    private bool IsLate => _slices >= SlicesAtOnce && _patience is { IsOver: true };

    public DigestRow[]? ToDigest() => _sieve?.ToDigest();

    /// <summary>Begins a slice. One that filters values or counts must not hold up the range's writes.</summary>
    /// <param name="walk">The walk of this page.</param>
    /// <param name="at">The snapshot.</param>
    /// <param name="slice">Calls <see cref="ReadSlice"/>.</param>
    public void BeginSlice(SlicedWalk walk, Timestamp at, Action<IVersionWalks> slice)
    {
        if (Request.Keys is null && (_sieve is not null || Request.CountOnly))
            walk.BeginWithoutGate(at, slice);
        else
            walk.Begin(slice);
    }

    /// <summary>Adds a slice of rows to the page.</summary>
    /// <returns>Whether another slice may be needed.</returns>
    public bool ReadSlice(IVersionWalks store, Timestamp at)
    {
        _slices++;
        if (Request.Keys is { } keys)
            return LookUpSlice(store, keys, at);
        var isLong = _slices > SlicesAtOnce;
        var limit = isLong ? _longSliceRows : _sliceRows;
        if (TakesAll)
            limit = Math.Min(limit, RowsLeft);
        var onlyCounts = TakesAll && Request.CountOnly;
        if (TakesAll && !Request.CountOnly)
            Items.EnsureCapacity(Math.Min(limit, UsualRows));
        var isKeysOnly = _sieve is null && (Request.KeysOnly || Request.CountOnly);
        var slice = store.Scan(
            new(Start, End, at, limit, _bytesLeft, Request.Reverse, isKeysOnly) { IsOfLongScan = isLong },
            onlyCounts ? null : this
        );
        if (onlyCounts)
            Counted += slice.Rows;
        _examined += slice.Examined;
        ResumeKey = slice.ResumeKey;
        if (ResumeKey is null)
            return false;
        if (Request.Reverse)
            End = ResumeKey;
        else
            Start = ResumeKey;
        return !IsFull && _sieve is not { HasRefused: true } && _examined < MaxExaminedVersions && !IsLate;
    }

    /// <returns>False if the row belongs to the next page.</returns>
    bool IRowSink.TryTake(in MvccRow row, RowMemory memory)
    {
        if (IsFull)
            return false;
        var passes = Passes(row.Key);
        if (!(_sieve?.Takes(row, RoutingKey.ToUserKey(_partitioning, row.Key.Span), passes) ?? passes))
            return _sieve is not { HasRefused: true };
        if (Request.CountOnly)
            Counted++;
        else
            Take(_copier.Keep(row, memory));
        return true;
    }

    /// <summary>Adds the rows of the next of <see cref="RangeScan.Keys"/>.</summary>
    /// <returns>Whether another slice is needed.</returns>
    private bool LookUpSlice(IVersionWalks store, byte[][] keys, Timestamp at)
    {
        var end = Math.Min(keys.Length, _lookedUp + Math.Max(1, _sliceRows / RowsPerLookup));
        for (; _lookedUp < end && !IsFull; _lookedUp++)
        {
            if (store.Get(keys[_lookedUp], at) is { } version)
                Take(new(keys[_lookedUp], version));
        }

        return _lookedUp < keys.Length && !IsFull && !IsLate;
    }

    private void Take(MvccRow row)
    {
        var (contentType, value) = Request.KeysOnly ? ("", default) : StoredValue.Read(row.Version.Value);
        var lease = Request.KeysOnly ? null : StoredValue.ReadLease(row.Version.Value.Span);
        _bytesLeft -= row.Key.Length + value.Length;
        if (Request.LeasedOnly && lease is null)
            return;
        Items.Add(
            new ScanItem(row.Key, row.Version.Timestamp, contentType, Request.LeasedOnly ? default : value)
            {
                ExpiresAt = row.Version.ExpiresAt,
                LeaseDigest = lease,
            }
        );
    }

    public bool Passes(ReadOnlyMemory<byte> routingKey) =>
        Request.Filter is not { } filter || filter.Contains(RoutingKey.ToUserKey(_partitioning, routingKey).Span);
}
