using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace GrainDb.Client.Core.Values;

/// <summary>
/// Finds members that a user's <see cref="JsonTypeInfo"/> writes and does not read. Such a member comes back with its
/// initial value, and the next update stores that. A property that is computed from others loses nothing.
/// </summary>
internal sealed class UnreadMembers
{
    private static readonly ConditionalWeakTable<JsonTypeInfo, UnreadMembers> Known = [];

    /// <summary>
    /// Properties that show a field and have no setter, by their stored names. A constructor may give them the same
    /// value again, so only a trial can tell.
    /// </summary>
    private readonly Dictionary<string, PropertyInfo> _withoutSetter = [];

    private PropertyInfo? _withHiddenSetter;

    private UnreadMembers(JsonTypeInfo type) => Visit(type, seen: []);

    /// <exception cref="NotSupportedException">A member would not come back, at any depth.</exception>
    public static void Refuse(byte[] json, JsonTypeInfo type)
    {
        var unread = Known.GetValue(type, each => new(each));
        if (unread._withHiddenSetter is { } hidden)
            throw Refusal(hidden, "its setter is not public");
        if (unread._withoutSetter.Count > 0 && unread.FindChanged(json, type) is { } changed)
            throw Refusal(changed, "it has no setter");
    }

    private static NotSupportedException Refusal(PropertyInfo property, string reason) =>
        new(
            $"A read would not set {ValueJson.NameOf(property.DeclaringType!)}.{property.Name}, because {reason}. "
                + "Give it a public setter, an init accessor or a parameter of the constructor, or mark it [JsonIgnore]."
        );

    /// <summary>A native program has no code to look at, and knows only its automatic properties.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "A getter keeps the field that it reads.")]
    private static bool ShowsField(PropertyInfo property) =>
        RuntimeFeature.IsDynamicCodeSupported
            ? Getters.FindField(property) is not null
            : property.GetMethod?.IsDefined(typeof(CompilerGeneratedAttribute)) == true;

    private void Visit(JsonTypeInfo type, HashSet<Type> seen)
    {
        if (type.Kind == JsonTypeInfoKind.None || !seen.Add(type.Type))
            return;
        List<Type?> parts =
        [
            type.ElementType,
            .. type.PolymorphismOptions?.DerivedTypes.Select(each => each.DerivedType) ?? [],
        ];
        foreach (var member in type.Properties.Where(member => member.Get is not null))
        {
            if (!ValueJson.IsRead(member, type))
                NoteUnread(member);
            else if (member.CustomConverter is null)
                parts.Add(member.PropertyType);
        }

        foreach (var part in parts.OfType<Type>())
        {
            if (type.Options.TryGetTypeInfo(part, out var described))
                Visit(described, seen);
        }
    }

    private void NoteUnread(JsonPropertyInfo member)
    {
        if (
            member.AttributeProvider is not PropertyInfo property
            || property.GetCustomAttribute<JsonIgnoreAttribute>()?.Condition == JsonIgnoreCondition.WhenReading
        )
            return;
        if (property.SetMethod is { IsPublic: false })
            _withHiddenSetter ??= property;
        else if (ShowsField(property))
            _withoutSetter.TryAdd(member.Name, property);
    }

    private PropertyInfo? FindChanged(byte[] json, JsonTypeInfo type)
    {
        byte[] again;
        try
        {
            again = JsonSerializer.SerializeToUtf8Bytes(JsonSerializer.Deserialize(json, type), type);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            return null; // every read of this type fails too, so no update can store a wrong value
        }

        var options = new JsonDocumentOptions { MaxDepth = type.Options.MaxDepth };
        return json.AsSpan().SequenceEqual(again)
            ? null
            : FindChanged(JsonElement.Parse(json, options), JsonElement.Parse(again, options));
    }

    /// <summary>Other differences do not count, because a computed property can depend on the time.</summary>
    private PropertyInfo? FindChanged(JsonElement written, JsonElement read)
    {
        if (written.ValueKind == JsonValueKind.Array && read.ValueKind == JsonValueKind.Array)
            return written
                .EnumerateArray()
                .Zip(read.EnumerateArray(), FindChanged)
                .FirstOrDefault(each => each is not null);
        if (written.ValueKind != JsonValueKind.Object || read.ValueKind != JsonValueKind.Object)
            return null;
        var others = read.EnumerateObject()
            .ToLookup(member => member.Name, member => member.Value, StringComparer.Ordinal);
        foreach (var member in written.EnumerateObject())
        {
            var other = others[member.Name].FirstOrDefault();
            if (
                _withoutSetter.TryGetValue(member.Name, out var property)
                && (other.ValueKind == JsonValueKind.Undefined || !JsonElement.DeepEquals(member.Value, other))
            )
                return property;
            if (FindChanged(member.Value, other) is { } changed)
                return changed;
        }

        return null;
    }
}
