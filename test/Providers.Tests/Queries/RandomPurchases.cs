using System.Linq.Expressions;

namespace GrainDb.Providers.Tests.Queries;

/// <summary>Draws values, and conditions as the compiler makes them.</summary>
internal sealed class RandomPurchases(Random random)
{
    private static readonly ParameterExpression Root = Expression.Parameter(typeof(Purchase), "p");

    public Purchase Next()
    {
        Position[] shared = [new(Text(), Number()), new(Text(), Number())];
        return new()
        {
            Customer = Any(Text(), Text(), null),
            Total = Number(),
            Tries = Number(),
            Rebate = Any<decimal?>(Number() / 2m, null),
            Weight = Number() / 10f,
            IsPaid = Any(true, false),
            Stage = (Stage)Number(),
            Named = (Stage)random.Next(-1, 4),
            Placed = Time(),
            Tags = [.. Enumerable.Range(0, Number()).Select(_ => Text())],
            Lines = Several(() => Any(shared)).ToList(),
            Gift = Any(shared[0], null),
            Address = Any(
                new Address
                {
                    Country = Any(Text(), null),
                    IsChecked = Any(true, false),
                    Floor = Number(),
                },
                null
            ),
            Roles = [.. Several(Text)],
            Stock = Several(Text).Distinct().ToDictionary(key => key, _ => Any(shared)),
            Grid = [.. Several(() => Several(Number))],
            Sizes = { Number(), Number() },
            Due = Any<DateTime?>(Clock(), Clock(), Clock(), null),
            Day = Clock(),
            Calls = [.. Several(Clock)],
            Note = Any(Text(), null),
        };
    }

    public EarlierPurchase NextEarlier() =>
        new(
            Any(Text(), null),
            (Stage)Number(),
            Time(),
            [.. Several(() => new EarlierPosition(Text()))],
            Any(new EarlierAddress(Any(Text(), null)), null),
            new DateTimeOffset(Clock().Ticks, TimeSpan.Zero).ToOffset(TimeSpan.FromMinutes(30 * random.Next(-28, 29)))
        );

    /// <summary>Each round has every kind of comparison, and some random trees of them.</summary>
    public IEnumerable<(Expression<Func<Purchase, bool>> Condition, Func<Purchase, bool> Holds)> Conditions(
        int rounds
    ) =>
        Enumerable
            .Range(0, rounds)
            .SelectMany(_ =>
                Comparisons().Select(Leaf).Concat(Enumerable.Range(0, 2 * rounds).Select(_ => Part(depth: 2)))
            )
            .Select(each => (Expression.Lambda<Func<Purchase, bool>>(each.Body, Root), each.Holds));

    /// <summary>Where one of these comparisons meets null or a missing item, <c>?.</c> would make it false.</summary>
    private static Drawn Leaf(Expression<Func<Purchase, bool>> comparison)
    {
        var guarded = Expression.TryCatch(
            TimeRule.Apply(comparison).Body,
            Expression.Catch(typeof(SystemException), Expression.Constant(false))
        );
        return new(new SameRoot().Visit(comparison.Body), comparison.Update(guarded, comparison.Parameters).Compile());
    }

