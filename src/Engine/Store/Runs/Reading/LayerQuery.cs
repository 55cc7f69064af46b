using GrainDb.Engine.Records;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>A question to the immutable layers that a request cannot get answered under the gate.</summary>
/// <param name="Kind">What is asked.</param>
/// <param name="Key">The key, or the first one of an interval.</param>
/// <param name="UpTo">The highest timestamp that counts.</param>
/// <param name="WithValues">Whether the values are needed.</param>
internal sealed record LayerQuery(QueryKind Kind, ReadOnlyMemory<byte> Key, Timestamp UpTo, bool WithValues)
{
    /// <summary>The exclusive end of an interval; null for none.</summary>
    public byte[]? End { get; init; }

    /// <summary>The exclusive lower bound of the time.</summary>
    public Timestamp After { get; init; }

    /// <summary>The most versions; a scan may return more or fewer.</summary>
    public int Limit { get; init; }

    public static LayerQuery Newest(ReadOnlyMemory<byte> key, bool withValue) =>
        new(QueryKind.Newest, key, Timestamp.Max, withValue);

    public bool Equals(LayerQuery? other) =>
        other is not null
        && (Kind, UpTo, WithValues, After, Limit, End is null)
            == (other.Kind, other.UpTo, other.WithValues, other.After, other.Limit, other.End is null)
        && Key.Span.SequenceEqual(other.Key.Span)
        && End.AsSpan().SequenceEqual(other.End);

    public override int GetHashCode() => KeyComparer.Instance.GetHashCode(Key) ^ UpTo.GetHashCode();
}

/// <summary>The kinds of <see cref="LayerQuery"/>.</summary>
internal enum QueryKind
{
    /// <summary>The newest version of a key.</summary>
    Newest,

    /// <summary>All versions of an interval of keys and of time.</summary>
    Between,

    /// <summary>The newest version of each of the first keys of an interval.</summary>
    Scan,
}
