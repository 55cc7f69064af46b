using System.Collections;
using System.Linq.Expressions;

namespace GrainDb.Providers.Tests.Queries;

/// <summary>
/// Gives a lambda the manual's meaning: two <see cref="DateTime"/>s with zones compare as instants, where C# ignores
/// their zones. All others compare as in C#, and so does a <c>Date</c>.
/// </summary>
internal sealed class TimeRule : ExpressionVisitor
{
    public static Expression<T> Apply<T>(Expression<T> lambda) => (Expression<T>)new TimeRule().Visit(lambda);

    protected override Expression VisitBinary(BinaryExpression node) =>
        IsTime(node.Left) && node.Type == typeof(bool) && node.Left is not MemberExpression { Member.Name: "Date" }
            ? Expression.MakeBinary(
                node.NodeType,
                Call(Ticks, node.Left, node.Right),
                Call(Ticks, node.Right, node.Left)
            )
            : base.VisitBinary(node);

    protected override Expression VisitMethodCall(MethodCallExpression node) =>
        node is { Method.Name: "Contains", Object: { } list, Arguments: [var item] } && IsTime(item)
            ? Call(Contains, list, item)
            : base.VisitMethodCall(node);

    private static bool IsTime(Expression value) => value.Type == typeof(DateTime) || value.Type == typeof(DateTime?);

    private static MethodCallExpression Call<T>(Func<object?, object?, T> method, params Expression[] operands) =>
        Expression.Call(method.Method, operands.Select(each => Expression.Convert(each, typeof(object))));

    private static long? Ticks(object? time, object? other) =>
        time is DateTime { Kind: DateTimeKind.Local } local && other is DateTime { Kind: not DateTimeKind.Unspecified }
            ? local.Ticks - TimeZoneInfo.Local.GetUtcOffset(local).Ticks
            : (time as DateTime?)?.Ticks;

    private static bool Contains(object? list, object? item) =>
        ((IEnumerable)list!).Cast<object?>().Any(each => Ticks(each, item) == Ticks(item, each));
}
