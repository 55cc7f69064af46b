using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.Serialization;
using System.Text.Json.Serialization;

namespace GrainDb.Providers.Storage;

/// <summary>The members of a type that must come back from a serializer.</summary>
internal sealed class StoredMembers
{
    private const BindingFlags Own =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly ConcurrentDictionary<(Type Type, StoredAs Kind), StoredMembers> Known = [];

    private StoredMembers(Type type, StoredAs kind)
    {
        // The fields of .NET's collections also tell their past, such as a capacity. Only items count.
        var isCollection = type.IsAssignableTo(typeof(IEnumerable));
        for (var each = type; each is not null && !(isCollection && IsOfDotNet(each)); each = each.BaseType)
        {
            if (kind == StoredAs.Snapshot)
                Data.AddRange(
                    each.GetFields(Own)
                        .Where(field => IsOfDotNet(each) || !field.IsDefined(typeof(NonSerializedAttribute)))
                );
            else
                Add(each, kind);
        }

        Comparers =
        [
            .. type.GetProperties()
                .Where(each => isCollection && each.Name is "Comparer" or "KeyComparer" or "ValueComparer"),
        ];
    }

    public List<FieldInfo> Data { get; } = [];

    /// <summary>Fields that may be caches. If one differs, the <see cref="Getters"/> show whether it matters.</summary>
    public List<FieldInfo> Doubtful { get; } = [];

    public List<PropertyInfo> Getters { get; } = [];

    public PropertyInfo[] Comparers { get; }

    public static StoredMembers Of(Type type, StoredAs kind) =>
        Known.GetOrAdd((type, kind), static key => new(key.Type, key.Kind));

    /// <summary>Also the classes that the compiler makes for collection expressions and iterators.</summary>
    public static bool IsOfDotNet(Type type) =>
        type.IsArray
        || (type.Namespace is { } name && (name == "System" || name.StartsWith("System.", StringComparison.Ordinal)))
        || (type.Name.StartsWith('<') && type.IsAssignableTo(typeof(IEnumerable)));

    /// <summary>The field behind a property or a parameter has that name in angle brackets.</summary>
    public static string NameOf(MemberInfo member) => member.Name.TrimStart('<').Split('>')[0];

    private static bool IsIncluded(Attribute mark) =>
        mark is IdAttribute or DataMemberAttribute or JsonIncludeAttribute or Newtonsoft.Json.JsonPropertyAttribute;

    private static bool IsLeftOut(Type type, Attribute[] marks, StoredAs kind)
    {
        // The binary serializer of an old storage has stored it, whatever JSON is told.
        if (kind == StoredAs.Copy && marks.Any(mark => mark is IdAttribute))
            return false;
        // The contracts of Key and Blob store their bytes through another member, so those must still come back.
        var needsMark =
            (type.IsDefined(typeof(DataContractAttribute)) && type.Namespace != "GrainDb.Client")
            || type.GetCustomAttribute<Newtonsoft.Json.JsonObjectAttribute>()?.MemberSerialization
                == Newtonsoft.Json.MemberSerialization.OptIn;
        return (needsMark && !marks.Any(IsIncluded))
            || marks.Any(mark =>
                mark
                    is NonSerializedAttribute
                        or IgnoreDataMemberAttribute
                        or Newtonsoft.Json.JsonIgnoreAttribute
                        or JsonIgnoreAttribute { Condition: JsonIgnoreCondition.Always }
            );
    }

    /// <summary>Only a constructor sets such a field, so nothing would fill it again.</summary>
    private static bool IsFixed(FieldInfo field) =>
        field.Name.EndsWith(">P", StringComparison.Ordinal)
        || (field.IsInitOnly && (field.FieldType.IsValueType || field.FieldType == typeof(string)));

    private void Add(Type type, StoredAs kind)
    {
        var properties = type.GetProperties(Own)
            .Where(each => each.CanRead && each.GetIndexParameters().Length == 0)
            .ToList();
        foreach (var field in type.GetFields(Own))
        {
            var property = properties.Find(each => field.Name == $"<{each.Name}>k__BackingField");
            var isPlain = property?.GetMethod!.IsDefined(typeof(CompilerGeneratedAttribute)) == true;
            Attribute[] marks = [.. field.GetCustomAttributes(), .. property?.GetCustomAttributes() ?? []];
            var isLeftOut = !IsOfDotNet(type) && IsLeftOut(type, marks, kind);
            if (isPlain || isLeftOut)
                properties.Remove(property!);
            if (isLeftOut || field.FieldType.IsAssignableTo(typeof(Delegate)))
                continue;
            var isVisible = !field.IsPrivate || (isPlain && !property!.GetMethod!.IsPrivate);
            (isVisible || marks.Any(IsIncluded) || IsFixed(field) ? Data : Doubtful).Add(field);
        }

        Getters.AddRange(
            properties.Where(each =>
                !each.GetMethod!.IsPrivate
                && !each.PropertyType.IsByRefLike
                && !IsLeftOut(type, [.. each.GetCustomAttributes()], kind)
            )
        );
    }
}
