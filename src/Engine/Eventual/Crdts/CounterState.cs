using GrainDb.Engine.Records;
using GrainDb.Interfaces.Eventual;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// A counter. For each actor it has the sum of the actor's increments, and how much of that was deleted. Immutable.
/// <para>
/// One log orders an actor's increments. So of two sums of an actor, the one with the larger counter is the later one,
/// and joining takes the maximum for each actor. It is commutative, associative and idempotent. The value is the sum
/// over all actors without the deleted part.
/// </para>
/// <code>
/// u8 format version, 1 · varint actors
/// each: 16 bytes actor · varint last · i64 sum · varint deleted up to · i64 sum there      ascending by actor
/// </code>
/// </summary>
internal sealed class CounterState : IEquatable<CounterState>
{
    /// <summary>The counter without increments.</summary>
    public static readonly CounterState Zero = new([]);

    private const byte Format = 1;
    private const int LeastPartBytes = 34;

    // Ascending by actor.
    private readonly Part[] _parts;

    private CounterState(Part[] parts) => _parts = parts;

    /// <summary>The counter's value. It cannot overflow, because the sum of each actor has 64 bits.</summary>
    public Int128 Value => _parts.Aggregate(Int128.Zero, (sum, part) => sum + part.Sum - part.DeletedSum);

    /// <summary>Adds an increment.</summary>
    /// <param name="dot">The write. Its dot must be above all earlier ones of its actor.</param>
    /// <param name="by">The amount.</param>
    /// <exception cref="OverflowException">The actor's own sum would exceed 64 bits.</exception>
    public CounterState Increment(Dot dot, long by)
    {
        var index = Array.FindIndex(_parts, part => part.Actor == dot.Actor);
        if (index >= 0)
        {
            var parts = (Part[])_parts.Clone();
            parts[index] = parts[index] with { Last = dot.Counter, Sum = checked(parts[index].Sum + by) };
            return new(parts);
        }

        // The key may have been collected before. Older increments of this actor that still arrive count as deleted.
        return new(Sorted([.. _parts, new(dot.Actor, dot.Counter, by, dot.Counter - 1, 0)]));
    }

    /// <summary>Deletes everything counted so far. Increments that this state has not seen still count.</summary>
    public CounterState Reset() =>
        new(Array.ConvertAll(_parts, part => part with { DeletedUpTo = part.Last, DeletedSum = part.Sum }));

    /// <summary>Returns the union of both states.</summary>
    public CounterState Join(CounterState other)
    {
        var joined = _parts.ToDictionary(part => part.Actor);
        foreach (var theirs in other._parts)
            joined[theirs.Actor] = joined.TryGetValue(theirs.Actor, out var ours) ? ours.Join(theirs) : theirs;
        return new(Sorted([.. joined.Values]));
    }

    /// <summary>Encodes the state. Equal states have equal bytes.</summary>
    public byte[] Encode()
    {
        var writer = new PayloadWriter();
        writer.Byte(Format);
        writer.Varint((ulong)_parts.Length);
        foreach (var part in _parts)
        {
            writer.Guid(part.Actor);
            writer.Varint(part.Last);
            writer.Int64(part.Sum);
            writer.Varint(part.DeletedUpTo);
            writer.Int64(part.DeletedSum);
        }

        return writer.ToArray();
    }

    /// <summary>Decodes a state.</summary>
    /// <exception cref="InvalidDataException">The bytes are not a counter.</exception>
    public static CounterState Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new PayloadReader(bytes, "counter");
        reader.Version(Format);
        var parts = new Part[reader.Count(LeastPartBytes)];
        for (var index = 0; index < parts.Length; index++)
        {
            parts[index] = new(reader.Guid(), reader.Varint(), reader.Int64(), reader.Varint(), reader.Int64());
            if (index > 0 && parts[index - 1].Actor.CompareTo(parts[index].Actor) >= 0)
                throw reader.Bad("actors are not ascending");
        }

        reader.End();
        return new(parts);
    }

    /// <inheritdoc/>
    public bool Equals(CounterState? other) => other is not null && _parts.AsSpan().SequenceEqual(other._parts);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as CounterState);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(_parts.Length, Value);

    /// <summary>The counter's value.</summary>
    public override string ToString() => Value.ToString();

    private static Part[] Sorted(Part[] parts)
    {
        Array.Sort(parts, static (left, right) => left.Actor.CompareTo(right.Actor));
        return parts;
    }

    /// <param name="Last">The actor's last increment.</param>
    /// <param name="Sum">The sum of its increments up to that one.</param>
    /// <param name="DeletedUpTo">The last deleted increment.</param>
    /// <param name="DeletedSum">The sum up to that one.</param>
    private readonly record struct Part(Guid Actor, ulong Last, long Sum, ulong DeletedUpTo, long DeletedSum)
    {
        public Part Join(Part other)
        {
            var last = Last >= other.Last ? this : other;
            var deleted = DeletedUpTo >= other.DeletedUpTo ? this : other;
            return new(Actor, last.Last, last.Sum, deleted.DeletedUpTo, deleted.DeletedSum);
        }
    }
}
