using System.Collections;
using System.Collections.Concurrent;

namespace GrainDb.Providers.Storage;

/// <summary>Changes an <see cref="ICollection{T}"/> whose type of items is known only when the program runs.</summary>
internal abstract class MutableCollection
{
    private static readonly ConcurrentDictionary<Type, MutableCollection?> Known = [];

    public static bool CanBe(Type type) => !type.IsArray && Find(type) is not null;

    /// <summary>Does nothing to a collection that cannot be changed.</summary>
    public static void Clear(object collection) => TryFill(collection, Array.Empty<object>());

    /// <summary>Replaces the items of a collection, which so keeps its comparer.</summary>
    public static bool TryFill(object? collection, IEnumerable items) =>
        collection is not null && Find(collection.GetType())?.TryReplace(collection, items) == true;

    protected abstract bool TryReplace(object collection, IEnumerable items);

    private static MutableCollection? Find(Type type) =>
        Known.GetOrAdd(type, static type =>
            type.GetInterfaces()
                .Append(type)
                .FirstOrDefault(each => each.IsGenericType && each.GetGenericTypeDefinition() == typeof(ICollection<>))
                is { } found
                ? (MutableCollection?)Activator.CreateInstance(typeof(Of<>).MakeGenericType(found.GenericTypeArguments))
                : null
        );

    private sealed class Of<T> : MutableCollection
    {
        protected override bool TryReplace(object collection, IEnumerable items)
        {
            var typed = (ICollection<T>)collection;
            if (typed.IsReadOnly)
                return false;
            if (ReferenceEquals(collection, items))
                return true;
            if (typed.Count > 0)
                typed.Clear();
            foreach (var item in items)
                typed.Add((T)item);
            return true;
        }
    }
}
