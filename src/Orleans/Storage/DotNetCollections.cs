using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using Newtonsoft.Json.Serialization;

namespace GrainDb.Providers.Storage;

/// <summary>Mends the contracts of .NET's collections that Newtonsoft.Json restores wrongly.</summary>
internal static class DotNetCollections
{
    /// <summary>A stack is written from its top, and is created by pushing the first item first.</summary>
    public static void KeepOrder(JsonArrayContract contract)
    {
        var type = contract.UnderlyingType;
        var (kind, items) = (KindOf(type), type.GenericTypeArguments);
        Func<object?[], object> create;
        if (kind == typeof(Stack<>) || kind == typeof(ConcurrentStack<>))
            create = type.GetConstructor([typeof(IEnumerable<>).MakeGenericType(items)])!.Invoke;
        else if (kind == typeof(ImmutableStack<>) || kind == typeof(IImmutableStack<>))
        {
            var method = typeof(ImmutableStack).GetMethod(nameof(ImmutableStack.CreateRange))!.MakeGenericMethod(items);
            create = arguments => method.Invoke(obj: null, arguments)!;
        }
        else
            return;

        contract.HasParameterizedCreator = true;
        contract.OverrideCreator = arguments =>
        {
            ArrayList.Adapter((IList)arguments[0]!).Reverse();
            return create(arguments);
        };
    }

    /// <summary>
    /// Of a <see cref="Memory{T}"/>, only its length would be stored. Its items become a further member, and not its
    /// whole JSON, because Orleans' serializer expects an object.
    /// </summary>
    public static bool TryStoreItems(JsonObjectContract contract)
    {
        var type = Nullable.GetUnderlyingType(contract.UnderlyingType) ?? contract.UnderlyingType;
        if (KindOf(type) != typeof(Memory<>) && KindOf(type) != typeof(ReadOnlyMemory<>))
            return false;
        var array = type.GenericTypeArguments[0].MakeArrayType();
        var items = new JsonProperty
        {
            PropertyName = "Items",
            PropertyType = array,
            DeclaringType = type,
            Readable = true,
            ValueProvider = new Items(type),
        };
        contract.Properties.Add(items);
        contract.CreatorParameters.Add(items);
        contract.OverrideCreator = type.GetConstructor([array])!.Invoke;
        return true;
    }

    private static Type? KindOf(Type type) => type.IsGenericType ? type.GetGenericTypeDefinition() : null;

    private sealed class Items(Type memory) : IValueProvider
    {
        public object? GetValue(object target) =>
            memory.GetMethod(nameof(Memory<>.ToArray))!.Invoke(target, parameters: null);

        public void SetValue(object target, object? value) => throw new NotSupportedException();
    }
}
