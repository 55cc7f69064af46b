// In a namespace of its own, because released programs import the others beside the client's class of this name.
namespace GrainDb.Interfaces.Values;

/// <summary>
/// A stored value is not of the type that the keyspace was opened with. Somebody else wrote it, or the type has
/// changed.
/// </summary>
[GenerateSerializer, Alias("graindb.value-format-exception")]
public sealed class ValueFormatException : FormatException
{
    internal ValueFormatException(string key, string message, Exception inner)
        : base(message, inner) => Key = key;

    /// <summary>The key.</summary>
    [Id(0)]
    public string Key { get; }
}
