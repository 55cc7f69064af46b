using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;
using GrainDb.Interfaces.Values;
using GrainDb.Shared;

namespace GrainDb.Engine.Filters;

/// <summary>Applies a query's filter to the rows of one call to a range, and bounds the work of that call.</summary>
internal sealed class RowSieve
{
    /// <summary>The caller can look at its time limit only between calls.</summary>
    private const int MaxKeys = 100_000,
        MaxWalkedBytes = 64 << 20;

    private readonly ValueFilter _filter;
    private readonly Condition _where;
    private readonly RequiredText _text;
    private readonly Digest? _digest;
    private readonly int _walks;
    private int _keys,
        _examined,
        _matched,
        _passedOver;
    private long _walkedBytes;

    public RowSieve(ValueFilter filter)
    {
        (_filter, _where, _digest) = (
            filter,
            new QueryParser(isStored: true).ReadCondition(filter.Where),
            Digest.Of(filter)
        );
        _text = RequiredText.Of(_where);
        _walks = 1 + _where.Fields.Length + (_digest?.Walks ?? 0);
    }

    public QueryFigures Figures => new(_keys, _examined, _matched) { PassedOver = _passedOver };

    public bool IsSpent => _keys >= Math.Min(MaxKeys, _filter.MaxKeys) || _walkedBytes >= MaxWalkedBytes;

    /// <summary>Whether the digest had no room for the last row. The next page begins with that row.</summary>
    public bool HasRefused { get; private set; }

    public DigestRow[]? ToDigest() => _digest?.ToRows();

    /// <summary>Counts a row, and returns whether the page takes it.</summary>
    public bool Takes(MvccRow row, ReadOnlySpan<byte> userKey, bool hasPrefix)
    {
        _keys++;
        _walkedBytes += (long)_walks * row.Version.Value.Length;
        if (!hasPrefix || !userKey.EndsWith(_filter.Suffix))
            return false;
        var (contentType, value) = StoredValue.Read(row.Version.Value);
        if (_digest is not ComputedEntries entries)
            return Takes(userKey, contentType, value.Span);
        HasRefused = entries.Consider(userKey, contentType, value.Span) && !entries.TryKeep();
        _examined += HasRefused ? 0 : 1;
        return false;
    }

    public static ScanItem WithoutValue(ScanItem row) =>
        row with
        {
            ContentType = "",
            Value = default,
            LeaseDigest = null,
        };

    /// <summary>To validate the values that do not match would halve the rate, so only their ends count.</summary>
    private static bool LooksLikeJson(ReadOnlySpan<byte> value) =>
        JsonWalk.Root(value)
            is [(byte)'{', .., (byte)'}']
                or [(byte)'[', .., (byte)']']
                or [(byte)'"', .., (byte)'"']
                or [(byte)'-' or (>= (byte)'0' and <= (byte)'9'), ..]
                or [(byte)'t' or (byte)'f', .., (byte)'e']
                or [(byte)'n', _, _, (byte)'l'];

    private bool Takes(ReadOnlySpan<byte> key, string contentType, ReadOnlySpan<byte> value)
    {
        var isLenient = _filter.IsLenient;
        value = isLenient ? JsonEncoding.ToUtf8(value) : value;
        var isJson = (isLenient || StoredJson.IsMediaType(contentType)) && LooksLikeJson(value);
        var matches = isJson && _text.MayBeIn(value) && _where.Holds(value);

        // A match that an order has no use for still counts towards its limit, but is not worth a validation.
        var isKept = matches && _digest?.Consider(key, value) != false;
        if (isKept)
            isKept =
                matches =
                isJson =
                    StoredJson.IsDocument(value, isLenient ? StoredJson.MaxLenientDepth : StoredJson.MaxDepth);
        if (isKept && _digest?.TryKeep() == false)
        {
            HasRefused = true;
            return false;
        }

        _examined++;
        _passedOver += isJson ? 0 : 1;
        _matched += matches ? 1 : 0;
        return isKept && !_filter.CountOnly;
    }
}
