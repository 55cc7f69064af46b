using System.Collections;
using System.Linq.Expressions;
using System.Text.Json.Nodes;

namespace GrainDb.Shared.Queries;

/// <summary>
/// Translates a lambda into the JSON of a condition or a field. It refuses what would get another meaning there.
/// </summary>
internal sealed class QueryTranslator
{
    private const string Supported =
        "a condition compares members with values, and can have &&, ||, !, ordinal StartsWith, Contains and Any";

    private readonly Dictionary<ParameterExpression, StoredPlace> _roots = [];
    private readonly Expression _body;

    /// <param name="lambda">Takes a stored value.</param>
    /// <param name="shape">Of that value; null if it is no JSON of a known serializer.</param>
    public QueryTranslator(LambdaExpression lambda, ValueShape? shape)
    {
        ArgumentNullException.ThrowIfNull(lambda);
        var root = lambda.Parameters[0];
        _roots[root] = new(
            root,
            "$",
            shape ?? throw Expressions.Refuse(lambda, "the values are not JSON of a known serializer"),
            Missing: null
        );
        _body = lambda.Body;
    }

    /// <summary>Joins conditions in one flat list, because an index sees only those at the top.</summary>
    public static JsonObject Join(string word, params JsonNode[] conditions)
    {
        JsonNode?[] parts =
        [
            .. conditions
                .SelectMany(each =>
                    each is JsonObject { Count: 1 } && each[word] is JsonArray inner ? inner.ToArray() : [each]
                )
                .Select(each => each?.DeepClone()),
        ];
        return parts is [JsonObject only] ? only : new() { [word] = new JsonArray(parts) };
    }

    public JsonObject ToCondition() => Translate(_body);

    public JsonObject ToOrder() => Locate(_body).RequireOrder().ToField();

    public JsonObject ToIndexField()
    {
        if (
            Expressions.Unwrap(_body) is MethodCallExpression
            {
                Method.Name: "Select",
                Arguments: [var list, LambdaExpression { Parameters: [var element] } selector]
            }
        )
        {
            _roots[element] = Locate(list).Elements();
            return Locate(selector.Body).ToField();
        }

        var place = Locate(_body);
        return (place.Shape.FindElements() is null ? place : place.Elements()).ToField();
    }

    private static JsonObject Constant(bool holds) => Join(holds ? "and" : "or");

    private static JsonObject Test(StoredPlace place, string word, JsonNode? operand)
    {
        var json = place.ToField();
        json[word] = operand;
        return json;
    }

    private static bool IsOrdinal(IEnumerable values) =>
        values is HashSet<string> set
            ? StringComparer.IsWellKnownOrdinalComparer(set.Comparer!, out var ignoresCase) && !ignoresCase
            : values is (not ICollection<string>) or (IList<string> and not ISet<string>);

    private bool IsStored(Expression expression) => Expressions.Uses(expression, _roots.Keys);

    private JsonObject Translate(Expression condition) =>
        condition switch
        {
            _ when !IsStored(condition) => Constant((bool)Expressions.Evaluate(condition)!),
            BinaryExpression { NodeType: ExpressionType.AndAlso } both => Connect("and", both),
            BinaryExpression { NodeType: ExpressionType.OrElse } either => Connect("or", either),
            BinaryExpression comparison => Compare(comparison),
            UnaryExpression
            {
                NodeType: ExpressionType.Not,
                Operand: MemberExpression or ParameterExpression
            } negation => Flag(negation.Operand, isSet: false),
            UnaryExpression { NodeType: ExpressionType.Not } negation => new()
            {
                ["not"] = Translate(negation.Operand),
            },
            MethodCallExpression call when call.Method.DeclaringType?.Namespace?.Split('.')[0] == "System" => Call(
                call
            ),
            _ => Flag(condition, isSet: true),
        };

    /// <summary>As in C#, a left side that decides keeps the right one from being evaluated.</summary>
    private JsonObject Connect(string word, BinaryExpression sides)
    {
        var left = Translate(sides.Left);
        return JsonNode.DeepEquals(left, Constant(word == "or")) ? left : Join(word, left, Translate(sides.Right));
    }

