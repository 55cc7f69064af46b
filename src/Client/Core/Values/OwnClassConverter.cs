using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace GrainDb.Client.Core.Values;

/// <summary>
/// Stores a value of a class below <typeparamref name="T"/> with all its members, after a member <c>$type</c> that
/// names the class. A program that lacks the class reads a <typeparamref name="T"/>.
/// </summary>
[RequiresUnreferencedCode(ValueJson.NeedsReflection)]
[RequiresDynamicCode(ValueJson.NeedsReflection)]
internal sealed class OwnClassConverter<T>(ReflectedTypes types, JsonTypeInfo<T> declared)
    : JsonConverter<T>,
        ValueJson.INamesClasses
    where T : class
{
    private readonly Subclasses _subclasses = new(typeof(T));
    private readonly ConcurrentDictionary<Type, JsonTypeInfo> _named = new();

    /// <summary>
    /// Whether <c>$type</c> can be in the extension data of a <typeparamref name="T"/>. A program that lacks the class
    /// keeps it there, and writes it after the members that it knows.
    /// </summary>
    private readonly bool _keepsName =
        declared.Properties.Any(member => member.IsExtensionData) && !HasTypeMember(declared);

    public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options)
    {
        var own = value.GetType();
        while (own.Assembly.IsDynamic && own != typeof(T) && own.BaseType is { } proxied)
            own = proxied; // no reader could find the class of a proxy
        if (own == typeof(T) || ReflectedTypes.IsOfFramework(own))
        {
            JsonSerializer.Serialize(writer, value, declared);
            return;
        }

        // The trial read cannot tell this name from one that the extension data has kept, which it must let pass.
        if (_keepsName && _subclasses.Find(Subclasses.NameOf(own)) is null)
            throw NotFound(Subclasses.NameOf(own));
        JsonSerializer.Serialize(writer, value, _named.GetOrAdd(own, Describe));
    }

    public override T? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        var name = PeekName(reader);
        if (name is not null && _subclasses.Find(name) is { } own)
            return (T?)JsonSerializer.Deserialize(ref reader, _named.GetOrAdd(own, Describe));
        if (name is not null && types.IsTrial && !_keepsName && !HasTypeMember(declared))
            throw NotFound(name);
        return JsonSerializer.Deserialize(ref reader, declared);
    }

    public Type? FindClass(string name) => _subclasses.Find(name);

    private static NotSupportedException NotFound(string name) =>
        new($"A read would not find the class {name} below {ValueJson.NameOf(typeof(T))}. Declare it as that class.");

    private string? PeekName(Utf8JsonReader reader)
    {
        if (reader.TokenType != JsonTokenType.StartObject)
            return null;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            if (reader.ValueTextEquals(Subclasses.TypeMember))
                return reader.Read() && reader.TokenType == JsonTokenType.String ? reader.GetString() : null;
            if (!_keepsName || !reader.TrySkip())
                break;
        }

        return null;
    }

    private static bool HasTypeMember(JsonTypeInfo type) =>
        type.Properties.Any(member => member.Name == Subclasses.TypeMember);

    private JsonTypeInfo Describe(Type own)
    {
        var type = types.Describe(own, declared.Options);
        if (type.Kind != JsonTypeInfoKind.Object)
            throw new NotSupportedException(
                $"{ValueJson.NameOf(own)} is a collection or has a converter, so it cannot be stored as "
                    + $"{ValueJson.NameOf(typeof(T))}. Declare it as {ValueJson.NameOf(own)}."
            );
        if (HasTypeMember(type))
            return type;
        var name = Subclasses.NameOf(own);
        var member = type.CreateJsonPropertyInfo(typeof(string), Subclasses.TypeMember);
        (member.Get, member.Order) = (_ => name, int.MinValue);
        type.Properties.Insert(0, member);
        return type;
    }
}
