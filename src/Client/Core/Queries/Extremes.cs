using System.Linq.Expressions;
using System.Text.Json.Nodes;
using static GrainDb.Client.Core.Queries.Conditions;

namespace GrainDb.Client.Core.Queries;

/// <summary>Makes a minimum or a maximum, as LINQ has it, of the first matches of orders.</summary>
internal static class Extremes
{
    /// <summary>
    /// Conditions for the values that count, within each of which the stored order is that of C#. They leave out null.
    /// Bounds do that where they can, because an index then passes no entry of null.
    /// </summary>
    public static IEnumerable<JsonObject> KindsOf(StoredPlace place)
    {
        // A row without such a member is first in the order, but a read gives it any value, such as the present.
        if (place.HasVaryingDefault)
            place = place with { Missing = new object?[place.Missing.Length] };
        var scalars = place.Scalars;
        yield return scalars.IsTime ? AllLike(() => "2000-01-01T00:00:00Z")
        : scalars.IsNumber ? AllLike(() => 0)
        : place.Shape.Plain == typeof(bool) ? Test(place, "ne", operand: null)
        : OrderFields.RanksOf(place) is { } ranks ? NamesAndNumbers(place, ranks)
        : Test(place, "gte", "");
        foreach (var text in scalars.HasInfinity ? (string[])["NaN", "-Infinity", "Infinity"] : [])
            yield return Test(place, "eq", text);

        JsonObject AllLike(Func<JsonNode> sample) =>
            Join("or", Test(place, "lt", sample()), Test(place, "gte", sample()));
    }

    /// <summary>The member of a value that was read. So a time keeps its offset, and a decimal its scale.</summary>
    public static TMember Read<TMember>(LambdaExpression member, object? value) =>
        (TMember)
            Expressions.Evaluate(
                Expressions.Replace(
                    member.Body,
                    member.Parameters[0],
                    Expression.Constant(value, member.Parameters[0].Type)
                )
            )!;

    /// <exception cref="InvalidOperationException">There is none, and the type has no null.</exception>
    public static TMember Choose<TMember>(List<TMember> found, bool isMax, LambdaExpression member) =>
        found is [] && default(TMember) is not null
            ? throw new InvalidOperationException(
                $"No match has a value for {member.Body}. Cast it to {typeof(TMember).Name}? to get null instead."
            )
            : (isMax ? found.Max() : found.Min())!;

    /// <summary>A name that the enum lacks has no number, and would always be the greatest.</summary>
    private static JsonObject NamesAndNumbers(StoredPlace place, JsonObject ranks) =>
        Join(
            "and",
            Test(place, "ne", operand: null),
            AnyOf([Not(Test(place, "gte", "")), .. ranks.Select(each => Test(place, "eq", each.Key))])
        );
}
