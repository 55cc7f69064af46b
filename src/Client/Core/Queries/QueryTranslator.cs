using System.Collections;
using System.Linq.Expressions;
using System.Text;
using System.Text.Json.Nodes;
using static GrainDb.Client.Core.Queries.Conditions;

namespace GrainDb.Client.Core.Queries;

/// <summary>
/// Translates a lambda into the JSON of a condition. That finds the values for which the lambda holds after a read,
/// as far as their JSON shows it (docs/reference/queries.md). What would get another meaning is refused.
/// </summary>
internal sealed class QueryTranslator(StoredPlaces places)
{
    public static JsonObject ToCondition(LambdaExpression lambda, ValueShape? shape, List<ComputedMember> computed) =>
        new QueryTranslator(StoredPlaces.Of(lambda, shape, Use.Condition, computed)).Translate(lambda.Body);

    /// <summary>
    /// For such a type, <c>==</c> asks whether both are one object, which after a read they never are.
    /// </summary>
    private static bool ComparesReferences(BinaryExpression comparison) =>
        comparison is { Method: null, Left.Type.IsValueType: false };

    private static JsonObject CompareDay(Expression date, StoredPlace time, string word, object? value) =>
        !time.Scalars.HasDates
            ? throw Expressions.Refuse(date, "a converter decides its day; compare the whole time with two bounds")
        : value is DateTime day ? OfDay(time, word, day)
        : word == "eq" ? Equal(time, value: null)
        : Constant(holds: false);

    /// <summary>A test that meets null or a missing item is false, as it is in the database.</summary>
    private static bool HoldsHere(Expression test, Expression source, string otherwise)
    {
        try
        {
            return Expressions.Evaluate(test) is true;
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            return
                exception
                    is NullReferenceException
                        or ArgumentNullException
                        or KeyNotFoundException
                        or IndexOutOfRangeException
                        or ArgumentOutOfRangeException
                ? false
                : throw Expressions.Refuse(source, otherwise);
        }
    }

    private JsonObject Translate(Expression condition) =>
        condition switch
        {
            _ when !places.IsStored(condition) => Constant((bool)Expressions.Evaluate(condition)!),
            BinaryExpression { NodeType: ExpressionType.AndAlso or ExpressionType.And } both => Connect("and", both),
            BinaryExpression { NodeType: ExpressionType.OrElse or ExpressionType.Or } either => Connect("or", either),
            BinaryExpression { Left.Type: var type } flags when type == typeof(bool) => Compare(flags),
            UnaryExpression { NodeType: ExpressionType.Not } negation => Negate(negation.Operand),
            ConditionalExpression choice when !places.IsStored(choice.Test) => Translate(
                (bool)Expressions.Evaluate(choice.Test)! ? choice.IfTrue : choice.IfFalse
            ),
            _ when Coalescing.Find(condition, places) is { } found => Cases(condition, found),
            BinaryExpression { NodeType: not ExpressionType.ArrayIndex } comparison => Compare(comparison),
            MethodCallExpression { Method.Name: not "get_Item" } call => Call(call),
            _ => Flag(condition, isSet: true),
        };

    /// <summary>A flag of a null object is null, as with <c>?.</c>, and so neither true nor false.</summary>
    private JsonObject Negate(Expression condition) =>
        condition switch
        {
            UnaryExpression { NodeType: ExpressionType.Not } twice => Translate(twice.Operand),
            _ when !Expressions.IsAccess(condition) => Not(Translate(condition)),
            _ when Coalescing.Find(condition, places) is { } found => Cases(Expression.Not(condition), found),
            _ => Flag(condition, isSet: false),
        };

    /// <summary>A test with <c>??</c> is that of the member, or where this is null that of the fallback.</summary>
    private JsonObject Cases(Expression test, Coalescing found)
    {
        var (ofMember, ofFallback) = (Translate(found.WithMember(test)), found.WithFallback(test));
        var isNull = Equal(places.Locate(found.Member), value: null);
        if (places.IsStored(ofFallback))
            return Join("or", Join("and", Not(isNull), ofMember), Join("and", isNull, Translate(ofFallback)));
        if (HoldsHere(ofFallback, test, "it cannot be run on the value behind ??; compare the member with null"))
            return Join("or", ofMember, isNull);

        // A single comparison can stand in a path with [*], or join others in a list.
        return IsComparison(ofMember) && HoldsForNull(ofMember) == false
            ? ofMember
            : Join("and", ofMember, Not(isNull));
    }

