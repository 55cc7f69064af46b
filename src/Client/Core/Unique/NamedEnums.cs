using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Json;
using GrainDb.Client.Core.Queries;

namespace GrainDb.Client.Core.Unique;

/// <summary>
/// Tells which enums a type stores by their names. A reservation has an enum's number, which such a type is free to
/// change: a new first member leaves all stored values as they are, and makes all their reservations dead.
/// </summary>
/// <param name="shapeOf">Returns what the serializer makes of the type; null if that is not known.</param>
internal sealed class NamedEnums(Func<ValueShape?> shapeOf)
{
    private readonly ConcurrentDictionary<Type, bool> _known = [];

    public bool Has(Enum value) =>
        _known.GetOrAdd(value.GetType(), type => shapeOf() is { } shape && HasName(shape, type, seen: []));

    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "A member that was trimmed is not stored.")]
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = "The type is an enum that the program uses.")]
    private static bool HasName(ValueShape shape, Type type, HashSet<Type> seen)
    {
        if (shape.Plain == type)
            return Enum.GetValues(type)
                .Cast<object>()
                .Take(1)
                .Any(member => ValueShape.Try(() => shape.Write(member))?.GetValueKind() == JsonValueKind.String);

        // A generic type can have members of ever new types.
        const int MaxTypes = 1000;
        if (!shape.HasParts || seen.Count == MaxTypes || !seen.Add(shape.Plain))
            return false;
        if (ValueShape.Try(shape.FindItems) is { } items)
            return HasName(items.Values, type, seen);
        return shape
            .Plain.GetMembers(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
            .Where(member => member is PropertyInfo or FieldInfo)
            .Select(member => ValueShape.Try(() => shape.FindMember(member))?.Shape)
            .OfType<ValueShape>()
            .Concat(shape.Subclasses)
            .Any(part => HasName(part, type, seen));
    }
}
