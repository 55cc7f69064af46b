using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace GrainDb.Client.Core.Values;

/// <summary>
/// Describes types by reflection, as <see cref="JsonSerializerOptions.Web"/> does, and adds what that would lose:
/// <see cref="StoredMembers"/>, <see cref="OwnClassConverter{T}"/> and <see cref="BuiltCollections"/>.
/// </summary>
/// <param name="isTrial">
/// Whether it serves the read by which a put tries its value. Only that read refuses a loss, so stored values open.
/// </param>
[RequiresUnreferencedCode(ValueJson.NeedsReflection)]
[RequiresDynamicCode(ValueJson.NeedsReflection)]
internal sealed class ReflectedTypes(bool isTrial) : IJsonTypeInfoResolver, ValueJson.IReflected
{
    private static readonly DefaultJsonTypeInfoResolver Default = new();
    private static readonly JsonSerializerOptions Trial = CreateOptions(isTrial: true);

    /// <summary>The types of which a value has been read back, and whether no further one needs to be.</summary>
    private static readonly ConcurrentDictionary<Type, bool> ArePlain = new();

    public static JsonSerializerOptions Options { get; } = CreateOptions(isTrial: false);

    public bool IsTrial => isTrial;

    /// <summary>Whether a type belongs to .NET, so that its user cannot change it.</summary>
    public static bool IsOfFramework(Type type) => type.Namespace?.Split('.')[0] is "System" or "Microsoft";

    /// <summary>Whether <c>[JsonDerivedType]</c> or the like says how the classes below this one are stored.</summary>
    public static bool HasOwnPolymorphism(Type type) =>
        AncestorsOf(type).Any(ancestor => ancestor.IsDefined(typeof(JsonDerivedTypeAttribute), inherit: false));

    public JsonTypeInfo GetTypeInfo(Type type, JsonSerializerOptions options)
    {
        var plain = Describe(type, options);
        var converter = OwnClassConverter(plain) ?? BuiltCollections.FindConverter(plain);
        return converter is null
            ? plain
            : (JsonTypeInfo)
                typeof(JsonMetadataServices)
                    .GetMethod(nameof(JsonMetadataServices.CreateValueInfo))!
                    .MakeGenericMethod(type)
                    .Invoke(obj: null, [options, converter])!;
    }

    /// <summary>Describes the members of exactly this type. The caller may still change the description.</summary>
    public JsonTypeInfo Describe(Type type, JsonSerializerOptions options)
    {
        var plain = Default.GetTypeInfo(type, options);
        if (plain.Kind == JsonTypeInfoKind.Object && Nullable.GetUnderlyingType(type) is null)
        {
            StoredMembers.Complete(plain, isTrial);
            if (!type.IsSealed && HasOwnPolymorphism(type))
                RefuseUnlistedClasses(plain);
        }
        else if (plain.Kind is JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary)
        {
            BuiltCollections.RefuseMembers(plain);
        }

        return plain;
    }

    public IEnumerable<string> FindIgnoredFields(JsonTypeInfo type) =>
        StoredMembers
            .FieldsOf(type.Type)
            .Where(field => field.IsPublic && field.IsDefined(typeof(JsonIgnoreAttribute)))
            .Select(field =>
                field.GetCustomAttribute<JsonPropertyNameAttribute>()?.Name
                ?? type.Options.PropertyNamingPolicy!.ConvertName(field.Name)
            );

    public void ReadBack(ReadOnlySpan<byte> json, Type type)
    {
        var hasPassed = ArePlain.TryGetValue(type, out var isPlain);
        if (isPlain && !PlainTypes.MayHaveExtremeTime(json))
            return;
        try
        {
            _ = JsonSerializer.Deserialize(json, Trial.GetTypeInfo(type));
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            throw new NotSupportedException($"It could not be read back. {exception.Message}", exception);
        }

        if (!hasPassed)
            ArePlain[type] = PlainTypes.Has(type);
    }

    private static JsonSerializerOptions CreateOptions(bool isTrial)
    {
        var options = new JsonSerializerOptions(JsonSerializerDefaults.Web)
        {
            TypeInfoResolver = new ReflectedTypes(isTrial),
        };
        options.MakeReadOnly();
        return options;
    }

    private static IEnumerable<Type> AncestorsOf(Type type)
    {
        for (var ancestor = type; ancestor is not null; ancestor = ancestor.BaseType)
            yield return ancestor;
        foreach (var implemented in type.GetInterfaces())
            yield return implemented;
    }

    /// <summary>The serializer checks this only for the class that has the attributes, not for those below.</summary>
    private static void RefuseUnlistedClasses(JsonTypeInfo plain)
    {
        if (
            AncestorsOf(plain.Type)
                .Select(ancestor => ancestor.GetCustomAttribute<JsonPolymorphicAttribute>(inherit: false))
                .Any(chosen => chosen is { UnknownDerivedTypeHandling: not default(JsonUnknownDerivedTypeHandling) })
        )
            return;
        plain.OnSerializing += value =>
        {
            if (value.GetType() != plain.Type && !value.GetType().Assembly.IsDynamic)
                throw new NotSupportedException(
                    $"{ValueJson.NameOf(value.GetType())} would be stored as {ValueJson.NameOf(plain.Type)}. "
                        + "List it there with [JsonDerivedType]."
                );
        };
    }

    private JsonConverter? OwnClassConverter(JsonTypeInfo plain) =>
        plain.Kind == JsonTypeInfoKind.Object && !plain.Type.IsSealed && !HasOwnPolymorphism(plain.Type)
            ? (JsonConverter?)
                Activator.CreateInstance(typeof(OwnClassConverter<>).MakeGenericType(plain.Type), this, plain)
            : null;
}
