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
        : base(ValueJson.HasOtherType(key.Quoted, type, inner), inner) => (Key, Cursor) = (key, cursor);

    /// <summary>The key.</summary>
    public Key Key { get; }

    /// <summary>Where a watch goes on after this change; null for other reads.</summary>
    public string? Cursor { get; }

    /// <summary>Only for the released methods that throw <see cref="JsonException"/> instead.</summary>
    internal static async Task<T> AsReleasedAsync<T>(Task<T> read)
    {
        try
        {
            return await read;
        }
        catch (ValueFormatException exception)
        {
            throw ValueJson.AsReleased(exception);
        }
    }
}
