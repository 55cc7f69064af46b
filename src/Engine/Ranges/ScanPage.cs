using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Ranges;

/// <summary>A page of a scan, which is filled slice by slice.</summary>
internal sealed class ScanPage
{
    /// <summary>The initial capacity in rows.</summary>
    private const int UsualRows = 128;

    private readonly KeyspacePartitioning _partitioning;
    private readonly List<MvccRow> _slice = [];
    private int _examined;

    public ScanPage(RangeScan request, RangeDescriptor descriptor, KeyspacePartitioning partitioning)
    {
        Request = request;
        _partitioning = partitioning;
        (Start, End) = descriptor.Cut(request.Start, request.End);
        BytesLeft = request.MaxBytes;
    }

    public RangeScan Request { get; }

    /// <summary>The inclusive start of the rest.</summary>
    public byte[] Start { get; private set; }

    /// <summary>The exclusive end of the rest; null for none.</summary>
    public byte[]? End { get; private set; }

    public int BytesLeft { get; private set; }

    public int SliceLimit { get; private set; }

    public List<ScanItem> Items { get; } = [];

    /// <summary>The beginning of the next page; null at the end of the interval.</summary>
    public byte[]? ResumeKey { get; private set; }

    private bool TakesAll => Request is { Filter: null, LeasedOnly: false };

    public List<MvccRow> BeginSlice(int rows)
    {
        _slice.Clear();
        SliceLimit = TakesAll ? Math.Min(rows, Request.Limit - Items.Count) : rows;
        _slice.EnsureCapacity(Math.Min(SliceLimit, UsualRows));
        return _slice;
    }

    /// <summary>Adds the rows of a slice to the page.</summary>
    /// <param name="resumeKey">Where the store stopped; null at the end of the interval.</param>
    /// <param name="examined">The number of versions that the slice examined.</param>
    /// <param name="maxExamined">The page ends after this many examined versions, even with few rows.</param>
    /// <returns>Whether another slice is needed.</returns>
    public bool EndSlice(byte[]? resumeKey, int examined, int maxExamined)
    {
        _examined += examined;
        if (TakesAll)
            Items.EnsureCapacity(Items.Count + _slice.Count);
        foreach (var row in _slice)
        {
            if (Items.Count == Request.Limit || BytesLeft <= 0)
            {
                // The rest of the slice belongs to the next page.
                ResumeKey = Request.Reverse ? KeyAfter(row.Key) : row.Key.ToArray();
                return false;
            }

            if (Passes(row.Key))
                Take(row);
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

        return Items.Count < Request.Limit && BytesLeft > 0 && _examined < maxExamined;
    }

    private void Take(MvccRow row)
    {
        var (contentType, value) = Request.KeysOnly ? ("", default) : StoredValue.Read(row.Version.Value);
        var lease = Request.KeysOnly ? null : StoredValue.ReadLease(row.Version.Value.Span);
        BytesLeft -= row.Key.Length + value.Length;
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
