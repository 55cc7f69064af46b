using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace GrainDb.Client.Core.Values;

/// <summary>Reads the collections that the serializer writes, and then reads upside down or not at all.</summary>
[RequiresUnreferencedCode(ValueJson.NeedsReflection)]
[RequiresDynamicCode(ValueJson.NeedsReflection)]
internal static class BuiltCollections
{
    /// <summary>The builders below, by the collection that they return.</summary>
    private static readonly Dictionary<Type, MethodInfo> Builders = new Delegate[]
    {
        ToStack<int>,
        ToConcurrentStack<int>,
        ToImmutableStack<int>,
        ToIImmutableStack<int>,
        ToConcurrentBag<int>,
        ToReadOnlyCollection<int>,
        ToReadOnlyObservable<int>,
        ToReadOnlySet<int>,
        ToIReadOnlySet<int>,
        ToFrozenSet<int>,
        ToReadOnlyDictionary<int, int>,
        ToFrozenDictionary<int, int>,
    }.ToDictionary(
        build => build.Method.ReturnType.GetGenericTypeDefinition(),
        build => build.Method.GetGenericMethodDefinition()
    );

    private static readonly ConcurrentDictionary<Type, string?> LostMembers = new();

    /// <returns>Null for a type that needs none.</returns>
    public static JsonConverter? FindConverter(JsonTypeInfo plain)
    {
        if (FindBuilder(plain.Type) is not { } build)
            return null;
        var read = build.GetParameters()[0].ParameterType;
        return (JsonConverter?)
            Activator.CreateInstance(
                typeof(Converter<,>).MakeGenericType(plain.Type, read),
                plain,
                build.CreateDelegate(typeof(Func<,>).MakeGenericType(read, plain.Type))
            );
    }

    /// <summary>Whether a read can create a collection of this type.</summary>
    public static bool CanCreate(Type collection)
    {
        if (FindBuilder(collection) is not null)
            return true;
        try
        {
            var type = JsonSerializerOptions.Web.GetTypeInfo(collection);
            if (type.Kind != JsonTypeInfoKind.None)
                _ = JsonSerializer.Deserialize(type.Kind == JsonTypeInfoKind.Enumerable ? "[]" : "{}", type);
            return true;
        }
        catch (Exception exception) when (exception is NotSupportedException or InvalidOperationException)
        {
            return false;
        }
    }

    /// <summary>A collection is stored as its items, so one with members of its own would lose them.</summary>
    public static void RefuseMembers(JsonTypeInfo plain)
    {
        if (plain.Type.IsInterface || (plain.Type.IsSealed && ReflectedTypes.IsOfFramework(plain.Type)))
            return;
        plain.OnSerializing += value =>
        {
            if (LostMembers.GetOrAdd(value.GetType(), FindLostMember) is { } name)
                throw new NotSupportedException(
                    $"{ValueJson.NameOf(value.GetType())} is a collection, so its member {name} would be lost. "
                        + "Keep the items in a member too, or mark it [JsonIgnore]."
                );
        };
    }

    private static MethodInfo? FindBuilder(Type type) =>
        type.IsConstructedGenericType
            ? Builders.GetValueOrDefault(type.GetGenericTypeDefinition())?.MakeGenericMethod(type.GenericTypeArguments)
            : null;

    private static string? FindLostMember(Type collection)
    {
        var ofCollections = collection
            .GetInterfaces()
            .Where(ReflectedTypes.IsOfFramework)
            .SelectMany(implemented => implemented.GetProperties())
            .Select(property => property.Name)
            .ToHashSet();
        return collection
            .GetMembers(BindingFlags.Public | BindingFlags.Instance)
            .Where(member => !ReflectedTypes.IsOfFramework(member.DeclaringType!))
            .Where(member => !ofCollections.Contains(member.Name) && !member.IsDefined(typeof(JsonIgnoreAttribute)))
            .FirstOrDefault(member =>
                member is FieldInfo || (member is PropertyInfo property && Getters.FindOwnField(property) is not null)
            )
            ?.Name;
    }

    // A stack is stored from its top.
    private static Stack<T> ToStack<T>(T[] items) => new(Enumerable.Reverse(items));

    private static ConcurrentStack<T> ToConcurrentStack<T>(T[] items) => new(Enumerable.Reverse(items));

    private static ImmutableStack<T> ToImmutableStack<T>(T[] items) =>
        ImmutableStack.CreateRange(Enumerable.Reverse(items));

#pragma warning disable CA1859 // The return type says which collection a builder is for.
    private static IImmutableStack<T> ToIImmutableStack<T>(T[] items) => ToImmutableStack(items);

    private static IReadOnlySet<T> ToIReadOnlySet<T>(HashSet<T> items) => items;
#pragma warning restore CA1859

    private static ConcurrentBag<T> ToConcurrentBag<T>(T[] items) => new(Enumerable.Reverse(items));

    private static ReadOnlyCollection<T> ToReadOnlyCollection<T>(T[] items) => new(items);

    private static ReadOnlyObservableCollection<T> ToReadOnlyObservable<T>(ObservableCollection<T> items) => new(items);

    private static ReadOnlySet<T> ToReadOnlySet<T>(HashSet<T> items) => new(items);

    private static FrozenSet<T> ToFrozenSet<T>(T[] items) => items.ToFrozenSet();

    private static ReadOnlyDictionary<TKey, T> ToReadOnlyDictionary<TKey, T>(Dictionary<TKey, T> items)
        where TKey : notnull => new(items);

    private static FrozenDictionary<TKey, T> ToFrozenDictionary<TKey, T>(Dictionary<TKey, T> items)
        where TKey : notnull => items.ToFrozenDictionary();

    private sealed class Converter<TCollection, TRead>(JsonTypeInfo<TCollection> plain, Func<TRead, TCollection> build)
        : JsonConverter<TCollection>
        where TRead : IEnumerable
    {
        public override void Write(Utf8JsonWriter writer, TCollection value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value, plain);

        public override TCollection Read(
            ref Utf8JsonReader reader,
            Type typeToConvert,
            JsonSerializerOptions options
        ) => build(JsonSerializer.Deserialize(ref reader, options.GetTypeInfo<TRead>())!);
    }
}
