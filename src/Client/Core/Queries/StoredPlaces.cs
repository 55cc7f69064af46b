using System.Globalization;
using System.Linq.Expressions;
using System.Text.Json.Nodes;

namespace GrainDb.Client.Core.Queries;

/// <summary>Finds the places of the expressions in one lambda, and translates lambdas that name a field.</summary>
internal sealed class StoredPlaces
{
    /// <summary>Null for a parameter of an outer lambda, which a path cannot reach.</summary>
    private readonly Dictionary<ParameterExpression, StoredPlace?> _roots;

    private readonly Use _use;

    private StoredPlaces(Dictionary<ParameterExpression, StoredPlace?> roots, Use use) => (_roots, _use) = (roots, use);

    /// <param name="lambda">Takes a stored value.</param>
    /// <param name="shape">Of that value; null if it is no JSON of a known serializer.</param>
    /// <param name="use">Where the lambda stands.</param>
    /// <param name="computed">Gets the computed members that the lambda uses.</param>
    public static StoredPlaces Of(
        LambdaExpression lambda,
        ValueShape? shape,
        Use use,
        List<ComputedMember>? computed = null
    )
    {
        ArgumentNullException.ThrowIfNull(lambda);
        return shape is null
            ? throw Expressions.Refuse(
                lambda,
                $"the values are not JSON of a known serializer; {Advice.WithoutJson(use)}"
            )
            : new(
                new() { [lambda.Parameters[0]] = new(lambda.Parameters[0], shape, shape, use) { Computed = computed } },
                use
            );
    }

    /// <summary>The field of an order.</summary>
    public static StoredPlace KeyOf(LambdaExpression member, ValueShape? shape, List<ComputedMember>? computed = null)
    {
        var (place, fallback) = Of(member, shape, Use.Order, computed).LocateKey(member.Body);
        return place.OrElse(fallback);
    }

    /// <summary>The field of a group, and the key that <c>??</c> gives to the group of null.</summary>
    public static (StoredPlace Place, object? Fallback) GroupOf(
        LambdaExpression key,
        ValueShape? shape,
        List<ComputedMember> computed
    ) => Of(key, shape, Use.Group, computed).LocateKey(key.Body);

    public static JsonObject SumOf(
        LambdaExpression member,
        ValueShape? shape,
        out bool replacesNull,
        List<ComputedMember>? computed = null
    )
    {
        var places = Of(member, shape, Use.Sum, computed);
        var (place, fallback) = places.LocateField(member.Body, number => places.Locate(WithoutCast(number)));
        if (
            !place.Scalars.IsNumber
            || Type.GetTypeCode(place.Shape.Plain) is not (>= TypeCode.SByte and <= TypeCode.Decimal)
        )
            throw Expressions.Refuse(member.Body, "it is not stored as a number; add a member that is");

        // Null adds nothing anyway.
        replacesNull = fallback is not null;
        var isZero = fallback is null || fallback.Equals(Expressions.DefaultOf(fallback.GetType()));
        return (isZero ? place : place.OrElse(fallback)).ToField();

        static Expression WithoutCast(Expression number) =>
            Expressions.Unwrap(number)
                is UnaryExpression { NodeType: ExpressionType.Convert, Method.DeclaringType: var target } cast
            && target == typeof(decimal)
            && cast.Method.ReturnType == target
                ? cast.Operand
                : number;
    }

    public static JsonObject IndexFieldOf(
        LambdaExpression member,
        ValueShape? shape,
        bool hasWholeIds = false,
        bool hasWholeKeys = false
    )
    {
        var (places, body) = (Of(member, shape, Use.IndexField), Expressions.Unwrap(member.Body));
        if (
            body is MethodCallExpression
            {
                Method.Name: "Select",
                Arguments: [var list, LambdaExpression { Parameters: [var element] } selector]
            }
        )
            (places, body) = (places.Inside(element, places.Locate(list).Elements()), selector.Body);
        var (place, fallback) = places.LocateField(body, places.LocateSteady);
        place = place.OrElse(fallback);
        if (place.Shape.FindItems() is { Keys: null })
            place = place.Elements();
        if (!hasWholeKeys && place.Shape.KeyForms is { HasText: false } keys)
            place = keys.BytesOf(place);
        return (
            !hasWholeIds && place.Shape.IdParts is [var telling, ..] ? place.IdPart(telling) : place
        ).ToIndexField();
    }