    private Drawn Part(int depth)
    {
        if (depth == 0)
            return Leaf(Any(Comparisons()));
        var (one, other) = (Part(depth - 1), Part(random.Next(depth)));
        return random.Next(3) switch
        {
            0 => new(Expression.AndAlso(one.Body, other.Body), p => one.Holds(p) && other.Holds(p)),
            1 => new(Expression.OrElse(one.Body, other.Body), p => one.Holds(p) || other.Holds(p)),
            _ => new(Expression.Not(one.Body), p => !one.Holds(p)),
        };
    }

#pragma warning disable CA1860, CA1862, MA0020, MA0029 // Users write these forms too.
    private Expression<Func<Purchase, bool>>[] Comparisons()
    {
        var (number, text, maybe, time, other) = (Number(), Text(), Any(Text(), null), Time(), Next());
        (string?[] texts, Stage[] stages, List<int> numbers) = ([text, maybe], [other.Stage], [number, Number()]);
        var anyCase = new HashSet<string?>(texts, StringComparer.OrdinalIgnoreCase);
        var how = Any(StringComparison.Ordinal, StringComparison.OrdinalIgnoreCase);
        var (clock, clocks) = (Clock(), new List<DateTime> { Clock(), Clock(), Clock() });
        return
        [
            p => p.Customer == maybe,
            p => text != p.Customer,
            p => maybe == null || (p.Customer != null && p.Customer.StartsWith(maybe, StringComparison.Ordinal)),
            p => p.Total == number,
            p => number < p.Total,
            p => p.Total <= number - 0.5,
            p => p.Tries >= (long)number,
            p => p.Rebate > other.Rebate,
            p => p.Rebate == other.Rebate,
            p => !p.Rebate.HasValue || p.Rebate.Value < number,
            p => p.Weight >= other.Weight,
            p => p.IsPaid,
            p => p.Created > number,
            p => !p.IsOpen,
            p => p.Stage == Stage.New,
            p => p.Stage > other.Stage,
            p => p.Named != other.Named,
            p => p.Placed == time,
            p => p.Placed < time,
            p => texts.Contains(p.Customer),
            p => stages.Contains(p.Named),
            p => numbers.Contains(p.Total),
            p => texts.Contains("ada"),
            p => p.Tags.Contains(text),
            p => p.Lines.Any(line => line.Amount <= number),
            p => p.Lines.Any(line => line.Sku != text),
            p => p.Gift != null && p.Gift.Amount == number,
            p => p.Gift!.Amount <= number,
            p => p.Tries == number && numbers.Contains(p.Total),
            p => p.Address == null,
            p => p.Address!.Country == text,
            p => p.Address!.Floor == number,
            p => !p.Address!.IsChecked == true,
            p => p.Total == number == other.IsPaid,
            p => p.Total.Equals(number) || p.Named.Equals(other.Named) || p.Created.Equals((object)number),
            p => string.Equals(maybe, p.Customer, how),
            p => p.Customer!.Contains(text, how),
            p => p.Customer!.StartsWith(text, how),
            p => p.Customer!.EndsWith(text, how),
            p => p.Customer!.ToLowerInvariant() == text,
            p => p.Customer!.ToUpperInvariant().Contains(text),
            p => p.Customer!.Trim() == text,
            p => string.IsNullOrEmpty(p.Customer),
            p => string.IsNullOrWhiteSpace(p.Customer),
            p => anyCase.Contains(p.Customer),
            p => texts.Any(each => p.Tags.Contains(each, StringComparer.OrdinalIgnoreCase)),
            p => p.Tags.Any(),
            p => p.Tags.Length > number,
            p => p.Tags[number] == text,
            p => p.Lines.Count == number,
            p => p.Lines[1].Amount <= number,
            p => p.Lines.Any(line => numbers.Contains(line.Amount)),
            p => p.Lines.Any(line => line.Amount == number && line.Sku != text),
            p => p.Lines.All(line => line.Amount >= number),
            p => p.Lines.Where(line => line.Amount == number).Select(line => line.Sku).Contains(text),
            p => p.Roles.Contains("ada"),
            p => p.Roles.Contains(text),
            p => p.Roles.TrueForAll(role => role.StartsWith('a')),
            p => p.Roles.All(role => texts.Contains(role)),
            p => p.Stock.ContainsKey(text),
            p => p.Stock[text].Amount <= number,
            p => p.Stock.Count == number,
            p => p.Stock.Values.Any(line => line.Amount == number),
            p => p.Stock.Any(pair => pair.Key != text && pair.Value.Amount > 0),
            p => p.Grid.IsEmpty,
            p => p.Grid.Any(row => row.Contains(number)),
            p => p.Sizes.Contains(number),
            p => p.Named >= other.Named,
            p => other.Named > p.Named,
            p => p.Due == other.Due,
            p => p.Due != clock,
            p => p.Due < clock,
            p => p.Due >= clock,
            p => clock >= p.Day,
            p => p.Day > clock,
            p => clocks.Contains(p.Day),
            p => clocks.Any(each => p.Due == each),
            p => p.Calls.Contains(clock),
            p => p.Calls.Any(call => call != clock),
            p => p.Calls.Any(call => call < clock),
            p => p.Calls.All(call => call >= clock),
            p => p.Day.Date == clock.Date,
            p => p.Due!.Value.Date < clock,
            p => (p.Customer ?? "ada") == text,
            p => (p.Note ?? text) != "ada",
            p => (p.Note ?? p.Customer) == text,
            p => (p.Customer ?? text).ToLowerInvariant().StartsWith("ad", StringComparison.Ordinal),
            p => texts.Contains(p.Customer ?? text),
            p => (p.Rebate ?? number) > 0.5m,
            p => p.Rebate.GetValueOrDefault() == 0,
            p => (p.Gift ?? other.Gift ?? new Position("", 1)).Amount == number,
            p => p.Lines.Any(line => (line.Sku ?? "ada") == text),
            p => string.CompareOrdinal(p.Customer, maybe) < 0,
            p => 0 >= string.Compare(maybe, p.Note, StringComparison.Ordinal),
        ];
    }
#pragma warning restore CA1860, CA1862, MA0020, MA0029

    private T[] Several<T>(Func<T> draw) => [.. Enumerable.Range(0, Number()).Select(_ => draw())];

    private T Any<T>(params T[] items) => items[random.Next(items.Length)];

    private int Number() => random.Next(3);

    private string Text() => Any("", "ad", "ada", "Ada", " ", "Σ", "σ", "ς", "é\"}+");

    private DateTimeOffset Time() =>
        DateTimeOffset.UnixEpoch.AddSeconds(Number() / 2.0).ToOffset(TimeSpan.FromHours(Number()));

    /// <summary>
    /// Of any kind. New York repeats the hour from 1:00 on that day, and the hours differ by its offsets and Tokyo's.
    /// </summary>
    private DateTime Clock()
    {
        var time = new DateTime(2027, 11, 7, 0, 0, 0, DateTimeKind.Utc).AddHours(Any(-9, -7.5, 0, 1.5, 4, 5.5, 6.5));
        return Any(
            time,
            time.ToLocalTime(),
            new(time.Ticks, DateTimeKind.Local),
            new(time.Ticks, DateTimeKind.Unspecified)
        );
    }

    private sealed record Drawn(Expression Body, Func<Purchase, bool> Holds);

    private sealed class SameRoot : ExpressionVisitor
    {
        protected override Expression VisitParameter(ParameterExpression node) => node.Type == Root.Type ? Root : node;
    }
}
