using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Numerics;
using System.Reflection;

namespace GrainDb.Paths.Tests.Values;

/// <summary>A random type, composed of <c>Classes.cs</c>, tuples and collections. It makes random values.</summary>
internal abstract class Shape
{
    public interface IUser
    {
        /// <param name="value">A value.</param>
        /// <param name="mayBeRefused">Whether it has a part that JSON cannot bring back.</param>
        Task UseAsync<T>(T value, bool mayBeRefused);
    }

    public static Shape Draw(Random random, int depth) =>
        depth == 0 ? Leaf(random)
        : random.Next(3) == 0 ? Draw(random, depth - 1).Join(Draw(random, random.Next(depth)))
        : Draw(random, depth - 1).Wrap();

    /// <summary>Shows all of a value: its classes, their fields, and the items of collections in their order.</summary>
    public static string Dump(object? value) =>
        value switch
        {
            null => "null",
            DateTimeOffset time => $"{time:O}",
            string or IFormattable => $"{value.GetType().Name} {value}",
            IEnumerable items when !value.GetType().Name.StartsWith("Page", StringComparison.Ordinal) =>
                $"[{string.Join(", ", items.Cast<object?>().Select(Dump))}]",
            _ when value.GetType().IsPrimitive => $"{value}",
            _ => value.GetType().Name + Dump(FieldsOf(value.GetType()).Select(field => field.GetValue(value))),
        };

    public abstract Task GiveAsync(IUser user);

    protected abstract Shape Wrap();

    protected abstract Shape Join(Shape second);

    protected abstract Shape JoinAfter<TFirst>(Func<TFirst> first, bool isLossy);

    private static IEnumerable<FieldInfo> FieldsOf(Type? type) =>
        type?.GetFields(
                BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly
            )
            .Concat(FieldsOf(type.BaseType))
        ?? [];

    private static Shape Leaf(Random random)
    {
        return random.Next(12) switch
        {
            0 => Of(() => random.NextInt64(long.MinValue, long.MaxValue)),
            1 => Of(() => (random.NextDouble() - 0.5) * 1e9),
            2 => Of(() => random.Next(3) == 0 ? (decimal?)null : random.Next() / 100m),
            3 => Of(() => DateTimeOffset.UnixEpoch.AddTicks(random.NextInt64(1L << 54))),
            4 => Of(() => (DayOfWeek)random.Next(7)),
            5 => Of(() => random.Next(2) == 0 ? ((int, bool)?)null : (random.Next(), true)),
            6 => Of(() => random.Next(2) == 0 ? new Animal(Text()) : new Dog(Text(), random.Next())),
            7 => Of(() => new Complex(random.Next(), random.Next())),
            8 when random.Next(3) == 0 => new Typed<BigInteger>(random, () => random.Next(), isLossy: true),
            9 => Of(() => Enumerable.Range(0, random.Next(4)).Select(_ => Text()).ToHashSet()),
            _ => Of(() => random.Next(5) == 0 ? null : Text()),
        };

        Shape Of<T>(Func<T> make) => new Typed<T>(random, make, isLossy: false);

        string Text() =>
            string.Concat(random.GetItems(["a", "Z", "\"", "\\", "\n", "é", "😀", "{}", "<"], random.Next(5)));
    }

    private sealed class Typed<T>(Random random, Func<T> make, bool isLossy) : Shape
    {
        public override Task GiveAsync(IUser user) => user.UseAsync(make(), isLossy);

        protected override Shape Wrap() =>
            random.Next(19) switch
            {
                0 => Next(Items),
                1 => Next(() => Items().ToArray()),
                2 => Next(() => new Stack<T>(Items())),
                3 => Next(() => new Queue<T>(Items())),
                4 => Next(() => ImmutableStack.CreateRange(Items())),
                5 => Next(() => new ConcurrentStack<T>(Items())),
                6 => Next(() => Items().ToImmutableArray()),
                7 => Next(() => Items().AsReadOnly()),
                8 => Next(() => Items().Index().ToDictionary(item => $"Key{item.Index}", item => item.Item)),
                9 => Next(() => new ReadOnlyDictionary<int, T>(Items().Index().ToDictionary())),
                10 => Next(() => Entity<T>.Of(make())),
                11 => Next(() => new Renamed<T>(make())),
                12 or 13 => Next(() => Collections<T>.Of(Items)),
                14 => Next<Holder<T>>(Derived),
                15 => Next<IHolder<T>>(Derived),
                16 => Next(Derived),
                17 => Next(() => (make(), 2, 3, 4, 5, 6, 7, make())),
                _ => random.Next(4) switch
                {
                    0 => Next(() => Secret<T>.Of(make()), loses: true),
                    1 => Next(() => new Page<T>(Items()) { Total = random.Next() }, loses: true),
                    2 => Next(() => Reversed<T>.Of(Items()), loses: true),
                    _ => Next<Holder<T>>(() => new Mixed<T, int>(make(), random.Next()), loses: true),
                },
            };

        protected override Shape Join(Shape second) => second.JoinAfter(make, isLossy);

        protected override Shape JoinAfter<TFirst>(Func<TFirst> first, bool isLossy) =>
            random.Next(7) switch
            {
                0 => Next(() => (first(), make()), isLossy),
                1 => Next(() => Tuple.Create(first(), make()), isLossy),
                2 => Next(() => KeyValuePair.Create(first(), make()), isLossy),
                3 => Next(() => new Pair<TFirst, T>(first(), make()), isLossy),
                4 => Next(() => new ValuePair<TFirst, T>(first(), make()), isLossy),
                5 => Next(() => new Fields<TFirst, T>(make()) { First = first() }, isLossy),
                _ => Next(
                    () =>
                    {
                        var made = new MoreSetters<TFirst, T> { Internal = make() };
                        made.Set(first());
                        return made;
                    },
                    isLossy
                ),
            };

        private Typed<TNext> Next<TNext>(Func<TNext> next, bool loses = false) => new(random, next, isLossy || loses);

        private List<T> Items() => [.. Enumerable.Range(0, random.Next(4)).Select(_ => make())];

        private Two<T> Derived() =>
            random.Next(2) == 0 ? new Two<T>(make(), make()) : new Three<T>(make(), make(), make());
    }
}
