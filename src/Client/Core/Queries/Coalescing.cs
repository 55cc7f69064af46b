using System.Linq.Expressions;

namespace GrainDb.Client.Core.Queries;

/// <summary>A <c>member ?? fallback</c> or <c>member.GetValueOrDefault()</c> whose member is stored.</summary>
internal sealed record Coalescing(Expression Whole, Expression Member, Expression Fallback)
{
    /// <summary>The innermost in an expression. Those in its lambdas belong to the tests of elements.</summary>
    public static Coalescing? Find(Expression expression, StoredPlaces places)
    {
        var search = new Search(places);
        search.Visit(expression);
        return search.Found;
    }

    /// <summary>What an expression around it means where the member is not null.</summary>
    public Expression WithMember(Expression around) => Replace(around, Member);

    /// <summary>What it means where the member is null.</summary>
    public Expression WithFallback(Expression around) => Replace(around, Fallback);

    private Expression Replace(Expression around, Expression by) =>
        Expressions.Replace(around, Whole, by.Type == Whole.Type ? by : Expression.Convert(by, Whole.Type));

    private sealed class Search(StoredPlaces places) : ExpressionVisitor
    {
        public Coalescing? Found { get; private set; }

        public override Expression? Visit(Expression? node)
        {
            if (Found is not null || node is null or LambdaExpression)
                return node;
            base.Visit(node);
            Found ??= node switch
            {
                BinaryExpression { NodeType: ExpressionType.Coalesce, Conversion: null } both
                    when places.IsStored(both.Left) => new(node, both.Left, both.Right),
                MethodCallExpression { Method.Name: "GetValueOrDefault", Object: { } member } call
                    when Nullable.GetUnderlyingType(member.Type) is not null && places.IsStored(member) => new(
                    node,
                    member,
                    call.Arguments is [var given] ? given : Expression.Default(node.Type)
                ),
                _ => null,
            };
            return node;
        }
    }
}
