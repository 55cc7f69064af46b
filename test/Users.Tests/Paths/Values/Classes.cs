using System.Collections.ObjectModel;

namespace GrainDb.Paths.Tests.Values;

// Types as applications write them.
#pragma warning disable CA1051 // Public fields are the subject.
#pragma warning disable CA1000 // Static members of generic types.

public sealed class Point
{
    public required int X;

    public override string ToString() => $"{X}";
}

public sealed class Account
{
    public int Balance { get; private set; }

    public List<int> Lines { get; } = [0];

    public Account Book(int amount)
    {
        Balance += amount;
        Lines.Add(amount);
        return this;
    }

    public override string ToString() => $"{Balance}: {string.Join(' ', Lines)}";
}

public record Animal(string Name);

public record Dog(string Name, int Age) : Animal(Name);

public record Pair<TA, TB>(TA First, TB Second);

public readonly record struct ValuePair<TA, TB>(TA First, TB Second);

public class Fields<TA, TB>
{
    public readonly TB Second = default!;
    public TA First = default!;

    public Fields() { }

    public Fields(TB second) => Second = second;
}

public class Setters<T>
{
    public T Hidden { get; private set; } = default!;

    public void Set(T value) => Hidden = value;
}

public sealed class MoreSetters<TA, TB> : Setters<TA>
{
    public TB Internal { get; internal init; } = default!;
}

/// <summary>Its only constructor without parameters is private.</summary>
public sealed class Entity<T>
{
    private Entity() => Id = default!;

    private Entity(T id) => Id = id;

    public T Id { get; }

    public static Entity<T> Of(T id) => new(id);
}

/// <summary>The parameter of its constructor fits no member.</summary>
public sealed class Renamed<T>(T other)
{
    public T Value { get; } = other;
}

public sealed class Collections<T>
{
    private readonly List<T> _viewed = [];
    private readonly Stack<T> _copied = new();
    private List<T>? _lazy;

    public List<T> Own { get; } = [default!];

    public IReadOnlyList<T> Viewed => [.. _viewed];

    public IReadOnlyList<T> Copied => Array.AsReadOnly(_copied.ToArray());

    public List<T> Lazy => _lazy ??= [];

    public IEnumerable<T> Computed => Own.Take(1);

    public int Count => Own.Count;

    public static Collections<T> Of(Func<List<T>> items)
    {
        var made = new Collections<T>();
        made.Own.Clear();
        made.Own.AddRange(items());
        made._viewed.AddRange(items());
        items().ForEach(made._copied.Push);
        made.Lazy.AddRange(items());
        return made;
    }
}

public interface IHolder<out T>
{
    T First { get; }
}

public abstract record Holder<T>(T First) : IHolder<T>;

public record Two<T>(T First, T Second) : Holder<T>(First);

public sealed record Three<T>(T First, T Second, T Third) : Two<T>(First, Second);

/// <summary>No reader can know its second type argument.</summary>
public sealed record Mixed<T, TOther>(T First, TOther Other) : Holder<T>(First);

public sealed class Secret<T>
{
    private T _value = default!;

    public static Secret<T> Of(T value) => new() { _value = value };

    public override string ToString() => $"{_value}";
}

/// <summary>Shows its items through code that no read can undo.</summary>
public sealed class Reversed<T>
{
    private readonly List<T> _items = [];

    public int Id { get; set; }

    public IReadOnlyList<T> Items => [.. Enumerable.Reverse(_items)];

    public static Reversed<T> Of(List<T> items)
    {
        var made = new Reversed<T>();
        made._items.AddRange(items);
        return made;
    }
}

public sealed class Page<T>(IList<T> items) : Collection<T>(items)
{
    public Page()
        : this([]) { }

    public int Total { get; set; }
}
