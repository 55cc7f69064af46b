using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Unicode;

namespace GrainDb.Client;

/// <summary>
/// Writes a <see cref="Key"/> as a string, <c>"issues/1"</c>, in place of <c>{"bytes":"aXNzdWVzLzE="}</c>, and reads
/// both forms. Add it to <see cref="JsonSerializerOptions.Converters"/>, or name it in the
/// <see cref="JsonConverterAttribute"/> of a member.
/// </summary>
/// <remarks>
/// A key that is not UTF-8 is no string, so it keeps the form with <c>bytes</c>. As the key of a dictionary, where JSON
/// allows only strings, it is refused.
/// <para>
/// Values that were stored without the converter stay readable, but a program without it cannot read the string, and
/// throws. A query's <c>Where</c> compares such a member in both forms. No index has both, so <c>CreateIndexAsync</c>,
/// <c>OrderBy</c> and <c>CountByAsync</c> refuse the member. If you need them, declare it as a string, which converts
/// to a key by itself.
/// </para>
/// </remarks>
public sealed class KeyTextConverter : JsonConverter<Key>
{
    /// <inheritdoc/>
    public override Key Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        return reader.TokenType switch
        {
            JsonTokenType.String => new(reader.GetString()!),
            JsonTokenType.StartObject => ReadObject(ref reader, options),
            _ => throw NoKey(options),
        };
    }

    /// <inheritdoc/>
    public override void Write(Utf8JsonWriter writer, Key value, JsonSerializerOptions options)
    {
        ArgumentNullException.ThrowIfNull(writer);
        ArgumentNullException.ThrowIfNull(options);
        if (Utf8.IsValid(value.Bytes.Span))
        {
            writer.WriteStringValue(value.Bytes.Span);
            return;
        }

        writer.WriteStartObject();
        writer.WriteBase64String(NameOfBytes(options), value.Bytes.Span);
        writer.WriteEndObject();
    }

    /// <inheritdoc/>
    public override Key ReadAsPropertyName(
        ref Utf8JsonReader reader,
        Type typeToConvert,
        JsonSerializerOptions options
    ) => new(reader.GetString()!);

    /// <summary>
    /// Writes the key of a dictionary. It ignores <see cref="JsonSerializerOptions.DictionaryKeyPolicy"/>, because
    /// another spelling would be another key.
    /// </summary>
    /// <inheritdoc/>
    /// <exception cref="NotSupportedException">The key is not UTF-8.</exception>
    public override void WriteAsPropertyName(Utf8JsonWriter writer, Key value, JsonSerializerOptions options)
    {
        ArgumentNullException.ThrowIfNull(writer);
        if (!Utf8.IsValid(value.Bytes.Span))
            throw new NotSupportedException(
                $"The key {value.Quoted} is not UTF-8, so it cannot be a name in JSON. Use a list of pairs."
            );
        writer.WritePropertyName(value.Bytes.Span);
    }

    private static string NameOfBytes(JsonSerializerOptions options) =>
        options.PropertyNamingPolicy?.ConvertName(nameof(Key.Bytes)) ?? nameof(Key.Bytes);

    /// <summary>Refuses other members, so that an object which is no key is not read as the empty one.</summary>
    private static Key ReadObject(ref Utf8JsonReader reader, JsonSerializerOptions options)
    {
        var comparison = options.PropertyNameCaseInsensitive
            ? StringComparison.OrdinalIgnoreCase
            : StringComparison.Ordinal;
        var key = default(Key); // WhenWritingDefault stores it as {}
        while (reader.Read() && reader.TokenType != JsonTokenType.EndObject)
        {
            var isBytes = string.Equals(reader.GetString(), NameOfBytes(options), comparison) && reader.Read();
            key =
                isBytes && reader.TokenType == JsonTokenType.String && reader.TryGetBytesFromBase64(out var bytes)
                    ? new(bytes)
                    : throw NoKey(options);
        }

        return key;
    }

    private static JsonException NoKey(JsonSerializerOptions options) =>
        new($"A key must be a string, or an object whose only member '{NameOfBytes(options)}' holds base64.");
}
