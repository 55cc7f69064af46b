using System.Linq.Expressions;
using System.Reflection;

namespace GrainDb.Shared.Queries;

/// <summary>Looks into expression trees, and evaluates their parts that do not depend on a stored value.</summary>
internal static class Expressions
{
    public static bool Uses(Expression expression, IEnumerable<ParameterExpression> parameters) =>
        Search.Finds(expression, part => parameters.Contains(part));

    /// <summary>Interprets it, because a native program cannot compile, and the code would run only once.</summary>
    public static object? Evaluate(Expression expression) =>
        expression switch
        {
            ConstantExpression constant => constant.Value,
            MemberExpression { Member: FieldInfo captured, Expression: ConstantExpression { Value: { } closure } } =>
                captured.GetValue(closure),
            UnaryExpression { NodeType: ExpressionType.Not } negation when negation.Type == typeof(bool) => !(bool)
                Evaluate(negation.Operand)!,

            BinaryExpression { NodeType: ExpressionType.AndAlso } both => (bool)Evaluate(both.Left)!
                && (bool)Evaluate(both.Right)!,
            BinaryExpression { NodeType: ExpressionType.OrElse } either => (bool)Evaluate(either.Left)!
                || (bool)Evaluate(either.Right)!,

            // The interpreter knows no spans, so it gets neither this nor the logic around it.
            MethodCallExpression
            {
                Method.Name: "Contains",
                Arguments: [{ Type.IsByRefLike: true } span, var item, ..]
                    and ([_, _] or [_, _, ConstantExpression { Value: null }])
            } when Unwrap(span).Type.IsArray => Evaluate(Unwrap(span)) is Array array
                && Array.IndexOf(array, Evaluate(item)) >= 0,
            _ => Expression
                .Lambda<Func<object?>>(Expression.Convert(expression, typeof(object)))
                .Compile(preferInterpretation: true)(),
        };

    public static object? DefaultOf(Type type) => type.IsValueType ? Evaluate(Expression.Default(type)) : null;

    /// <summary>
    /// Removes the conversions that change no value. C# 14 makes a span of an array to call Contains.
    /// </summary>
    public static Expression Unwrap(Expression expression) =>
        expression switch
        {
            UnaryExpression { NodeType: ExpressionType.Convert or ExpressionType.ConvertChecked } conversion
                when Keeps(conversion.Operand.Type, conversion.Type) => Unwrap(conversion.Operand),
            MethodCallExpression { Method.Name: "op_Implicit", Type.IsByRefLike: true, Arguments: [var array] } =>
                Unwrap(array),
            _ => expression,
        };

    public static NotSupportedException Refuse(Expression part, string why) =>
        new($"A query cannot use {part}: {why}.");

    private static bool Keeps(Type from, Type to)
    {
        (from, to) = (Nullable.GetUnderlyingType(from) ?? from, Nullable.GetUnderlyingType(to) ?? to);
        var (source, target) = (Type.GetTypeCode(from), Type.GetTypeCode(to));
        return to.IsAssignableFrom(from)
            || to.IsByRefLike
            || (source, target) switch
            {
                (
                    TypeCode.SByte
                        or TypeCode.Int16
                        or TypeCode.Int32
                        or TypeCode.Int64,
                    TypeCode.Byte
                        or TypeCode.UInt16
                        or TypeCode.UInt32
                        or TypeCode.UInt64
                ) => false,
                (TypeCode.Char, _) => target == TypeCode.Int32,
                (>= TypeCode.SByte and <= TypeCode.UInt64, <= TypeCode.Decimal) => source <= target && !to.IsEnum,
                _ => (source, target) == (TypeCode.Single, TypeCode.Double),
            };
    }

    private sealed class Search(Func<Expression, bool> isWanted) : ExpressionVisitor
    {
        private bool _isFound;

        public static bool Finds(Expression expression, Func<Expression, bool> isWanted)
        {
            var search = new Search(isWanted);
            search.Visit(expression);
            return search._isFound;
        }

        public override Expression? Visit(Expression? node)
        {
            _isFound |= node is not null && isWanted(node);
            return _isFound ? node : base.Visit(node);
        }
    }
}
