using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace GrainDb.Client.Wire;

/// <summary>Turns the values of a keyspace into bytes, and back.</summary>
internal abstract class ValueFormat<T>
{
    /// <summary>
    /// Whether a value shows the white space of its JSON, so that reads must ask for the stored bytes.
    /// </summary>
    public virtual bool IsExact => false;

    /// <summary>Returns the value as bytes with their media type.</summary>
    public abstract Blob Write(T value);

    public abstract T Read(Blob stored);
}

/// <summary>Values that are bytes already.</summary>
internal sealed class BlobFormat : ValueFormat<Blob>
{
    public override bool IsExact => true;

    public override Blob Write(Blob value) => value;

    public override Blob Read(Blob stored) => stored;
}

/// <summary>Values as JSON.</summary>
internal sealed class JsonFormat<T>(JsonTypeInfo<T> type) : ValueFormat<T>
{
    public override Blob Write(T value) => new(JsonSerializer.SerializeToUtf8Bytes(value, type), "application/json");

    public override T Read(Blob stored) => JsonSerializer.Deserialize(stored.Bytes.Span, type)!;
}
