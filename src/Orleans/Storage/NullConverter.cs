using Newtonsoft.Json;

namespace GrainDb.Providers.Storage;

/// <summary>Reads a null for a converter that cannot, such as Orleans' one for grain references.</summary>
/// <param name="inner">The member's converter.</param>
/// <param name="mayReadNull">A user's converter gets the first try, because it may write null for a value.</param>
/// <param name="declared">
/// The member's type, if a user's converter was found by that. A write chooses by the value's class instead.
/// </param>
internal class NullConverter(JsonConverter inner, bool mayReadNull, Type? declared = null) : JsonConverter
{
    public override bool CanRead => inner.CanRead;

    public override bool CanWrite => inner.CanWrite;

    private JsonConverter Inner => inner;

    public static JsonConverter? Unwrap(JsonConverter? converter) => (converter as NullConverter)?.Inner ?? converter;

    public override bool CanConvert(Type objectType) => inner.CanConvert(objectType);

    public override void WriteJson(JsonWriter writer, object? value, JsonSerializer serializer)
    {
        var type = value?.GetType() ?? declared;
        var chosen = declared is null
            ? inner
            : serializer.ContractResolver.ResolveContract(type!).Converter
                ?? serializer.Converters.FirstOrDefault(each => each.CanConvert(type!));
        if (chosen is { CanWrite: true })
            chosen.WriteJson(writer, value, serializer);
        else
            serializer.Serialize(writer, value, declared);
    }

    public override object? ReadJson(
        JsonReader reader,
        Type objectType,
        object? existingValue,
        JsonSerializer serializer
    )
    {
        if (reader.TokenType != JsonToken.Null)
            return inner.ReadJson(reader, objectType, existingValue, serializer);
        try
        {
            return mayReadNull ? inner.ReadJson(reader, objectType, existingValue, serializer) : null;
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            return null;
        }
    }
}
