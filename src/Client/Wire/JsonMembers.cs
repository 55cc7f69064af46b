using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using GrainDb.Client.Core.Values;

namespace GrainDb.Client.Wire;

/// <summary>Members that the bodies of counters, sets, maps and registers have.</summary>
internal static class JsonMembers
{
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
            throw new ValueFormatException(key, typeof(T), cursor: null, exception);
        }
        catch (NotSupportedException refusal)
        {
            throw ValueJson.CannotRead(key.Quoted, typeof(T), refusal);
        }
    }

    /// <exception cref="NotSupportedException">The value would not come back.</exception>
    public static void WriteValue<T>(this Utf8JsonWriter json, Key key, T value, JsonTypeInfo<T> type)
    {
        try
        {
            ValueJson.Write(json, value, type);
        }
        catch (NotSupportedException refusal)
        {
            throw ValueJson.CannotStore(key.Quoted, refusal);
        }
    }
}
