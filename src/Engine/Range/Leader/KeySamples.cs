using GrainDb.Engine.Records;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Engine.Ranges;

/// <summary>What the keys of a range's recent requests say about it.</summary>
/// <param name="Middle">A routing key that divides the requests into about equal parts.</param>
/// <param name="Hottest">The routing key with the most requests.</param>
/// <param name="Share">The part of all requests that it has.</param>
internal sealed record RangeHeat(ReadOnlyMemory<byte> Middle, ReadOnlyMemory<byte> Hottest, double Share)
{
    /// <summary>The user's key with the most requests; null if they are scans from a start that is no key.</summary>
    public byte[]? FindHotKey(KeyspacePartitioning partitioning) =>
        Hottest.Length > (partitioning == KeyspacePartitioning.Hash ? RoutingKey.HashBytes : 0)
            ? RoutingKey.ToUserKey(partitioning, Hottest).ToArray()
            : null;
}

/// <summary>
/// A random sample of the keys of the requests in one period. Each request is as likely to be in it as any other
/// (reservoir sampling, Vitter 1985: algorithm R), and few keys are copied. The owner synchronizes.
/// </summary>
internal sealed class KeySamples
{
    private const int Capacity = 128;

    /// <summary>Fewer say too little about shares.</summary>
    private const int Fewest = 50;

    private readonly byte[]?[] _keys = new byte[]?[Capacity];
    private long _seen;
    private uint _random = 2463534242;

    public void Note(ReadOnlySpan<byte> key)
    {
        // Xorshift (Marsaglia, 2003): it need not be good, but it runs with every request.
        _random ^= _random << 13;
        _random ^= _random >> 17;
        _random ^= _random << 5;
        var place = _seen < Capacity ? _seen : (long)(_random / (uint.MaxValue + 1.0) * (_seen + 1));
        _seen++;
        if (place < Capacity)
            _keys[place] = key.ToArray();
    }

    public void Clear() => _seen = 0;

    /// <summary>Returns null if there were too few requests.</summary>
    public RangeHeat? Read()
    {
        var count = (int)Math.Min(_seen, Capacity);
        if (count < Fewest)
            return null;
        var sorted = _keys
            .Take(count)
            .Select(key => (ReadOnlyMemory<byte>)key!)
            .Order(Comparer<ReadOnlyMemory<byte>>.Create((left, right) => left.Span.SequenceCompareTo(right.Span)))
            .ToList();
        var (hottest, most) = sorted.CountBy(key => key, KeyComparer.Instance).MaxBy(pair => pair.Value);
        return new RangeHeat(sorted[count / 2], hottest, (double)most / count);
    }
}
