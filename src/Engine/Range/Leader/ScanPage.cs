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
internal sealed class ScanPage
{
    /// <summary>The initial capacity in rows.</summary>
    private const int UsualRows = 128;

    /// <summary>A page ends after this many examined versions, visible or not.</summary>
    private const int MaxExaminedVersions = 500_000;

    /// <summary>Finding a single key costs about as much as passing so many rows.</summary>
    private const int RowsPerLookup = 4;

    private readonly KeyspacePartitioning _partitioning;
    private readonly List<MvccRow> _slice = [];
    private readonly RowSieve? _sieve;
    private readonly int _sliceRows;
    private readonly TimeBudget? _patience;
    private int _bytesLeft;
    private int _slices;
    private int _examined;
    private int _lookedUp;
    private MvccScanResult? _unsifted;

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

    /// <summary>Whether the page keeps so few rows of a slice that it is cheaper to copy only those.</summary>
    private bool CopiesLate => Request.CountOnly || _sieve is not null;

    private int RowsLeft => Request.Limit - Items.Count - Counted;

    private bool IsFull => RowsLeft <= 0 || _bytesLeft <= 0 || _sieve is { IsSpent: true };

    /// <summary>A late page ends with what it has, so the lane does no work for which nobody waits any more.</summary>
    private bool IsLate => _slices >= SlicesAtOnce && _patience is { IsOver: true };

    public DigestRow[]? ToDigest() => _sieve?.ToDigest();

    /// <summary>Adds a slice of rows to the page. Those of a query wait for <see cref="Sift"/>.</summary>
    /// <returns>Whether another slice may be needed.</returns>
    public bool ReadSlice(IVersionWalks store, Timestamp at)
    {
        _slices++;
        if (Request.Keys is { } keys)
            return LookUpSlice(store, keys, at);
        var limit = TakesAll ? Math.Min(_sliceRows, RowsLeft) : _sliceRows;
        var isKeysOnly = Request is { KeysOnly: true, Values: null };
        _slice.Clear();
        _slice.EnsureCapacity(Math.Min(limit, UsualRows));
        var slice = store.Scan(
            new(Start, End, at, limit, _bytesLeft, Request.Reverse, isKeysOnly)
            {
                Borrows = CopiesLate,
                IsOfLongScan = _slices > SlicesAtOnce,
            },
            _slice
        );
        if (_sieve is null)
            return AddSlice(slice);
        _unsifted = slice;
        return true;
    }

    /// <summary>Evaluates a query's filter on the last slice. Call it without the gate.</summary>
    /// <returns>Whether another slice may be needed.</returns>
    public bool Sift()
    {
        (var slice, _unsifted) = (_unsifted, null);
        return slice is not { } rows || AddSlice(rows);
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

    private bool AddSlice(MvccScanResult slice)
    {
        var resumeKey = slice.ResumeKey;
        _examined += slice.Examined;
        if (TakesAll && !Request.CountOnly)
            Items.EnsureCapacity(Items.Count + _slice.Count);
        foreach (var row in _slice)
        {
            if (IsFull || !TryAdd(row))
            {
                // The rest of the slice belongs to the next page.
                ResumeKey = Request.Reverse ? KeyAfter(row.Key) : row.Key.ToArray();
                return false;
            }
        }

        if (resumeKey is null)
        {
            ResumeKey = null;
            return false;
        }

        ResumeKey = resumeKey;
        if (Request.Reverse)
            End = resumeKey;
        else
            Start = resumeKey;

        return !IsFull && _examined < MaxExaminedVersions && !IsLate;
    }

    private bool TryAdd(MvccRow row)
    {
        var passes = Passes(row.Key);
        if (!(_sieve?.Takes(row, RoutingKey.ToUserKey(_partitioning, row.Key.Span), passes) ?? passes))
            return _sieve is not { HasRefused: true };
        if (Request.CountOnly)
            Counted++;
        else
            Take(CopiesLate ? VersionScans.Copy(row) : row);
        return true;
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

    private bool Passes(ReadOnlyMemory<byte> routingKey) =>
        Request.Filter is not { } filter || filter.Contains(RoutingKey.ToUserKey(_partitioning, routingKey).Span);

    /// <summary>
    /// Returns the smallest key above <paramref name="key"/>. An interval with this exclusive end includes the key
    /// itself.
    /// </summary>
    private static byte[] KeyAfter(ReadOnlyMemory<byte> key) => [.. key.Span, 0];
}