    /// <summary>The places in a lambda that takes an element.</summary>
    public StoredPlaces Inside(ParameterExpression element, StoredPlace place)
    {
        var roots = _roots.Keys.ToDictionary(outer => outer, _ => default(StoredPlace));
        roots[element] = place;
        return new(roots, _use);
    }

    public bool IsStored(Expression expression) => Expressions.Uses(expression, _roots.Keys);

    public object? ValueOf(Expression value, Expression whole) =>
        IsStored(value)
            ? throw Expressions.Refuse(whole, $"both sides depend on the stored value; {Advice.Instead(_use)}")
            : Expressions.Evaluate(value);

    public StoredPlace Locate(Expression expression) =>
        Expressions.Unwrap(expression) switch
        {
            ParameterExpression root => _roots[root]
                ?? throw Expressions.Refuse(
                    root,
                    "Any and All can test only their element; move this test out of them"
                ),
            MemberExpression { Expression: { } owner, Member.Name: "Count" } access => Locate(
                    DictionaryOf(owner) ?? owner
                )
                .Member(access),
            MemberExpression { Expression: { } owner } access => Locate(owner).Member(access),
            UnaryExpression { NodeType: ExpressionType.ArrayLength } length => Locate(length.Operand).Count(length),
            BinaryExpression { NodeType: ExpressionType.ArrayIndex } item when !IsStored(item.Right) => Locate(
                    item.Left
                )
                .Item(item, Expressions.Evaluate(item.Right)),
            MethodCallExpression call when Expressions.IsOfFramework(call.Method.DeclaringType) => LocateCall(call),
            var other => throw Advice.Unknown(other, _use),
        };

    /// <summary>The dictionary, if the expression is its <c>Keys</c> or <c>Values</c>.</summary>
    public Expression? DictionaryOf(Expression view) =>
        Expressions.Unwrap(view) is MemberExpression { Member.Name: "Keys" or "Values", Expression: { } owner }
        && Locate(owner).Shape.FindItems() is { Keys: not null }
            ? owner
            : null;

    private (StoredPlace Place, object? Fallback) LocateKey(Expression key) =>
        LocateField(key, member => KeyForms.RequireOneForm(LocateSteady(member))) switch
        {
            ({ IsUpper: true }, _) => throw Expressions.Refuse(key, "use ToLowerInvariant"),
            ({ Scalars.IsScalar: true, Shape.IdParts: [] }, _) found => found,
            _ => throw Expressions.Refuse(key, "it is stored as an object or a list; use one of its parts"),
        };

    /// <summary>The place of an expression without its <c>??</c>, and its value where that place has null.</summary>
    private (StoredPlace Place, object? Fallback) LocateField(Expression whole, Func<Expression, StoredPlace> locate)
    {
        if (Coalescing.Find(whole, this) is not { } found)
            return (locate(whole), null);
        var place = locate(found.WithMember(whole));
        if (IsStored(found.Fallback) || place.Path != locate(found.Member).Path)
            throw Advice.Unknown(found.Whole, _use);
        return (
            place,
            Expressions.Evaluate(found.Fallback) is null ? null : Expressions.Evaluate(found.WithFallback(whole))
        );
    }

    private StoredPlace LocateSteady(Expression expression) => Locate(expression).Steady(Locate(expression));

    private StoredPlace LocateCall(MethodCallExpression call)
    {
        var isOfText = call.Method.DeclaringType == typeof(string);
        return (call.Method.Name, Expressions.OperandsOf(call)) switch
        {
            ("Count" or "LongCount", [var list]) => Locate(DictionaryOf(list) ?? list).Count(call),
            ("get_Item", [var list, var index])
                when !IsStored(index) && call.Method.DeclaringType!.Name != "KeyedCollection`2" => Locate(list)
                .Item(call, Expressions.Evaluate(index)),
            ("ToLower" or "ToUpper", _) when CultureInfo.CurrentCulture.TextInfo.ToLower('I') != 'i' =>
                throw Expressions.Refuse(call, "this culture has its own rule for the letter I; use ToLowerInvariant"),
            ("ToLower" or "ToLowerInvariant", [var text]) when isOfText => Locate(text).As(StoredPlace.Lowercase, call),
            ("ToUpper" or "ToUpperInvariant", [var text]) when isOfText => Locate(text)
                .As(StoredPlace.Caseless, call) with
            {
                IsUpper = true,
            },
            ("Trim", [var text]) when isOfText => Locate(text).As(StoredPlace.Trimmed, call),
            _ => throw Advice.Unknown(call, _use),
        };
    }
}
