using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text.Json.Serialization;

namespace GrainDb.Interfaces.Keys;

/// <summary>
/// A value of a hybrid logical clock: 48 bits of milliseconds since the Unix epoch, then 16 bits of counter. Versions,
/// snapshots and retention use timestamps; positions in a log use <see cref="Replicas.Lsn"/>. As text it has 16
/// lower-case hex digits. Source: Kulkarni et al., "Logical Physical Clocks" (2014).
/// </summary>
/// <param name="Value">The 64 bits.</param>
[GenerateSerializer, Immutable, Alias("graindb.timestamp")]
public readonly record struct Timestamp([property: Id(0)] ulong Value) : IComparable<Timestamp>
{
    /// <summary>Bits of the counter.</summary>
    public const int CounterBits = 16;

    /// <summary>Number of hex digits of its text.</summary>
    public const int Digits = 16;

    /// <summary>Largest millisecond count that fits.</summary>
    public const long MaxMilliseconds = (1L << 48) - 1;

    /// <summary>Before every version; also "none" where a timestamp is optional on the wire.</summary>
    public static readonly Timestamp Zero;

    /// <summary>After every version.</summary>
    public static readonly Timestamp Max = new(ulong.MaxValue);

    /// <summary>The physical part: milliseconds since the Unix epoch.</summary>
    public long Milliseconds => (long)(Value >> CounterBits);

    /// <summary>The logical part.</summary>
    public ushort Counter => (ushort)Value;

    /// <summary>Whether this is <see cref="Zero"/>.</summary>
    public bool IsZero => Value == 0;

    /// <summary>The next larger timestamp; carries into the milliseconds.</summary>
    [JsonIgnore] // its JSON would never end
    public Timestamp Next => new(checked(Value + 1));

    /// <summary>The next smaller timestamp; of <see cref="Zero"/>, <see cref="Zero"/>.</summary>
    [JsonIgnore]
    public Timestamp Previous => Value == 0 ? this : new(Value - 1);

    /// <summary>Builds a timestamp from its parts.</summary>
    /// <exception cref="ArgumentOutOfRangeException"><paramref name="milliseconds"/> is outside 48 bits.</exception>
    public static Timestamp FromParts(long milliseconds, ushort counter)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(milliseconds);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(milliseconds, MaxMilliseconds);
        return new(((ulong)milliseconds << CounterBits) | counter);
    }

    /// <summary>The smallest timestamp of the millisecond in which <paramref name="time"/> lies.</summary>
    public static Timestamp FromTime(DateTimeOffset time) => FromParts(time.ToUnixTimeMilliseconds(), 0);

    /// <summary>The physical part as a point in time.</summary>
    public DateTimeOffset ToTime() => DateTimeOffset.FromUnixTimeMilliseconds(Milliseconds);

    /// <summary>This timestamp moved by <paramref name="span"/>, saturating at both ends.</summary>
    public Timestamp Add(TimeSpan span)
    {
        var milliseconds = Math.Clamp(Milliseconds + (long)span.TotalMilliseconds, 0, MaxMilliseconds);
        return FromParts(milliseconds, Counter);
    }

    /// <summary>Reads 16 hex digits.</summary>
    public static bool TryParse([NotNullWhen(true)] string? text, out Timestamp timestamp)
    {
        var ok =
            ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var value)
            && text!.Length == 16;
        timestamp = ok ? new(value) : Zero;
        return ok;
    }

    /// <summary>The larger of two.</summary>
    public static Timestamp Later(Timestamp left, Timestamp right) => left > right ? left : right;

    /// <inheritdoc/>
    public int CompareTo(Timestamp other) => Value.CompareTo(other.Value);

    /// <summary>16 lower-case hex digits.</summary>
    public override string ToString() => Convert.ToHexStringLower(ToBigEndian(stackalloc byte[sizeof(ulong)]));

    /// <summary>Writes the text in UTF-8, <see cref="Digits"/> bytes.</summary>
    /// <exception cref="ArgumentException"><paramref name="utf8"/> is shorter than <see cref="Digits"/>.</exception>
    public void Format(Span<byte> utf8)
    {
        if (!Convert.TryToHexStringLower(ToBigEndian(stackalloc byte[sizeof(ulong)]), utf8, out _))
            throw new ArgumentException($"A timestamp needs {Digits} bytes; the span has {utf8.Length}.", nameof(utf8));
    }

    private Span<byte> ToBigEndian(Span<byte> bytes)
    {
        BinaryPrimitives.WriteUInt64BigEndian(bytes, Value);
        return bytes;
    }

    /// <summary>Order.</summary>
    public static bool operator <(Timestamp left, Timestamp right) => left.Value < right.Value;

    /// <summary>Order.</summary>
    public static bool operator >(Timestamp left, Timestamp right) => left.Value > right.Value;

    /// <summary>Order.</summary>
    public static bool operator <=(Timestamp left, Timestamp right) => left.Value <= right.Value;

    /// <summary>Order.</summary>
    public static bool operator >=(Timestamp left, Timestamp right) => left.Value >= right.Value;
}
