using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Filters;

/// <summary>Applies a query's filter to the rows of one call to a range, and bounds the work of that call.</summary>
internal sealed class RowSieve
{
    /// <summary>The caller can look at its time limit only between calls.</summary>
    private const int MaxKeys = 25_000,
        MaxWalkedBytes = 16 << 20;

    private readonly ValueFilter _filter;
    private readonly Condition _where;
    private readonly int _walks;
    private int _keys,
        _examined,
        _matched;
    private long _walkedBytes;

    public RowSieve(ValueFilter filter)
    {
        (_filter, _where) = (filter, QueryParser.ReadWhere(filter.Where));
        _walks = 1 + _where.Cost;
    }

    public QueryFigures Figures => new(_keys, _examined, _matched);

    public bool IsSpent => _keys >= Math.Min(MaxKeys, _filter.MaxKeys) || _walkedBytes >= MaxWalkedBytes;

    /// <summary>Counts a row, and returns whether the page takes it.</summary>
    public bool Takes(MvccRow row, ReadOnlySpan<byte> userKey, bool hasPrefix)
    {
        _keys++;
        _walkedBytes += (long)_walks * row.Version.Value.Length;
        if (!hasPrefix || !userKey.EndsWith(_filter.Suffix))
            return false;
        _examined++;
        var (contentType, value) = StoredValue.Read(row.Version.Value);
        if (!_where.Matches(contentType, value.Span))
            return false;
        _matched++;
        return !_filter.CountOnly;
    }
}
