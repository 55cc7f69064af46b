using System.Linq.Expressions;

namespace GrainDb.Providers.Tests.Queries;

/// <summary>Draws values, and conditions as the compiler makes them.</summary>
internal sealed class RandomPurchases(Random random)
{
    private static readonly ParameterExpression Root = Expression.Parameter(typeof(Purchase), "p");

    public Purchase Next() =>
        new()
        {
            Customer = Any(Text(), Text(), null),
            Total = Number(),
            Tries = Number(),
            Rebate = Any<decimal?>(Number() / 2m, null),
            Weight = Number() / 10f,
            IsPaid = Any(true, false),
            Stage = (Stage)Number(),
            Named = (Stage)Number(),
            Placed = Time(),
            Tags = [.. Enumerable.Range(0, Number()).Select(_ => Text())],
            Lines = Enumerable.Range(0, Number()).Select(_ => new Position(Text(), Number())).ToList(),
            Gift = Any(new Position(Text(), Number()), null),
        };

    public Expression<Func<Purchase, bool>> Condition() =>
        Expression.Lambda<Func<Purchase, bool>>(Part(depth: 2), Root);

    private Expression Part(int depth) =>
        random.Next(depth == 0 ? 1 : 6) switch
        {
            3 => Expression.AndAlso(Part(depth - 1), Part(depth - 1)),
            4 => Expression.OrElse(Part(depth - 1), Part(depth - 1)),
            5 => Expression.Not(Part(depth - 1)),
            _ => new SameRoot().Visit(Comparison().Body),
        };

    private Expression<Func<Purchase, bool>> Comparison()
    {
        var (number, text, maybe, time, other) = (Number(), Text(), Any(Text(), null), Time(), Next());
        (string?[] texts, Stage[] stages, List<int> numbers) = ([text, maybe], [other.Stage], [number, Number()]);
        return Any<Expression<Func<Purchase, bool>>>(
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
            p => p.Gift != null && p.Gift.Amount == number
        );
    }

    private T Any<T>(params T[] items) => items[random.Next(items.Length)];

    private int Number() => random.Next(3);

    private string Text() => Any("", "ad", "ada", "Ada", "é\"}+");

    private DateTimeOffset Time() =>
        DateTimeOffset.UnixEpoch.AddSeconds(Number() / 2.0).ToOffset(TimeSpan.FromHours(Number()));

    private sealed class SameRoot : ExpressionVisitor
    {
        protected override Expression VisitParameter(ParameterExpression node) => node.Type == Root.Type ? Root : node;
    }
}
