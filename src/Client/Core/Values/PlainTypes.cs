using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;

namespace GrainDb.Client.Core.Values;

/// <summary>
/// Finds the types of which every value can be read back, so that a put need not try that. Reading such a value runs no
/// code of the user that could depend on it. In doubt a type is not plain, which costs only time.
/// </summary>
[RequiresUnreferencedCode(ValueJson.NeedsReflection)]
[RequiresDynamicCode(ValueJson.NeedsReflection)]
internal static class PlainTypes
{
    private static readonly HashSet<Type> Scalars =
    [
        typeof(bool),
        typeof(byte),
        typeof(sbyte),
        typeof(short),
        typeof(ushort),
        typeof(int),
        typeof(uint),
        typeof(long),
        typeof(ulong),
        typeof(float),
        typeof(double),
        typeof(decimal),
        typeof(string),
        typeof(Guid),
        typeof(DateTime),
        typeof(DateTimeOffset),
        typeof(DateOnly),
        typeof(TimeOnly),
        typeof(TimeSpan),
    ];

    private static readonly HashSet<Type> Lists = [typeof(List<>), typeof(IList<>), typeof(IReadOnlyList<>)];

    private static readonly HashSet<Type> Maps = [typeof(Dictionary<,>), typeof(IReadOnlyDictionary<,>)];

    /// <summary>All that a constructor needs to copy its parameters into fields.</summary>
    private static readonly HashSet<OpCode> Copying =
    [
        OpCodes.Nop,
        OpCodes.Ldarg_0,
        OpCodes.Ldarg_1,
        OpCodes.Ldarg_2,
        OpCodes.Ldarg_3,
        OpCodes.Ldarg_S,
        OpCodes.Stfld,
        OpCodes.Ret,
    ];

    public static bool Has(Type type) => Has(type, outer: []);

    /// <summary>
    /// Whether JSON may have a local time at an end of the calendar. Its offset can put it outside, so that it is
    /// written but not read. This is the only value of a plain type that needs a trial.
    /// </summary>
    public static bool MayHaveExtremeTime(ReadOnlySpan<byte> json) =>
        json.IndexOf("0001-01-01T"u8) >= 0 || json.IndexOf("9999-12-31T"u8) >= 0;

    /// <param name="type">The type of a value or of a part of it.</param>
    /// <param name="outer">The types that contain it. One that contains itself can be too deep for a read.</param>
    private static bool Has(Type type, Type[] outer)
    {
        if (Scalars.Contains(type))
            return true;
        if (outer.Contains(type) || outer.Length > 16 || !HasOnlyNames(type))
            return false;
        if (type.IsEnum)
            return true;
        outer = [.. outer, type];
        if (FindContent(type) is { } content)
            return Has(content, outer);
        return IsPlainObject(type) && type.GetProperties().All(member => Has(member.PropertyType, outer));
    }

    /// <summary>Returns the type inside a collection or a nullable value; null for all other types.</summary>
    private static Type? FindContent(Type type)
    {
        if (type.IsSZArray)
            return type.GetElementType();
        if (!type.IsConstructedGenericType)
            return null;
        var definition = type.GetGenericTypeDefinition();
        if (definition == typeof(Nullable<>) || Lists.Contains(definition))
            return type.GenericTypeArguments[0];
        return Maps.Contains(definition) && type.GenericTypeArguments[0] == typeof(string)
            ? type.GenericTypeArguments[1]
            : null;
    }

    /// <summary>Whether it is sealed, and only has automatic properties that a read can set.</summary>
    private static bool IsPlainObject(Type type)
    {
        if (
            !type.IsSealed
            || ReflectedTypes.IsOfFramework(type)
            || !(type.IsValueType || type.BaseType == typeof(object))
        )
            return false;

        // The serializer has hooks, and takes a type for a collection, by its interfaces.
        if (
            type.GetInterfaces()
                .Any(each => !each.IsGenericType || each.GetGenericTypeDefinition() != typeof(IEquatable<>))
        )
            return false;
        var members = type.GetProperties();
        return members.All(member =>
                IsAutomatic(member.GetMethod) && IsAutomatic(member.SetMethod) && HasOnlyNames(member)
            )
            && StoredMembers.FieldsOf(type).Count() == members.Length
            && type.GetConstructors() is [var constructor]
            && IsPlain(constructor, members);
    }

    private static bool IsAutomatic(MethodInfo? accessor) =>
        accessor is { IsPublic: true, IsStatic: false } && accessor.IsDefined(typeof(CompilerGeneratedAttribute));

    /// <summary>Without parameters a constructor does the same for every value. With them it must only copy.</summary>
    private static bool IsPlain(ConstructorInfo constructor, PropertyInfo[] members)
    {
        var parameters = constructor.GetParameters();
        if (parameters is [])
            return true;
        return RuntimeFeature.IsDynamicCodeSupported
            && parameters.All(each =>
                members.Any(member => member.Name == each.Name && member.PropertyType == each.ParameterType)
            )
            && MethodCode
                .From([constructor], follow: _ => [])
                .All(step => Copying.Contains(step.Code) || IsConstructorOfObject(step));
    }

    private static bool IsConstructorOfObject(Instruction step) =>
        step.Code == OpCodes.Call && step.Operand is ConstructorInfo called && called.DeclaringType == typeof(object);

    /// <summary>Whether the serializer's attributes say no more than where a member is stored.</summary>
    private static bool HasOnlyNames(MemberInfo member) =>
        member
            .GetCustomAttributes<JsonAttribute>()
            .All(each => each is JsonPropertyNameAttribute or JsonPropertyOrderAttribute);
}
