namespace GrainDb.Client;

/// <summary>
/// A stored value is not of the type that the keyspace was opened with. Somebody else wrote it, or the type has
/// changed.
/// </summary>
public sealed class ValueFormatException : FormatException
{
    internal ValueFormatException(Key key, string? cursor, Exception inner)
        : base($"The value of '{key}' has another type: {inner.Message}", inner) => (Key, Cursor) = (key, cursor);

    /// <summary>The key.</summary>
    public Key Key { get; }

    /// <summary>Where a watch goes on after this change; null for an entry of a scan.</summary>
    public string? Cursor { get; }
}
