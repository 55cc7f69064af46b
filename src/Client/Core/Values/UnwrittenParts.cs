using System.Collections;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace GrainDb.Client.Core.Values;

/// <summary>
/// Finds the parts of a value that a user's <see cref="JsonTypeInfo"/> does not write: a tuple becomes <c>{}</c>,
/// because its items are fields, and an object of an unlisted subclass is stored as the declared class.
/// </summary>
internal static class UnwrittenParts
{
    /// <exception cref="NotSupportedException">The value has such a part, at any depth.</exception>
    public static void Refuse(object? value, JsonTypeInfo type) =>
        Visit(value, type.Type, type.Options, type, new(ReferenceEqualityComparer.Instance));

    private static void Visit(
        object? value,
        Type declared,
        JsonSerializerOptions options,
        JsonTypeInfo? known,
        HashSet<object> seen
    )
    {
        if (value is null || Describe(value, declared, options, known) is not { Kind: not JsonTypeInfoKind.None } type)
            return;
        if (!seen.Add(value))
            return;
        if (value is ITuple { Length: > 0 } and ValueType && !options.IncludeFields && IsEmpty(value, type))
            throw new NotSupportedException(
                $"The tuple {ValueJson.NameOf(type.Type)} would be stored as {{}}, because its items are fields. "
                    + "Set IncludeFields = true in JsonSourceGenerationOptions or JsonSerializerOptions."
            );

        if (type.Kind == JsonTypeInfoKind.Object)
        {
            if (
                UnreadMembers.LosesSubclasses(type)
                && value.GetType() is var own
                && own != type.Type
                && !own.Assembly.IsDynamic
            )
                throw new NotSupportedException(
                    $"{ValueJson.NameOf(own)} would be stored as {ValueJson.NameOf(type.Type)}. "
                        + "List it there with [JsonDerivedType]."
                );
            foreach (var member in type.Properties.Where(member => member.CustomConverter is null))
            {
                var content = member.Get?.Invoke(value);
                if (content is not null && member.ShouldSerialize?.Invoke(value, content) != false)
                    Visit(content, member.PropertyType, options, known: null, seen);
            }
        }
        else if (type.UnionDeconstructor?.Invoke(value) is ({ } caseType, var ofCase))
        {
            Visit(ofCase, caseType, options, known: null, seen);
        }
        else if (((value as IDictionary)?.Values ?? value as IEnumerable) is { } items)
        {
            foreach (var item in items)
                Visit(item, type.ElementType!, options, known: null, seen);
        }
    }

    /// <summary>Returns the description by which the serializer has written a value.</summary>
    private static JsonTypeInfo? Describe(
        object value,
        Type declared,
        JsonSerializerOptions options,
        JsonTypeInfo? known
    )
    {
        var type = known ?? Find(declared);
        var isOwn =
            declared == typeof(object)
            || Nullable.GetUnderlyingType(declared) is not null
            || type?.PolymorphismOptions?.DerivedTypes.Any(derived => derived.DerivedType == value.GetType()) == true;
        return isOwn ? Find(value.GetType()) : type;

        JsonTypeInfo? Find(Type wanted) => options.TryGetTypeInfo(wanted, out var found) ? found : null;
    }

    private static bool IsEmpty(object tuple, JsonTypeInfo type) =>
        type.Kind == JsonTypeInfoKind.Object
        && type.Properties.All(member => member.Get is null)
        && JsonSerializer.Serialize(tuple, type) == "{}";
}