    /// <summary>As in C#, a left side that decides keeps the right one from being evaluated.</summary>
    private JsonObject Connect(string word, BinaryExpression sides)
    {
        var left = Translate(sides.Left);
        return JsonNode.DeepEquals(left, Constant(word == "or")) ? left : Join(word, left, Translate(sides.Right));
    }

    private JsonObject Flag(Expression flag, bool isSet) =>
        TestOfProperty(flag, isSet) ?? Equal(places.Locate(flag), isSet);

    /// <summary>Null unless it is a property of .NET that stands for a test.</summary>
    private JsonObject? TestOfProperty(Expression flag, bool isSet) =>
        flag is MemberExpression { Expression: { } owner, Member: var member }
        && Expressions.IsOfFramework(member.DeclaringType)
            ? member.Name switch
            {
                "HasValue" => Test(places.Locate(owner), isSet ? "ne" : "eq", operand: null),
                "IsEmpty" => Test(places.Locate(owner).Count(flag), isSet ? "eq" : "gt", 0),
                _ => null,
            }
            : null;

    private JsonObject Compare(BinaryExpression comparison)
    {
        var isLeft = places.IsStored(comparison.Left);
        var word = comparison.NodeType switch
        {
            ExpressionType.Equal or ExpressionType.NotEqual => "eq",
            ExpressionType.LessThan => isLeft ? "lt" : "gt",
            ExpressionType.LessThanOrEqual => isLeft ? "lte" : "gte",
            ExpressionType.GreaterThan => isLeft ? "gt" : "lt",
            ExpressionType.GreaterThanOrEqual => isLeft ? "gte" : "lte",
            _ => throw Advice.Unknown(comparison, Use.Condition),
        };
        var stored = Expressions.Unwrap(isLeft ? comparison.Left : comparison.Right);
        var value = places.ValueOf(isLeft ? comparison.Right : comparison.Left, comparison);
        var holds = stored switch
        {
            MethodCallExpression { Method.Name: "Compare" or "CompareOrdinal" or "CompareTo" } call
                when Expressions.IsOfFramework(call.Method.DeclaringType) => CompareTexts(call, word, value),
            MemberExpression { Member.Name: "Date", Expression: { } time }
                when time.Type == typeof(DateTime) || time.Type == typeof(DateTimeOffset) => CompareDay(
                stored,
                places.Locate(time),
                word,
                value
            ),
            _ => word == "eq" ? Equate(comparison, stored, value) : Bound(places.Locate(stored), word, value),
        };
        return comparison.NodeType == ExpressionType.NotEqual ? Not(holds) : holds;
    }

