using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace GrainDb.Client.Wire;

/// <summary>Members that several bodies have.</summary>
internal static class JsonMembers
{
    public static void WriteOperand(this Utf8JsonWriter json, string keyspace, Key key)
    {
        json.WriteString("keyspace"u8, keyspace);
        json.WriteString("key64"u8, key.ToBase64());
    }

    /// <summary>Writes elements or fields. Like keys, they refuse text that has no UTF-8.</summary>
    public static void WriteNames(this Utf8JsonWriter json, string[] names)
    {
        json.WriteStartArray();
        foreach (var name in names)
            json.WriteStringValue(new Key(name).Bytes.Span);
        json.WriteEndArray();
    }

    /// <exception cref="ValueFormatException">The value has another type.</exception>
    public static T Read<T>(this JsonElement value, Key key, JsonTypeInfo<T> type)
    {
        try
        {
            return value.Deserialize(type)!;
        }
        catch (JsonException exception)
        {
            throw new ValueFormatException(key, cursor: null, exception);
        }
    }

    public static void WriteTimeToLive(this Utf8JsonWriter json, TimeSpan? ttl)
    {
        if (ttl is { } time)
            json.WriteString("ttl"u8, Ttl.Format(time));
    }

    public static void WriteIsolation(this Utf8JsonWriter json, Isolation isolation)
    {
        if (isolation != Isolation.Default)
            json.WriteString("isolation"u8, isolation == Isolation.Serializable ? "serializable"u8 : "snapshot"u8);
    }
}
