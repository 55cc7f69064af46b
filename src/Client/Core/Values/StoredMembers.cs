using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace GrainDb.Client.Core.Values;

/// <summary>
/// Completes the description of a class or struct: public fields are stored, and a read sets what a put has stored.
/// </summary>
[RequiresUnreferencedCode(ValueJson.NeedsReflection)]
[RequiresDynamicCode(ValueJson.NeedsReflection)]
internal sealed class StoredMembers
{
    private const BindingFlags Declared =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private readonly JsonTypeInfo _type;

    /// <summary>The fields for which no stored or ignored member stands.</summary>
    private readonly List<FieldInfo> _hidden;

    /// <summary>The stored properties whose getters compute their values.</summary>
    private readonly List<JsonPropertyInfo> _computed = [];

    /// <summary>Why a value of this type would not come back; null if it does.</summary>
    private string? _loss;

    private StoredMembers(JsonTypeInfo type) => (_type, _hidden) = (type, [.. FieldsOf(type.Type)]);

    private string Name => ValueJson.NameOf(_type.Type);

    /// <param name="type">As the serializer describes it.</param>
    /// <param name="isTrial">Whether a read throws if it would lose something.</param>
    public static void Complete(JsonTypeInfo type, bool isTrial)
    {
        var members = new StoredMembers(type);
        var withoutSetter = type.Properties.Where(member => member.Set is null).ToList();
        foreach (var member in type.Properties)
            members.AddSetter(member);
        foreach (var field in FieldsOf(type.Type).Where(field => field.IsPublic))
            members.AddField(field);
        foreach (var member in members._computed)
            members.AddComputed(member, isTrial);
        members.AddConstructor();
        if (!isTrial)
        {
            withoutSetter.ForEach(member => ClasslessMembers.Allow(type, member));
            return;
        }

        members.CheckHiddenFields();
        if (members._loss is { } loss)
            type.OnDeserializing = _ => throw new NotSupportedException(loss);
    }

    /// <summary>The instance fields of a type and of its base classes.</summary>
    public static IEnumerable<FieldInfo> FieldsOf(Type? type) =>
        type is null
            ? []
            : type.GetFields(Declared).OrderBy(field => field.MetadataToken).Concat(FieldsOf(type.BaseType));

    private static bool IsSame(string one, string other) => one.Equals(other, StringComparison.OrdinalIgnoreCase);

    /// <summary>An override can have a getter alone, and inherit the setter.</summary>
    private static MethodInfo? FindSetter(PropertyInfo property) =>
        property.SetMethod
        ?? property.GetMethod?.GetBaseDefinition().DeclaringType?.GetProperty(property.Name, Declared)?.SetMethod;

    private static bool CanCreate(Type type) =>
        typeof(IEnumerable).IsAssignableFrom(type)
            ? BuiltCollections.CanCreate(type)
            : !(type.IsAbstract && ReflectedTypes.IsOfFramework(type));

    private void AddSetter(JsonPropertyInfo member)
    {
        var property = member.AttributeProvider as PropertyInfo;
        var field = property is null ? member.AttributeProvider as FieldInfo : Getters.FindField(property);
        if (field is not null)
            _hidden.Remove(field);
        if (property is not null && Getters.FindOwnField(property) is { } own)
            _hidden.Remove(own);

        // The serializer cannot populate through the converters of classes that may have subclasses.
        var isPopulated = member.ObjectCreationHandling == JsonObjectCreationHandling.Populate;
        if (isPopulated && !member.PropertyType.IsSealed && !typeof(IEnumerable).IsAssignableFrom(member.PropertyType))
            (member.ObjectCreationHandling, isPopulated) = (JsonObjectCreationHandling.Replace, false);
        var ignored = (member.AttributeProvider as MemberInfo)?.GetCustomAttribute<JsonIgnoreAttribute>();
        if (member.Get is null || member.Set is not null || isPopulated)
            return;
        if (ignored?.Condition == JsonIgnoreCondition.WhenReading)
            return;

        if (member.CustomConverter is null && !CanCreate(member.PropertyType))
        {
            if (field is not null && member.AssociatedParameter is null)
                _loss ??= $"A read cannot create the member {member.Name} of {Name}. Mark it [JsonIgnore].";
        }
        else if (property is not null && FindSetter(property) is { } setter)
        {
            member.Set = (target, value) =>
                setter.Invoke(target, BindingFlags.DoNotWrapExceptions, binder: null, [value], culture: null);
        }
        else if (field is not null)
        {
            member.Set = ReadOnlyMembers.SetField(field, member);
        }
        else if (property is not null)
        {
            _computed.Add(member);
        }
    }

