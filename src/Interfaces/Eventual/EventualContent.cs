using GrainDb.Interfaces.Keys;

namespace GrainDb.Interfaces.Eventual;

/// <summary>One current value of an eventual key.</summary>
/// <param name="Dot">The write that stored it.</param>
/// <param name="Version">When it was written.</param>
/// <param name="ContentType">Media type; empty for none.</param>
/// <param name="Value">The bytes.</param>
public readonly record struct EventualValue(Dot Dot, Timestamp Version, string ContentType, ReadOnlyMemory<byte> Value)
{
    /// <summary>When it expires; zero for never.</summary>
    public Timestamp ExpiresAt { get; init; }
}

/// <summary>The content of an eventual key, decoded from its state.</summary>
public sealed record EventualContent
{
    /// <summary>The content of a key that was never written.</summary>
    public static readonly EventualContent Nothing = new();

    /// <summary>Whether the key has a value. A deleted or expired key has none, but still has a context.</summary>
    public bool Exists { get; init; }

    /// <summary>Timestamp of the newest current value; zero when there is none.</summary>
    public Timestamp Version { get; init; }

    /// <summary>Under policies without a data type: the current values, ascending by dot.</summary>
    public IReadOnlyList<EventualValue> Values { get; init; } = [];

    /// <summary>Of a counter: its value.</summary>
    public Int128 Sum { get; init; }

    /// <summary>
    /// Of a set: its elements, without values. Of a map: its fields, ascending by name. Of a register: its value, with
    /// the empty name, or nothing if it was never set.
    /// </summary>
    public IReadOnlyList<CrdtField> Fields { get; init; } = [];
}