    /// <summary>Compares the result of <c>string.CompareOrdinal</c> or the like with a number.</summary>
    private JsonObject CompareTexts(MethodCallExpression call, string word, object? number)
    {
        var operands = Expressions.OperandsOf(call);
        var (one, other, how) = (call.Method.Name, operands) switch
        {
            ("CompareOrdinal", [var left, var right]) => (left, right, StringComparison.Ordinal),
            ("Compare", [var comparer, var left, var right]) when call.Object is not null => (
                left,
                right,
                places.ValueOf(comparer, call)
            ),
            ("Compare", [var left, var right, var comparison]) => (left, right, places.ValueOf(comparison, call)),
            _ => (operands[0], operands[1], (object?)null),
        };
        if (one.Type != typeof(string))
            throw Expressions.Refuse(call, "compare the member itself, with ==, < or >");
        if ((how is not StringComparison.Ordinal && how != StringComparer.Ordinal) || number is not 0)
            throw Expressions.Refuse(
                call,
                "the database orders strings only ordinally, without a culture; write string.CompareOrdinal(a, b) < 0 "
                    + "or the like, and to ignore case, pass both through ToLowerInvariant"
            );
        if (!places.IsStored(one))
            (one, other, word) = (other, one, word == "eq" ? word : $"{(word[0] == 'l' ? 'g' : 'l')}{word[1..]}");
        var (place, text) = (places.Locate(one), (string?)places.ValueOf(other, call));
        if (word == "eq")
            return Equal(place, text);
        if (place.IsUpper)
            throw Expressions.Refuse(one, "use ToLowerInvariant");
        if (
            text is not null
            && !string.Equals(text, Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text)), StringComparison.Ordinal)
        )
            throw Expressions.Refuse(
                call,
                "its string has half of a surrogate pair, which JSON cannot have; cut it off"
            );
        return place.Scalars.Write(text, one)?.ToString() == text
            ? OrdinalBound(place, word, text)
            : throw Expressions.Refuse(one, $"a converter changes its string; {Advice.Instead(Use.Condition)}");
    }

    private JsonObject Equate(BinaryExpression comparison, Expression stored, object? value)
    {
        if (value is not null && ComparesReferences(comparison) && places.Locate(stored).Shape.IdParts is [])
            throw Expressions.Refuse(comparison, "it compares references; use Equals, or compare its parts");
        if (value is bool isSet && stored.Type == typeof(bool))
            return isSet ? Translate(stored) : Negate(stored);
        return Equal(places.Locate(stored), value);
    }

    private JsonObject Call(MethodCallExpression call)
    {
        var (name, operands) = (call.Method.Name, Expressions.OperandsOf(call));
        if (
            !Expressions.IsOfFramework(call.Method.DeclaringType)
            && (name, operands, call.Object) is not ("Equals", [_, _], not null)
        )
            throw Advice.Unknown(call, Use.Condition);
        bool? ignoresCase = null;
        if (operands is [_, _, var how] && call.Object?.Type.IsAssignableTo(typeof(IEqualityComparer)) != true)
            (operands, ignoresCase) = (operands[..2], Expressions.IgnoresCase(places.ValueOf(how, call), call));
        var isOfText = call.Method.DeclaringType == typeof(string);
        return (name, operands) switch
        {
            ("Equals", [var one, var other]) => places.IsStored(one)
                ? Same(Text(one), other, call)
                : Same(Text(other), one, call),
            ("StartsWith" or "EndsWith" or "Contains", [var text, var part]) when isOfText && places.IsStored(text) =>
                Search(
                    Text(text),
                    char.ToLowerInvariant(name[0]) + name[1..],
                    places.ValueOf(part, call)?.ToString()
                        ?? throw Expressions.Refuse(call, "its argument is null; test that first")
                ),
            ("IsNullOrEmpty", [var text]) => In(Text(text), [null, ""]),
            ("IsNullOrWhiteSpace", [var text]) => In(Text(text).As(StoredPlace.Trimmed, call), [null, ""]),
            ("Contains", [var list, var item]) when !isOfText && !places.IsStored(list) => IsListed(
                call,
                list,
                item,
                ignoresCase
            ),
            ("Contains" or "ContainsKey" or "ContainsValue", [var list, var item]) when places.IsStored(list) =>
                Contains(call, list, places.ValueOf(item, call), item.Type, ignoresCase),
            ("Any", [var list]) => HasAny(call, list),
            ("Any" or "Exists", [var list, LambdaExpression test]) => Exists(call, list, test.Parameters[0], test.Body),
            ("All" or "TrueForAll", [var list, LambdaExpression test]) => ForAll(call, list, test),
            _ => throw Advice.Unknown(call, Use.Condition),
        };

        StoredPlace Text(Expression text) =>
            ignoresCase == true ? places.Locate(text).As(StoredPlace.Caseless, call) : places.Locate(text);
    }

    /// <summary><c>Equals(object)</c> converts nothing: no long is equal to an int.</summary>
    private JsonObject Same(StoredPlace place, Expression other, MethodCallExpression call)
    {
        var value = places.ValueOf(other, call);
        if (value is null || place.PairKey is not null)
            return Equal(place, value);
        if (place.Shape.Plain == typeof(object) || value is Array)
            throw Expressions.Refuse(place.Source, "a read gives another object; declare it as a string or a number");
        var stored = Array.Find(Expressions.OperandsOf(call), places.IsStored)!;
        var type =
            stored is UnaryExpression boxing && stored.Type == typeof(object) ? boxing.Operand.Type : stored.Type;
        return type.IsInstanceOfType(value) ? Equal(place, value)
            : Type.GetTypeCode(place.Shape.Plain) != TypeCode.Object ? Constant(holds: false)
            : throw Expressions.Refuse(call, "compare it with a value of its own type");
    }

    private JsonObject IsListed(Expression call, Expression list, Expression item, bool? ignoresCase)
    {
        var (place, values) = (places.Locate(item), ListOf(call, list));
        var comparer = Expressions.ComparerOf(values);
        if (ignoresCase is null && comparer is null && values is ICollection<string> and not IList<string>)
            throw Expressions.Refuse(call, "its collection may not compare ordinally; pass an array");
        return In(
            ignoresCase ?? Expressions.IgnoresCase(comparer, call) ? place.As(StoredPlace.Caseless, call) : place,
            values.Cast<object?>()
        );
    }

    private static IEnumerable ListOf(Expression call, Expression list) =>
        Expressions.Evaluate(Expressions.Unwrap(list)) as IEnumerable
        ?? throw Expressions.Refuse(call, "its list is null; test that first");

    /// <summary>A set or a dictionary that a read fills keeps its comparer.</summary>
    private JsonObject Contains(MethodCallExpression call, Expression list, object? value, Type type, bool? ignoresCase)
    {
        list = Expressions.Unwrap(list);
        var (owner, part) =
            call.Method.Name == "Contains" ? PartOf(list) : (list, call.Method.Name["Contains".Length..]);
        if (part != "Value" && Expressions.IsAccess(owner))
            ignoresCase ??= Expressions.IgnoresCase(Expressions.ComparerOf(places.Locate(owner).Emptied), call);
        if ((ignoresCase == true && type != typeof(string)) || call.Method.DeclaringType!.Name == "KeyedCollection`2")
            throw Expressions.Refuse(call, "its collection has its own comparison; use Any");
        var element = Expression.Parameter(type, "item");
        var test = Expressions.IsEqual(element, value, ignoresCase == true);
        return part is null ? Exists(call, list, element, test) : ExistsIn(places.Locate(owner), part, element, test);
    }

    /// <summary>The dictionary and <c>Key</c> or <c>Value</c> for a view of one, and else the list itself.</summary>
    private (Expression Owner, string? Part) PartOf(Expression list) =>
        places.DictionaryOf(list) is { } owner ? (owner, ((MemberExpression)list).Member.Name[..^1]) : (list, null);

    private JsonObject HasAny(Expression call, Expression list) =>
        Expressions.Unwrap(list)
            is MethodCallExpression
            {
                Method.Name: "Where",
                Arguments: [var source, LambdaExpression { Parameters: [var element] } filter]
            }
            ? Exists(call, source, element, filter.Body)
            : Test(places.Locate(places.DictionaryOf(list) ?? list).Count(call), "gt", 0);

    /// <summary>A list that is null has no answer, as with <c>?.</c>.</summary>
    private JsonObject ForAll(Expression call, Expression list, LambdaExpression test)
    {
        var source = Expressions.Unwrap(list);
        while (source is MethodCallExpression { Method.Name: "Where" or "Select", Arguments: [var inner, _] })
            source = Expressions.Unwrap(inner);
        var none = Not(
            Exists(call, list, test.Parameters[0], Expression.NotEqual(test.Body, Expression.Constant(true)))
        );
        return places.IsStored(source)
            ? Join("and", Test(places.Locate(PartOf(source).Owner), "ne", operand: null), none)
            : none;
    }

    private JsonObject Exists(Expression call, Expression list, ParameterExpression element, Expression test)
    {
        list = Expressions.Unwrap(list);
        if (!places.IsStored(list))
        {
            var values = ListOf(call, list).Cast<object?>();
            return AnyOf([
                .. values.Select(each =>
                    Translate(Expressions.Replace(test, element, Expression.Constant(each, element.Type)))
                ),
            ]);
        }

        if (
            list is MethodCallExpression
            {
                Method.Name: "Where" or "Select",
                Arguments: [var source, LambdaExpression { Parameters: [var inner] } step]
            } linq
        )
            return Exists(
                call,
                source,
                inner,
                linq.Method.Name == "Where"
                    ? Expression.AndAlso(step.Body, Expressions.Replace(test, element, inner))
                    : Expressions.Replace(test, element, step.Body)
            );
        if (places.IsStored(test))
            throw Expressions.Refuse(call, "it can test only its element; move the other tests out of it");
        var (owner, part) = PartOf(list);
        return ExistsIn(places.Locate(owner), part, element, test);
    }

    /// <summary>The initial items of a collection are not stored, so they are tested here.</summary>
    private JsonObject ExistsIn(StoredPlace list, string? part, ParameterExpression element, Expression test)
    {
        var place = part is null ? list.Element() : list.Element().PartOfPair(isKey: part == "Key");
        var stored = Any(list, new QueryTranslator(places.Inside(element, place)).Translate(test));
        var always = HasMatch(list.Emptied);
        if (always && list.Items.Keys is not null && part != "Key")
            throw Expressions.Refuse(
                list.Source,
                "each read mixes its initial items with the stored ones; let it begin empty"
            );

        // No stored collection has a negative count.
        var marked = list.AsCount(initial => HasMatch(initial) ? -1 : null);
        return always || Array.Exists(marked.Missing, mark => mark is not null)
            ? Join("or", stored, Test(marked, always ? "gte" : "eq", -1))
            : stored;

        bool HasMatch(object? initial) =>
            (StoredPlace.ItemsOf(initial) ?? [])
                .Select(item =>
                    Expression.Constant(part is null ? item : Expressions.PropertyOf(item, part), element.Type)
                )
                .Any(item =>
                    HoldsHere(
                        Expressions.Replace(test, element, item),
                        list.Source,
                        "this test cannot be run on its initial items; let it begin empty"
                    )
                );
    }
}