    private JsonObject Flag(Expression flag, bool isSet)
    {
        if (
            flag is MemberExpression { Member.Name: "HasValue", Expression: { } owner }
            && Nullable.GetUnderlyingType(owner.Type) is not null
        )
            return Test(Locate(owner), isSet ? "ne" : "eq", operand: null);
        var place = Locate(flag);
        return Test(place, "eq", place.Write(isSet));
    }

    private JsonObject Compare(BinaryExpression comparison)
    {
        var isLeft = IsStored(comparison.Left);
        var word = comparison.NodeType switch
        {
            ExpressionType.Equal => "eq",
            ExpressionType.NotEqual => "ne",
            ExpressionType.LessThan => isLeft ? "lt" : "gt",
            ExpressionType.LessThanOrEqual => isLeft ? "lte" : "gte",
            ExpressionType.GreaterThan => isLeft ? "gt" : "lt",
            ExpressionType.GreaterThanOrEqual => isLeft ? "gte" : "lte",
            _ => throw Expressions.Refuse(comparison, Supported),
        };
        var place = Locate(isLeft ? comparison.Left : comparison.Right);
        var operand = place.Write(ValueOf(isLeft ? comparison.Right : comparison.Left, comparison));
        return word is "eq" or "ne" ? Test(place, word, operand)
            : operand is null ? Constant(holds: false)
            : Test(place.RequireOrder(), word, operand);
    }

    private JsonObject Call(MethodCallExpression call)
    {
        Expression[] operands = [.. call.Arguments.Prepend(call.Object).OfType<Expression>()];

        // A last argument that says what a query does anyway.
        if (
            operands is [_, _, var how]
            && !IsStored(how)
            && Expressions.Evaluate(how) is null or StringComparison.Ordinal
        )
            operands = operands[..2];
        var isOfText = call.Method.DeclaringType == typeof(string);
        return (call.Method.Name, operands) switch
        {
            ("StartsWith", [var text, var start]) when isOfText && IsStored(text) => Test(
                Locate(text),
                "startsWith",
                ValueOf(start, call)?.ToString() ?? throw Expressions.Refuse(call, "its argument is null")
            ),
            ("Contains", [var list, var item]) when !isOfText => Contains(call, Expressions.Unwrap(list), item),
            ("Any" or "Exists", [var list, LambdaExpression test]) when IsStored(list) => Any(call, list, test),
            _ => throw Expressions.Refuse(call, Supported),
        };
    }

    private JsonObject Contains(Expression call, Expression list, Expression item)
    {
        var place = IsStored(list) ? Locate(list).Elements() : Locate(item);
        if (IsStored(list))
            return Test(place, "eq", place.Write(ValueOf(item, call)));
        if (Expressions.Evaluate(list) is not IEnumerable values)
            throw Expressions.Refuse(call, "there is no list");
        if (!IsOrdinal(values))
            throw Expressions.Refuse(call, "its collection may not compare ordinally; pass an array");
        return Test(place, "in", new JsonArray([.. values.Cast<object?>().Select(place.Write)]));
    }

    private JsonObject Any(Expression call, Expression list, LambdaExpression test)
    {
        var isOfElement = !IsStored(test.Body);
        _roots[test.Parameters[0]] = Locate(list).Elements();
        var json = Translate(test.Body);
        _roots.Remove(test.Parameters[0]);
        return isOfElement && json.ContainsKey("path")
            ? json
            : throw Expressions.Refuse(call, "Any takes one comparison of the element with a value");
    }

    private object? ValueOf(Expression value, Expression whole) =>
        IsStored(value)
            ? throw Expressions.Refuse(whole, "both sides depend on the stored value")
            : Expressions.Evaluate(value);

    private StoredPlace Locate(Expression expression) =>
        Expressions.Unwrap(expression) switch
        {
            ParameterExpression root => _roots[root],
            MemberExpression { Expression: { } owner } access => Locate(owner).Member(access),
            _ => throw Expressions.Refuse(expression, Supported),
        };
}