    /// <summary><c>IncludeFields</c> would refuse a class that has a field and a property of one name.</summary>
    private void AddField(FieldInfo field)
    {
        if (_type.Properties.Any(member => field.Equals(member.AttributeProvider)))
            return;
        var isShown = !_hidden.Remove(field);
        var ignored = field.GetCustomAttribute<JsonIgnoreAttribute>()?.Condition;
        if (ignored == JsonIgnoreCondition.Always || typeof(Delegate).IsAssignableFrom(field.FieldType))
            return;
        var name = field.GetCustomAttribute<JsonPropertyNameAttribute>()?.Name
            ?? _type.Options.PropertyNamingPolicy!.ConvertName(field.Name);
        if (_type.Properties.Any(member => IsSame(member.Name, name)))
        {
            if (!isShown)
                _loss ??= $"Two members of {Name} have the name {name}. Give the field a [JsonPropertyName].";
            return;
        }

        var added = _type.CreateJsonPropertyInfo(field.FieldType, name);
        added.AttributeProvider = field;
        added.Get = ignored == JsonIgnoreCondition.WhenWriting ? null : field.GetValue;
        if (ignored != JsonIgnoreCondition.WhenReading)
            added.Set = field.IsInitOnly ? ReadOnlyMembers.SetField(field, added) : field.SetValue;
        if (ignored is JsonIgnoreCondition.WhenWritingNull or JsonIgnoreCondition.WhenWritingDefault)
        {
            var absent = field.FieldType.IsValueType ? Activator.CreateInstance(field.FieldType) : null;
            added.ShouldSerialize = (_, value) => !Equals(value, absent);
        }

        added.Order = field.GetCustomAttribute<JsonPropertyOrderAttribute>()?.Order ?? 0;
        added.NumberHandling = field.GetCustomAttribute<JsonNumberHandlingAttribute>()?.Handling;
        if (field.GetCustomAttribute<JsonConverterAttribute>() is { } converter)
            added.CustomConverter = converter.ConverterType is { } named
                ? (JsonConverter?)Activator.CreateInstance(named)
                : converter.CreateConverter(field.FieldType);
        _type.Properties.Add(added);
    }

    private void AddComputed(JsonPropertyInfo member, bool isTrial)
    {
        var property = (PropertyInfo)member.AttributeProvider!;
        var readsHidden = Getters.ReadsAny(property, _hidden);
        if (!_type.Type.IsValueType && Getters.UsesInstance(property))
            member.Set = ReadOnlyMembers.FillAtEnd(member, _type, readsHidden);
        if (isTrial && readsHidden)
            ReadOnlyMembers.Compare(
                member,
                _type,
                $"The member {member.Name} of {Name} depends on a private field, which a read would not set. "
                    + "Give it a setter, mark the field [JsonInclude], or mark the member [JsonIgnore]."
            );
    }

    /// <summary>Creates values whose public constructors the serializer cannot call.</summary>
    private void AddConstructor()
    {
        if (_type.CreateObject is not null || _type.Type.IsAbstract)
            return;
        var bound = _type.Properties.Count(member => member.AssociatedParameter is not null);
        if (_type.ConstructorAttributeProvider is ConstructorInfo chosen && chosen.GetParameters().Length == bound)
            return;
        if (_type.Type.GetConstructor(Declared, Type.EmptyTypes) is { } parameterless)
            _type.CreateObject = () =>
                parameterless.Invoke(BindingFlags.DoNotWrapExceptions, binder: null, parameters: null, culture: null);
        else if (_hidden.Count == 0)
            _type.CreateObject = () => RuntimeHelpers.GetUninitializedObject(_type.Type); // the read sets every field
    }

    /// <summary>A private field of a user's class can be a cache or a lock. So only a total loss is certain.</summary>
    private void CheckHiddenFields()
    {
        if (_hidden.Count == 0)
            return;
        var isRead = _type.Properties.Any(member =>
            member.Set is not null || member.AssociatedParameter is not null || member.Get is null
        );
        var isConstructed = _type.Properties.Any(member => member.AssociatedParameter is not null);
        var isPartlyRead = _type.Type.IsValueType && ReflectedTypes.IsOfFramework(_type.Type) && !isConstructed;
        if (!isRead || isPartlyRead)
            _loss ??=
                $"{Name} keeps its state in the field {_hidden[0].Name}, which a read would not set. "
                + "Use a public member or a [JsonConverter], or mark the member of this type [JsonIgnore].";
    }
}
