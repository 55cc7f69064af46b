using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using GrainDb.Client.Core.Queries;

namespace GrainDb.Client.Core.Values;

/// <summary>
/// Finds members that would not come back through a user's <see cref="JsonTypeInfo"/>. Such a member is read with its
/// initial value, and the next update stores that. A property that is computed from others loses nothing.
/// </summary>
internal sealed class UnreadMembers
{
    private static readonly ConditionalWeakTable<JsonTypeInfo, UnreadMembers> Known = [];

    private readonly JsonTypeInfo _type;

    /// <summary>
    /// Read-only fields, and properties without a setter that read a field, by their stored names. A constructor may
    /// give them the same value again, so only a trial can tell.
    /// </summary>
    private readonly Dictionary<string, MemberInfo> _withoutSetter = [];

    /// <summary>Why no value of the type is written; null if it is.</summary>
    private string? _refusal;

    private UnreadMembers(JsonTypeInfo type)
    {
        _type = type;
        Visit(type, seen: []);
    }

    /// <summary>Whether a value can have an object of a subclass that <see cref="LosesSubclasses"/>.</summary>
    public bool MayLoseSubclass { get; private set; }

    /// <param name="type">It has been used, so that it no longer changes.</param>
    public static UnreadMembers Of(JsonTypeInfo type) => Known.GetValue(type, each => new(each));

    /// <summary>Whether an object of a class below this one would be stored as this one, without an error.</summary>
    public static bool LosesSubclasses(JsonTypeInfo type) =>
        type is { Kind: JsonTypeInfoKind.Object, PolymorphismOptions: null, Type.IsSealed: false }
        && !Expressions.IsOfFramework(type.Type);

    /// <exception cref="NotSupportedException">A member of this value would not come back, at any depth.</exception>
    public void Refuse(byte[] json)
    {
        if (_refusal is not null)
            throw new NotSupportedException(_refusal);
        if (_withoutSetter.Count > 0 && FindChanged(json, _type) is { } changed)
            throw new NotSupportedException(NotSet(changed, "it has no setter"));
    }

    private static string NameOf(MemberInfo member) => $"{ValueJson.NameOf(member.DeclaringType!)}.{member.Name}";

    private static string NotSet(MemberInfo member, string reason) =>
        $"A read would not set {NameOf(member)}, because {reason}. "
        + "Give it a public setter, an init accessor or a parameter of the constructor, or mark it [JsonIgnore].";

    /// <summary>Most classes are not sealed and have no subclass. Their values need no search.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "No value has a class that was trimmed.")]
    private static bool HasSubclass(Type declared) =>
        declared.IsAbstract
        || declared.IsGenericType
        || ValueShape.Try(declared.Assembly.GetTypes)?.Any(each => each.BaseType == declared) != false;

    /// <summary>Those of a tuple are left to <see cref="UnwrittenParts"/>.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "A trimmed field is merely not found.")]
    private static FieldInfo? FindUnwrittenField(JsonTypeInfo type) =>
        type.Kind != JsonTypeInfoKind.Object || type.Type.IsAssignableTo(typeof(ITuple))
            ? null
            : Array.Find(type.Type.GetFields(BindingFlags.Public | BindingFlags.Instance), field =>
                !field.IsDefined(typeof(JsonIgnoreAttribute))
                && !field.FieldType.IsAssignableTo(typeof(Delegate))
                && !type.Properties.Any(member =>
                    member.Get is not null
                    && field.Name.Equals(
                        (member.AttributeProvider as MemberInfo)?.Name ?? member.Name,
                        StringComparison.OrdinalIgnoreCase
                    )
                )
            );

    /// <summary>A native program has no code to look at, and knows only its automatic properties.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "A getter keeps the field that it reads.")]
    private static bool ReadsUnsetField(PropertyInfo property, JsonTypeInfo owner)
    {
        if (!RuntimeFeature.IsDynamicCodeSupported)
            return property.GetMethod?.IsDefined(typeof(CompilerGeneratedAttribute)) == true;
        var unset = StoredMembers.FieldsOf(owner.Type).Where(field => !field.IsPublic).ToList();
        foreach (var member in owner.Properties.Where(member => ValueJson.IsRead(member, owner)))
        {
            var set = member.AttributeProvider is PropertyInfo shown
                ? Getters.FindField(shown)
                : member.AttributeProvider as FieldInfo;
            unset.RemoveAll(field => set is not null && field.HasSameMetadataDefinitionAs(set));
        }

        return Getters.ReadsAny(property, unset);
    }

    private void Visit(JsonTypeInfo type, HashSet<Type> seen)
    {
        if (type is { Kind: JsonTypeInfoKind.None, ElementType: null } || !seen.Add(type.Type))
            return;
        MayLoseSubclass |= LosesSubclasses(type) && HasSubclass(type.Type);
        if (FindUnwrittenField(type) is { } field)
            _refusal ??=
                $"The field {NameOf(field)} would not be stored. Mark it [JsonInclude] or [JsonIgnore], or set "
                + "IncludeFields = true in JsonSourceGenerationOptions or JsonSerializerOptions.";

        List<Type?> parts =
        [
            type.ElementType,
            .. type.PolymorphismOptions?.DerivedTypes.Select(each => each.DerivedType) ?? [],
            .. type.UnionCases.Select(each => each.CaseType),
        ];
        foreach (var member in type.Properties.Where(member => member.Get is not null))
        {
            if (!ValueJson.IsRead(member, type))
                NoteUnread(member, type);
            else if (member.CustomConverter is null)
                parts.Add(member.PropertyType);
        }

        foreach (var part in parts.OfType<Type>())
        {
            if (type.Options.TryGetTypeInfo(part, out var described))
                Visit(described, seen);
        }
    }

    private void NoteUnread(JsonPropertyInfo member, JsonTypeInfo owner)
    {
        if (
            member.AttributeProvider is not MemberInfo declared
            || declared.GetCustomAttribute<JsonIgnoreAttribute>()?.Condition == JsonIgnoreCondition.WhenReading
        )
            return;
        if (declared is PropertyInfo { SetMethod.IsPublic: false })
            _refusal ??= NotSet(declared, "its setter is not public");
        else if (declared is not PropertyInfo property || ReadsUnsetField(property, owner))
            _withoutSetter.TryAdd(member.Name, declared);
    }

    private MemberInfo? FindChanged(byte[] json, JsonTypeInfo type)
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
    private MemberInfo? FindChanged(JsonElement written, JsonElement read)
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
                _withoutSetter.TryGetValue(member.Name, out var declared)
                && (other.ValueKind == JsonValueKind.Undefined || !JsonElement.DeepEquals(member.Value, other))
            )
                return declared;
            if (FindChanged(member.Value, other) is { } changed)
                return changed;
        }

        return null;
    }
}
