using System.Globalization;
using System.Linq.Expressions;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.Unicode;

namespace GrainDb.Client.Core.Queries;

/// <summary>
/// Rewrites the database's refusal of a typed query for its author, who has written lambdas and no JSON. The database
/// still decides which index would fit. Only the message changes, never the code.
/// </summary>
internal static class RefusalText
{
    private const int MaxNameLength = 48;

    /// <summary>For a query of a keyspace; null if the message can stay.</summary>
    public static string? Rewrite(string code, string message, QueryText text, ValueShape? shape) =>
        Rewrite(
            code,
            message,
            text,
            shape,
            "CreateIndexAsync",
            Utf8.IsValid(text.Prefix.Span) ? Quote(Encoding.UTF8.GetString(text.Prefix.Span)) : "prefix"
        );

    /// <summary>Null if the message can stay.</summary>
    /// <param name="code">Of the refusal.</param>
    /// <param name="message">What the database has said.</param>
    /// <param name="text">The query.</param>
    /// <param name="shape">Of its values.</param>
    /// <param name="method">The method that creates an index.</param>
    /// <param name="keys">Its argument that names the keys, as C#.</param>
    public static string? Rewrite(
        string code,
        string message,
        QueryText text,
        ValueShape? shape,
        string method,
        string keys
    )
    {
        var start = message.IndexOf("PUT /v1/keyspaces/", StringComparison.Ordinal);
        if (code != "index_needed" || start < 0)
            return null;
        var end = message.LastIndexOf('}') + 1;
        var asked = JsonNode.Parse(message[message.IndexOf('{', start)..end])!["fields"]!.AsArray();
        string[] fields =
        [
            .. asked.SkipLast(text.Order.Length).Select(each => FindMember(each!, text, shape)).OfType<string>(),
            .. text.OrderLambdas.Select(each => Show(each.Body, each.Parameters[0])),
        ];
        var lambdas = string.Join(", ", fields.Select(each => $"x => {each}"));
        return $"{message[..start]}{method}({Quote(NameFor(keys, fields))}, {keys}, [{lambdas}]).{message[end..]}";
    }

    public static string Quote(string text) => JsonValue.Create(text).ToJsonString();

    /// <summary>The lambda's body for a field of a condition. Null for the lesser parts of a grain's id.</summary>
    private static string? FindMember(JsonNode field, QueryText text, ValueShape? shape)
    {
        var member = text
            .WhereLambdas.SelectMany(lambda =>
                Parts
                    .Of(lambda.Body)
                    .Where(part =>
                        ValueShape.Try(() => PathOf(StoredPlaces.Of(lambda, shape, Use.Condition).Locate(part)))
                        == (string?)field["path"]
                    )
                    .Select(part => Show(part, lambda.Parameters[0]))
            )
            .MinBy(each => each.Length);
        return (member, (string?)field["as"]) switch
        {
            (not null, StoredPlace.Caseless or StoredPlace.Lowercase) => $"{member}.ToLowerInvariant()",
            (not null, StoredPlace.Trimmed) => $"{member}.Trim()",
            _ => member,
        };

        static string PathOf(StoredPlace place) => place.Path + place.Shape.IdParts.FirstOrDefault();
    }

    private static string NameFor(string keys, string[] fields)
    {
        var words = fields.Select(each => string.Concat(each[1..].Where(char.IsAsciiLetterOrDigit)));
        var name = $"{string.Concat(keys.Where(char.IsAsciiLetterOrDigit).Take(16))}-by-{string.Join('-', words)}";
        return string.Concat(name.TrimStart('-').Take(MaxNameLength).Select(char.ToLowerInvariant));
    }

    /// <summary>An expression prints indexers, conversions and captured variables in words that are no C#.</summary>
    private static string Show(Expression expression, ParameterExpression root) =>
        Expressions.Unwrap(expression) switch
        {
            var whole when whole == root => "x",
            ConstantExpression { Value: string text } => Quote(text),
            ConstantExpression { Value: Enum name } => $"{name.GetType().Name}.{name}",
            ConstantExpression { Value: bool flag } => flag ? "true" : "false",
            ConstantExpression { Value: IFormattable number } => number.ToString(null, CultureInfo.InvariantCulture),
            MemberExpression { Expression: null, Member: var known } => $"{known.DeclaringType!.Name}.{known.Name}",
            MemberExpression { Expression: ConstantExpression } captured => captured.Member.Name,
            MemberExpression { Expression: { } owner } access => $"{Show(owner, root)}.{access.Member.Name}",
            UnaryExpression { NodeType: ExpressionType.ArrayLength } length => $"{Show(length.Operand, root)}.Length",
            BinaryExpression { NodeType: ExpressionType.ArrayIndex } item =>
                $"{Show(item.Left, root)}[{Show(item.Right, root)}]",
            BinaryExpression { NodeType: ExpressionType.Coalesce } either =>
                $"{Show(either.Left, root)} ?? {Show(either.Right, root)}",
            MethodCallExpression { Method.Name: "get_Item", Object: { } list, Arguments: [var index] } =>
                $"{Show(list, root)}[{Show(index, root)}]",
            MethodCallExpression call when Expressions.OperandsOf(call) is [var only] =>
                $"{Show(only, root)}.{call.Method.Name}()",
            var other => other.ToString(),
        };

    /// <summary>All parts of an expression.</summary>
    private sealed class Parts : ExpressionVisitor
    {
        private readonly List<Expression> _found = [];

        public static List<Expression> Of(Expression whole)
        {
            var parts = new Parts();
            parts.Visit(whole);
            return parts._found;
        }

        public override Expression? Visit(Expression? node)
        {
            if (node is not null)
                _found.Add(node);
            return base.Visit(node);
        }
    }
}
