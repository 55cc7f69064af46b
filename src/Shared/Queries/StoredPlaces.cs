using System.Globalization;
using System.Linq.Expressions;
using System.Text.Json.Nodes;

namespace GrainDb.Shared.Queries;

/// <summary>Finds the places of the expressions in one lambda, and translates lambdas that name a field.</summary>
internal sealed class StoredPlaces
{
    /// <summary>Null for a parameter of an outer lambda, which a path cannot reach.</summary>
    private readonly Dictionary<ParameterExpression, StoredPlace?> _roots;

    private StoredPlaces(Dictionary<ParameterExpression, StoredPlace?> roots) => _roots = roots;

    /// <param name="lambda">Takes a stored value.</param>
    /// <param name="shape">Of that value; null if it is no JSON of a known serializer.</param>
    public static StoredPlaces Of(LambdaExpression lambda, ValueShape? shape)
    {
        ArgumentNullException.ThrowIfNull(lambda);
        return shape is null
            ? throw Expressions.Refuse(
                lambda,
                "the values are not JSON of a known serializer; list them, and filter in C#"
            )
            : new(new() { [lambda.Parameters[0]] = new(lambda.Parameters[0], shape, shape) });
    }

    /// <summary>The field of an order or a group.</summary>
    public static StoredPlace KeyOf(LambdaExpression member, ValueShape? shape) =>
        KeyForms.RequireOneForm(Of(member, shape).LocateSteady(member.Body)) switch
        {
            { IsUpper: true } => throw Expressions.Refuse(member.Body, "use ToLowerInvariant"),
            { Scalars.IsScalar: true, Shape.IdParts: [] } place => place,
            _ => throw Expressions.Refuse(member.Body, "it is stored as an object or a list; use one of its parts"),
        };

    public static JsonObject SumOf(LambdaExpression member, ValueShape? shape)
    {
        var places = Of(member, shape);
        var place = places.Locate(
            Expressions.Unwrap(member.Body)
                is UnaryExpression { NodeType: ExpressionType.Convert, Method.DeclaringType: var target } cast
            && target == typeof(decimal)
            && cast.Method.ReturnType == target
                ? cast.Operand
                : member.Body
        );
        return
            place.Scalars.IsNumber && Type.GetTypeCode(place.Shape.Plain) is >= TypeCode.SByte and <= TypeCode.Decimal
            ? place.ToField()
            : throw Expressions.Refuse(member.Body, "it is not stored as a number; add a member that is");
    }

    public static JsonObject IndexFieldOf(LambdaExpression member, ValueShape? shape, bool hasWholeIds = false)
    {
        var places = Of(member, shape);
        var place = Expressions.Unwrap(member.Body) switch
        {
            MethodCallExpression
            {
                Method.Name: "Select",
                Arguments: [var list, LambdaExpression { Parameters: [var element] } selector]
            } => places.Inside(element, places.Locate(list).Elements()).LocateSteady(selector.Body),
            var body => places.LocateSteady(body),
        };
        if (place.Shape.FindItems() is { Keys: null })
            place = place.Elements();
        return (
            !hasWholeIds && place.Shape.IdParts is [var telling, ..] ? place.IdPart(telling) : place
        ).ToIndexField();
    }

    /// <summary>The places in a lambda that takes an element.</summary>
    public StoredPlaces Inside(ParameterExpression element, StoredPlace place)
    {
        var roots = _roots.Keys.ToDictionary(outer => outer, _ => default(StoredPlace));
        roots[element] = place;
        return new(roots);
    }

    public bool IsStored(Expression expression) => Expressions.Uses(expression, _roots.Keys);

    public object? ValueOf(Expression value, Expression whole) =>
        IsStored(value)
            ? throw Expressions.Refuse(whole, $"both sides depend on the stored value; {Expressions.Instead}")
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
            _ => throw Expressions.Unknown(expression),
        };

    /// <summary>The dictionary, if the expression is its <c>Keys</c> or <c>Values</c>.</summary>
    public Expression? DictionaryOf(Expression view) =>
        Expressions.Unwrap(view) is MemberExpression { Member.Name: "Keys" or "Values", Expression: { } owner }
        && Locate(owner).Shape.FindItems() is { Keys: not null }
            ? owner
            : null;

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
            _ => throw Expressions.Unknown(call),
        };
    }
}
