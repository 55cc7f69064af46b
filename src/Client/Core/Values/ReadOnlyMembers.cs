using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace GrainDb.Client.Core.Values;

/// <summary>
/// Setters for members that have none. A collection gets new content and stays the same object, so it keeps its
/// comparer and the handlers of its events.
/// </summary>
[RequiresUnreferencedCode(ValueJson.NeedsReflection)]
[RequiresDynamicCode(ValueJson.NeedsReflection)]
internal static class ReadOnlyMembers
{
    /// <summary>How many fields may lie between an object and a collection of its own.</summary>
    private const int MaxOwnDepth = 3;

    /// <summary>Sets the field that a member shows.</summary>
    public static Action<object, object?> SetField(FieldInfo field, JsonPropertyInfo member)
    {
        // A collection in a field of a read-only type may be one that all instances share.
        var fill = FindFill(field.FieldType);
        return (target, value) =>
        {
            if (value is not null && !field.FieldType.IsInstanceOfType(value))
                value = JsonSerializer.Deserialize(ToJson(member, value), field.FieldType, member.Options);
            if (value is null || fill?.Invoke(field.GetValue(target), value) != true)
                field.SetValue(target, value);
        };
    }

    /// <summary>
    /// Fills the collection that a getter returns: <c>_lines ??= []</c>. That waits until all else is read, because the
    /// getter may depend on other members.
    /// </summary>
    /// <returns>Null if the member is no such collection.</returns>
    public static Action<object, object?>? FillAtEnd(JsonPropertyInfo member, JsonTypeInfo owner, bool readsHidden)
    {
        if (ItemOf(member.PropertyType, typeof(IEnumerable<>)) is not { } item)
            return null;
        if (item.IsAbstract && !readsHidden)
            return null; // a view of other members, whose stored items may name no class
        if (member.PropertyType == typeof(string) || member.PropertyType.IsArray)
            return null;
        var fill = CreateFill(item);
        return AtEnd(owner, (target, value) =>
        {
            if (value is not null)
                fill(FindKept(member, target), value);
        });
    }

    /// <summary>Makes a read throw if a getter then gives something else than was stored.</summary>
    public static void Compare(JsonPropertyInfo member, JsonTypeInfo owner, string loss) =>
        member.Set += AtEnd(
            owner,
            (target, stored) =>
            {
                if (TryGet(member, target, out var read) && ToJson(member, read) != ToJson(member, stored))
                    throw new NotSupportedException(loss);
            },
            isLast: true
        );

    /// <summary>Returns a setter whose work waits until the whole object is read.</summary>
    private static Action<object, object?> AtEnd(JsonTypeInfo owner, Action<object, object?> set, bool isLast = false)
    {
        var read = new ConditionalWeakTable<object, object?>();
        Action<object> finish = target =>
        {
            if (read.TryGetValue(target, out var value) && read.Remove(target))
                set(target, value);
        };
        owner.OnDeserialized = isLast ? owner.OnDeserialized + finish : finish + owner.OnDeserialized;
        return read.AddOrUpdate;
    }

    private static string ToJson(JsonPropertyInfo member, object? value) =>
        JsonSerializer.Serialize(value, member.PropertyType, member.Options);

    /// <returns>Null if the getter computes its collection, or chooses one that is static.</returns>
    private static object? FindKept(JsonPropertyInfo member, object target) =>
        TryGet(member, target, out var shown) && shown is not null && Holds(target, shown, MaxOwnDepth) ? shown : null;

    private static bool Holds(object? holder, object collection, int depth) =>
        ReferenceEquals(holder, collection)
        || (
            depth > 0
            && holder is not (null or IConvertible)
            && StoredMembers
                .FieldsOf(holder.GetType())
                .Any(field => Holds(field.GetValue(holder), collection, depth - 1))
        );

    private static bool TryGet(JsonPropertyInfo member, object target, out object? value)
    {
        try
        {
            value = member.Get!(target);
            return true;
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            value = null;
            return false; // it computes from something that is not stored
        }
    }

    private static Type? ItemOf(Type collection, Type definition) =>
        collection
            .GetInterfaces()
            .Prepend(collection)
            .FirstOrDefault(type => type.IsConstructedGenericType && type.GetGenericTypeDefinition() == definition)
            ?.GenericTypeArguments[0];

    private static Func<object?, object, bool>? FindFill(Type collection) =>
        ItemOf(collection, typeof(ICollection<>)) is { } item ? CreateFill(item) : null;

    private static Func<object?, object, bool> CreateFill(Type item) =>
        new Func<object?, object, bool>(TryFill<int>)
            .Method.GetGenericMethodDefinition()
            .MakeGenericMethod(item)
            .CreateDelegate<Func<object?, object, bool>>();

    private static bool TryFill<T>(object? present, object read)
    {
        if (present is not ICollection<T> { IsReadOnly: false } collection || present is IList { IsFixedSize: true })
            return false;
        var items = ((IEnumerable<T>)read).ToList();
        if (collection.SequenceEqual(items))
            return true;
        collection.Clear();
        items.ForEach(collection.Add);
        return true;
    }
}
