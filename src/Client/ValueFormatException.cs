using System.Text.Json;
using GrainDb.Client.Core.Values;

namespace GrainDb.Client;

/// <summary>
/// A stored value is not of the type that the keyspace was opened with. Somebody else wrote it, or the type has
/// changed.
/// </summary>
public sealed class ValueFormatException : FormatException
{
    internal ValueFormatException(Key key, Type type, string? cursor, JsonException inner)
        : this(
            key,
            cursor,
            $"The value of {key.Quoted} has another type than {ValueJson.NameOf(type)}: {inner.Message}",
            inner
        ) { }

    internal ValueFormatException(Key key, string? cursor, string message, Exception? inner)
        : base(message, inner) => (Key, Cursor) = (key, cursor);

    /// <summary>The key.</summary>
    public Key Key { get; }

    /// <summary>Where a watch goes on after this change; null for other reads.</summary>
    public string? Cursor { get; }
}
