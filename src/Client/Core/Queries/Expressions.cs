using System.Diagnostics.CodeAnalysis;
using System.Linq.Expressions;
using System.Reflection;

namespace GrainDb.Client.Core.Queries;

/// <summary>Looks into expression trees, and evaluates their parts that do not depend on a stored value.</summary>
internal static class Expressions
{
    public static bool IsOfFramework(Type? type) => type?.Namespace?.Split('.')[0] == "System";

    /// <summary>Whether it only reads a parameter, a member or an item.</summary>
    public static bool IsAccess(Expression expression) =>
        expression
            is ParameterExpression
                or MemberExpression
                or { NodeType: ExpressionType.ArrayIndex }
                or MethodCallExpression { Method.Name: "get_Item" };

    public static Expression[] OperandsOf(MethodCallExpression call) =>
        [.. call.Arguments.Prepend(call.Object).OfType<Expression>()];

    public static Expression Replace(Expression whole, Expression part, Expression by) =>
        new Replacement(part, by).Visit(whole);

    public static Expression IsEqual(Expression item, object? value, bool ignoresCase) =>
        ignoresCase
            ? Expression.Call(
                new Func<string, string, StringComparison, bool>(string.Equals).Method,
                item,
                Expression.Constant(value, typeof(string)),
                Expression.Constant(StringComparison.OrdinalIgnoreCase)
            )
            : Expression.Call(
                new Func<object, object, bool>(Equals).Method,
                Expression.Convert(item, typeof(object)),
                Expression.Constant(value, typeof(object))
            );

    public static object? Get(MemberInfo member, object owner) =>
        member is FieldInfo known ? known.GetValue(owner) : ((PropertyInfo)member).GetValue(owner);

    /// <summary>A property of a pair or a collection; null if it has none of this name.</summary>
    [DynamicDependency(DynamicallyAccessedMemberTypes.PublicProperties, typeof(KeyValuePair<,>))]
    [DynamicDependency(DynamicallyAccessedMemberTypes.PublicProperties, typeof(HashSet<>))]
    [DynamicDependency(DynamicallyAccessedMemberTypes.PublicProperties, typeof(Dictionary<,>))]
    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "The attributes above keep the properties.")]
    public static object? PropertyOf(object? owner, string name) => owner?.GetType().GetProperty(name)?.GetValue(owner);

    public static object? ComparerOf(object? collection) =>
        collection is HashSet<string> set
            ? set.Comparer
            : PropertyOf(collection, "Comparer") ?? PropertyOf(collection, "KeyComparer");

    /// <summary>Takes a comparer or a <see cref="StringComparison"/>, or null for the usual one.</summary>
    public static bool IgnoresCase(object? comparison, Expression source) =>
        comparison switch
        {
            null or StringComparison.Ordinal => false,
            StringComparison.OrdinalIgnoreCase => true,
            IEqualityComparer<string?> known when StringComparer.IsWellKnownOrdinalComparer(known, out var ignores) =>
                ignores,
            _ when comparison.GetType()
                    is {
                        Namespace: "System.Collections.Generic",
                        BaseType.Name: "EqualityComparer`1" or "Comparer`1",
                        Name: not ("DelegateEqualityComparer`1" or "ComparisonComparer`1")
                    } => false,
            _ => throw Refuse(source, "the database has no cultures or comparers; use Ordinal or OrdinalIgnoreCase"),
        };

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
            BinaryExpression { NodeType: ExpressionType.Equal or ExpressionType.NotEqual } flags
                when flags.Left.Type == typeof(bool) => Equals(Evaluate(flags.Left), Evaluate(flags.Right))
                == (flags.NodeType == ExpressionType.Equal),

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

    private sealed class Replacement(Expression part, Expression by) : ExpressionVisitor
    {
        [return: NotNullIfNotNull(nameof(node))]
        public override Expression? Visit(Expression? node) => node == part ? by : base.Visit(node);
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
