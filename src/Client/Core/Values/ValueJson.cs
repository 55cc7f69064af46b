using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using GrainDb.Shared;

namespace GrainDb.Client.Core.Values;

/// <summary>Reads and writes typed values as JSON, and refuses those that would not come back.</summary>
internal static class ValueJson
{
    public const string NeedsReflection =
        "JSON by reflection does not work in trimmed and native programs. Use the overload that takes a JsonTypeInfo.";

    /// <summary>Describes a type for the overloads that take no <see cref="JsonTypeInfo"/>.</summary>
    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode(NeedsReflection)]
    public static JsonTypeInfo<T> Reflect<T>() => ReflectedTypes.Options.GetTypeInfo<T>();

    /// <summary>Reads a stored value. One that came from a file can have a byte-order mark.</summary>
    public static T Read<T>(ReadOnlySpan<byte> stored, JsonTypeInfo<T> type) =>
        JsonSerializer.Deserialize(JsonEncoding.ToUtf8(stored), type)!;

    /// <exception cref="NotSupportedException">
    /// The value has no JSON, as one that contains itself. Or it would lose members, or could not be read.
    /// </exception>
    public static byte[] Write<T>(T value, JsonTypeInfo<T> type)
    {
        var json = Serialize(value, type);
        if (type.Options.TypeInfoResolver is IReflected reflected)
        {
            reflected.ReadBack(json, typeof(T));
            return json;
        }

        var unread = UnreadMembers.Of(type);
        unread.Refuse(json);
        if (unread.MayLoseSubclass || json.AsSpan().IndexOf("{}"u8) >= 0)
            UnwrittenParts.Refuse(value, type);
        return json;
    }

    /// <summary>Writes a value that is part of a larger document, in that document's layout.</summary>
    /// <exception cref="NotSupportedException">The value would lose members, or could not be read.</exception>
    public static void Write<T>(Utf8JsonWriter json, T value, JsonTypeInfo<T> type)
    {
        using var document = JsonDocument.Parse(Write(value, type), new() { MaxDepth = type.Options.MaxDepth });
        document.WriteTo(json);
    }

    /// <summary>Whether a read gives a member its stored value.</summary>
    public static bool IsRead(JsonPropertyInfo member, JsonTypeInfo owner)
    {
        var creation = member.ObjectCreationHandling
            ?? owner.PreferredPropertyObjectCreationHandling
            ?? owner.Options.PreferredObjectCreationHandling;
        return member is not { Set: null, AssociatedParameter: null }
            || (
                creation == JsonObjectCreationHandling.Populate
                && !member.PropertyType.IsValueType
                && member.PropertyType != typeof(string)
            );
    }

    /// <summary>The same refusal, with the key of the value.</summary>
    public static NotSupportedException CannotStore(string key, NotSupportedException refusal) =>
        new($"The value of {key} cannot be stored: {refusal.Message}", refusal);

    /// <summary>The same refusal, with the key of the value.</summary>
    public static NotSupportedException CannotRead(string key, Type type, NotSupportedException refusal) =>
        new($"The value of {key} cannot be read as {NameOf(type)}: {refusal.Message}", refusal);

    /// <summary>The name of a type for a message, such as <c>List&lt;Order&gt;</c>.</summary>
    public static string NameOf(Type type) =>
        type.IsConstructedGenericType
            ? $"{type.Name.Split('`')[0]}<{string.Join(", ", type.GenericTypeArguments.Select(NameOf))}>"
            : type.Name;

    private static byte[] Serialize<T>(T value, JsonTypeInfo<T> type)
    {
        // The writer marks its exceptions so, such as that for too deep a value. The serializer turns them into a
        // JsonException, but generated code lets them pass. An exception of the user's getter stays as it is.
        const string OfWriter = "System.Text.Json.Rethrowable";
        try
        {
            return JsonSerializer.SerializeToUtf8Bytes(value, type);
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException { Source: OfWriter })
        {
            throw new NotSupportedException($"It cannot be written as JSON. {exception.Message}", exception);
        }
    }

    /// <summary>Lets trimming remove the code that uses reflection from programs that do not ask for it.</summary>
    internal interface IReflected
    {
        /// <exception cref="NotSupportedException">A read would fail, or miss a part of the value.</exception>
        void ReadBack(ReadOnlySpan<byte> json, Type type);

        /// <summary>Describes the members or elements of a type, without our converters.</summary>
        JsonTypeInfo Describe(Type type, JsonSerializerOptions options);

        /// <summary>The stored names of the fields with <c>[JsonIgnore]</c>, which a description lacks.</summary>
        IEnumerable<string> FindIgnoredFields(JsonTypeInfo type);
    }

    /// <summary>Our converter that stores an object with the name of its class.</summary>
    internal interface INamesClasses
    {
        /// <returns>Null if the program lacks the class.</returns>
        Type? FindClass(string name);
    }

    /// <summary>Our converter of a member that is described as an <c>object</c>, though it has another type.</summary>
    internal interface IStandsIn
    {
        Type Declared { get; }
    }
}
