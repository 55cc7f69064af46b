using System.Buffers.Binary;
using System.Collections;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using GrainDb.Client.Core.Queries;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace GrainDb.Providers.Storage;

/// <summary>Which serializer sets a stored member.</summary>
internal enum SetBy
{
    /// <summary>Orleans' own serializer, and <see cref="StateSerializer"/>.</summary>
    Both,

    /// <summary>A public member without a public setter. Orleans' serializer at most fills its initial value.</summary>
    OursIfPublic,

    /// <summary>A member that is not public. Orleans' serializer neither writes nor reads it.</summary>
    OursOnly,

    /// <summary>A computed or ignored member. A read at most fills the object that its getter returns.</summary>
    Neither,

    /// <summary>The class lacks the member.</summary>
    Unknown,
}

/// <summary>Sets a member of a state that Newtonsoft.Json would not set, or not in the right way.</summary>
internal sealed class MemberAccess(IValueProvider usual, Action<object, object?> set, SetBy setBy) : IValueProvider
{
    private const BindingFlags Own =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private SetBy SetBy => setBy;

    public static SetBy WhoSets(JsonObjectContract owner, JsonProperty member)
    {
        if (member.Ignored)
            return SetBy.Neither;
        if (StateContracts.IsArgument(owner, member))
            return SetBy.Both;
        return (member.ValueProvider as MemberAccess)?.SetBy ?? (member.Writable ? SetBy.Both : SetBy.Neither);
    }

    /// <summary>The field that holds the member's value; null if the getter computes it.</summary>
    public static FieldInfo? FindField(JsonProperty member) => FindField(MemberOf(member), out _);

    public static bool CanRestore(JsonProperty member) =>
        FindField(member) is { } field
            ? !field.IsDefined(typeof(NonSerializedAttribute))
            : MemberOf(member) is PropertyInfo { CanWrite: true };

    /// <summary>Lets a read set a public member.</summary>
    public static void Restore(JsonProperty member, JsonObjectContract owner)
    {
        if (member.Writable)
            SpareSetter(member);
        else if (member.Readable)
            TryAddSetter(member, SetBy.OursIfPublic, fillsInitial: StateContracts.HasArguments(owner));
    }

    /// <summary>Lets the serializer write and read a member that is not public.</summary>
    public static bool TryRestorePrivate(JsonProperty member) =>
        member.Readable =
            MemberOf(member) is not PropertyInfo { CanRead: false }
            && TryAddSetter(member, SetBy.OursOnly, fillsInitial: false);

    public object? GetValue(object target) => usual.GetValue(target);

    public void SetValue(object target, object? value) => set(target, value);

    private static MemberInfo? MemberOf(JsonProperty member) =>
        member.UnderlyingName is { } name
            ? member.DeclaringType?.GetMember(name, Own).FirstOrDefault(each => each is FieldInfo or PropertyInfo)
            : null;

    /// <summary>
    /// A setter with code may refuse a null or a 0, or pass it on to another member. It gets such a value only if the
    /// member has another one.
    /// </summary>
    private static void SpareSetter(JsonProperty member, Action<object, object?>? set = null, SetBy by = SetBy.Both)
    {
        var usual = member.ValueProvider!;
        var hasCode =
            MemberOf(member) is PropertyInfo { CanRead: true, SetMethod: { } setter }
            && !setter.IsDefined(typeof(CompilerGeneratedAttribute));
        if (!hasCode && set is null)
            return;
        set ??= usual.SetValue;
        var none = Expressions.DefaultOf(member.PropertyType!);
        member.ValueProvider = new MemberAccess(usual, SetIfOther, by);

        void SetIfOther(object target, object? value)
        {
            if (!Equals(value, none) || !Equals(usual.GetValue(target), none))
                set(target, value);
        }
    }

    /// <param name="member">It has no setter yet.</param>
    /// <param name="by">What kind of member it is.</param>
    /// <param name="fillsInitial">
    /// After a constructor with arguments, Newtonsoft.Json brings a new collection, which lacks the initial comparer.
    /// </param>
    private static bool TryAddSetter(JsonProperty member, SetBy by, bool fillsInitial)
    {
        if (!CanRestore(member))
            return false;
        var own = MemberOf(member);
        var field = FindField(own, out var isCopy);
        if (field is not null && !isCopy)
            member.ValueProvider = new MemberAccess(member.ValueProvider!, SetField, by);
        else if (own is PropertyInfo { CanWrite: true } property)
            SpareSetter(member, property.SetValue, by);
        else
        {
            member.ValueProvider = new MemberAccess(member.ValueProvider!, SetField, by);
            member.ObjectCreationHandling = ObjectCreationHandling.Replace; // else it would fill the getter's copy
        }

        member.Writable = true;
        return true;

        void SetField(object target, object? value)
        {
            var fits = value is null || (!isCopy && field!.FieldType.IsInstanceOfType(value));
            if (value is IEnumerable items && (fillsInitial || !fits))
            {
                var initial = field!.GetValue(target) ?? (fits ? null : NewOrNull(field.FieldType));
                if (MutableCollection.TryFill(initial, items))
                    value = initial;
                else if (!field.FieldType.IsInstanceOfType(value))
                    return; // a copy of an immutable collection, which only its own stored member restores
            }

            field!.SetValue(target, value);
        }
    }

    private static object? NewOrNull(Type type) => type.GetConstructor(Type.EmptyTypes)?.Invoke(parameters: null);

    /// <summary>
    /// Reads the getter's code, because a field's name proves nothing. States that Orleans' serializer has written have
    /// the value of <c>Balance => _balance</c> only under the public name.
    /// </summary>
    /// <param name="member">A field or a property.</param>
    /// <param name="isCopy">Whether the getter shows a collection by a call such as <c>AsReadOnly</c>.</param>
    private static FieldInfo? FindField(MemberInfo? member, out bool isCopy)
    {
        isCopy = false;
        if (member is not PropertyInfo property)
            return member as FieldInfo;
        ReadOnlySpan<byte> code = property.GetMethod?.GetMethodBody()?.GetILAsByteArray();
        code = code.TrimStart((byte)OpCodes.Nop.Value);
        if (code.Length < 7 || code[0] != OpCodes.Ldarg_0.Value || code[1] != OpCodes.Ldfld.Value)
            return null;
        var generic = property.DeclaringType!.GenericTypeArguments;
        var field = property.Module.ResolveField(BinaryPrimitives.ReadInt32LittleEndian(code[2..]), generic, null)!;
        code = code[6..];
        if (Returns(code))
            return property.PropertyType.IsAssignableFrom(field.FieldType) ? field : null;

        isCopy =
            code.Length > 5
            && (code[0] == OpCodes.Call.Value || code[0] == OpCodes.Callvirt.Value)
            && Returns(code[5..])
            && MutableCollection.CanBe(field.FieldType)
            && property.Module.ResolveMethod(BinaryPrimitives.ReadInt32LittleEndian(code[1..]), generic, null)
                is { Name: "AsReadOnly" or "ToList" or "ToArray" or "ToImmutableArray" or "ToImmutableList" } method
            && StoredMembers.IsOfDotNet(method.DeclaringType!);
        return isCopy ? field : null;
    }

    /// <summary>A getter with braces in a Debug build ends with <c>stloc.0, br.s 0, ldloc.0, ret</c>.</summary>
    private static bool Returns(ReadOnlySpan<byte> code) => code is [0x2A] or [0x0A, 0x2B, 0x00, 0x06, 0x2A];
}
