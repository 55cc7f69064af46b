using System.Globalization;
using System.Text.Json.Nodes;
using GrainDb.Shared;

namespace GrainDb.Client.Core.Queries;

/// <summary>Builds the JSON of conditions from places and constants.</summary>
internal static class Conditions
{
    /// <summary>The database takes so many values in one <c>in</c>.</summary>
    private const int MaxListValues = 1_000;

    /// <summary>An interval for each rounded number takes one of a query's 256 conditions.</summary>
    private const int MaxIntervals = 64;

    /// <summary>Joins conditions in one flat list, because their levels are limited.</summary>
    public static JsonObject Join(string word, params IEnumerable<JsonNode> conditions)
    {
        JsonNode?[] parts =
        [
            .. conditions
                .SelectMany(each =>
                    each is JsonObject { Count: 1 } && each[word] is JsonArray inner ? inner.ToArray() : [each]
                )
                .Select(each => each?.Parent is null ? each : each.DeepClone()),
        ];
        return parts is [JsonObject only] ? only : new() { [word] = new JsonArray(parts) };
    }

    /// <summary>
    /// An <c>or</c> in which the <c>eq</c> of each field become an <c>in</c>, which can have far more.
    /// </summary>
    public static JsonObject AnyOf(JsonObject[] conditions)
    {
        var (others, equal) = (new List<JsonObject>(), new List<(string Field, JsonNode? Value)>());
        foreach (var each in conditions)
        {
            if (each.TryGetPropertyValue("eq", out var value) && each.Remove("eq"))
                equal.Add((each.ToJsonString(), value));
            else
                others.Add(each);
        }

        foreach (var some in equal.GroupBy(each => each.Field).SelectMany(alike => alike.Chunk(MaxListValues)))
        {
            others.Add(JsonNode.Parse(some[0].Field)!.AsObject());
            others[^1]["in"] = new JsonArray(Array.ConvertAll(some, each => each.Value));
        }

        return Join("or", others);
    }

    public static JsonObject Constant(bool holds) => Join(holds ? "and" : "or");

    public static JsonObject Not(JsonObject condition) => new() { ["not"] = condition };

    public static JsonObject Test(StoredPlace place, string word, JsonNode? operand) =>
        With(FieldOf(place), word, operand);

    /// <summary>A copy of a field or a test, with one more member.</summary>
    public static JsonObject With(JsonObject field, string word, JsonNode? operand)
    {
        var json = field.DeepClone().AsObject();
        json[word] = operand;
        return json;
    }

    /// <summary>What a condition gives if all its paths find null. Null if it tests the root itself.</summary>
    public static bool? HoldsForNull(JsonNode condition) =>
        condition.AsObject() switch
        {
            var json when json["and"] is JsonArray all => all.Aggregate((bool?)true, (holds, each) =>
                holds & HoldsForNull(each!)
            ),
            var json when json["or"] is JsonArray some => some.Aggregate((bool?)false, (holds, each) =>
                holds | HoldsForNull(each!)
            ),
            var json when json["not"] is { } inner => !HoldsForNull(inner),
            var json when json.ContainsKey("any") => false,
            var json when (string?)json["path"] == "$" => null,
            var json when PathSyntax.Read((string)json["path"]!, isStored: false).Contains(PathStep.Star) => false,
            var json => (json.TryGetPropertyValue("eq", out var equal) && equal is null)
                || json["ne"] is not null
                || (json["in"] is JsonArray values && values.Contains(item: null)),
        };

    public static JsonObject Equal(StoredPlace place, object? value) => In(place, [value]);

    public static JsonObject In(StoredPlace place, IEnumerable<object?> values)
    {
        if (place.PairKey is not null)
            return Join(
                "or",
                values.Select(pair =>
                    Join(
                        "and",
                        Equal(place.PartOfPair(isKey: true), Expressions.PropertyOf(pair, "Key")),
                        Equal(place.PartOfPair(isKey: false), Expressions.PropertyOf(pair, "Value"))
                    )
                )
            );
        if (place.Shape.KeyForms is { } keys)
            return keys.In(place, [.. values]);
        if (place.Shape.IdParts is [var telling, .. var others])
            return InIds(place, [.. values], place.IdPart(telling), Array.ConvertAll(others, place.IdPart));
        var (possible, forms) = (values.Where(value => CanHave(place, value)).ToList(), new List<JsonNode?>());
        var intervals = new List<JsonObject>();
        foreach (var value in possible)
        {
            if (possible.Count <= MaxIntervals && place.Scalars.RoundedTo(value, place.Source) is var (lowest, highest))
                intervals.Add(With(Test(place, "gte", lowest), "lte", highest));
            else
                forms.AddRange(place.Scalars.FormsOf(value, place.Source));
        }

        return Join("or", [InForms(FieldOf(place), forms), .. intervals]);
    }

    public static JsonObject InForms(JsonObject field, IEnumerable<JsonNode?> forms) =>
        Join(
            "or",
            forms
                .Chunk(MaxListValues)
                .Select(some => some is [var only] ? With(field, "eq", only) : With(field, "in", new JsonArray(some)))
        );

    /// <summary>The word is <c>lt</c>, <c>lte</c>, <c>gt</c> or <c>gte</c>.</summary>
    public static JsonObject Bound(StoredPlace place, string word, object? value)
    {
        if (place.Scalars.WriteBound(value, place.Source) is not { } bound)
            return Constant(holds: false);
        if (place.Scalars.RoundedTo(value, place.Source) is var (lowest, highest))
            bound = word is "lt" or "gte" ? lowest : highest;
        word = (place.Scalars.RoundingOf(value), word[0]) switch
        {
            (0, _) => word,
            (< 0, 'l') => "lte",
            (< 0, _) => "gt",
            (_, 'l') => "lt",
            _ => "gte",
        };
        return Join(
            "or",
            Test(place.Scalars.HasSingleNames ? place : place.RequireOrder(), word, bound),
            InForms(FieldOf(place), place.Scalars.TextsBeyond(bound, word, place.Source))
        );
    }

    /// <summary>Compares the <c>Date</c> of a time. The word is that of a bound, or <c>eq</c>.</summary>
    public static JsonObject OfDay(StoredPlace place, string word, DateTime value)
    {
        if (word == "eq")
            return Join("and", OfDay(place, "gte", value), OfDay(place, "lte", value));

        // No date lies between a midnight and the end of its day.
        var day = DateTime.SpecifyKind(value.Date, DateTimeKind.Unspecified);
        var isAtStart = word is "lt" or "gte" && value == day;
        var (isLess, edge) = (word[0] == 'l', isAtStart ? day : day.AddTicks(TimeSpan.TicksPerDay - 1));
        word = isAtStart ? word : (isLess ? "lte" : "gt");
        if (place.Shape.Plain == typeof(DateTime))
            return Bound(place, word, edge);

        // The text of a DateTimeOffset begins with its date. The bound of its instant is only for an index.
        var (text, slack) = (place.ToField(), ClockReadings.MaxOffsetHours * TimeSpan.TicksPerHour);
        text.Remove("as");
        return Join(
            "and",
            Test(place, word, ClockReadings.Format(edge.Ticks + (isLess ? slack : -slack))),
            With(text, word, day.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture) + (isAtStart ? "" : "~"))
        );
    }

    /// <summary>
    /// A bound as <see cref="string.CompareOrdinal(string, string)"/> has it, where null comes first. That compares
    /// UTF-16, in which the characters beyond U+FFFF come before those from U+E000 on. In the database they come after.
    /// </summary>
    public static JsonObject OrdinalBound(StoredPlace place, string word, string? text)
    {
        var isLess = word[0] == 'l';
        if (text is null)
            return word is "lt" or "gte" ? Constant(!isLess) : Test(place, isLess ? "eq" : "ne", operand: null);
        var (added, excluded, at) = (new List<JsonObject>(), new List<JsonObject>(), 0);
        foreach (var rune in text.EnumerateRunes())
        {
            if (rune.Value >= 0xE000)
            {
                // The texts that first differ here, by a character of the other sort.
                var head = text[..at];
                (rune.IsBmp == isLess ? added : excluded).Add(
                    rune.IsBmp
                        ? With(Test(place, "startsWith", head), "gte", $"{head}\U00010000")
                        : With(Test(place, "gte", $"{head}\uE000"), "lt", $"{head}\U00010000")
                );
            }

            at += rune.Utf16SequenceLength;
        }

        var bound = Join("and", excluded.Select(Not).Prepend(Test(place, word, text)));
        return Join("or", [bound, .. added, isLess ? Test(place, "eq", operand: null) : Constant(holds: false)]);
    }

    /// <summary>The word is <c>startsWith</c>, <c>endsWith</c> or <c>contains</c>.</summary>
    public static JsonObject Search(StoredPlace place, string word, string part) =>
        CanHave(place, part) ? Test(place, word, part) : Constant(holds: false);

    /// <summary>One comparison becomes a path with <c>[*]</c>, which an index can have.</summary>
    public static JsonObject Any(StoredPlace list, JsonObject ofElement)
    {
        if (
            ofElement["not"] is JsonObject equal
            && IsComparison(equal)
            && equal.TryGetPropertyValue("eq", out var value)
        )
        {
            ofElement.Remove("not");
            equal.Remove("eq");
            equal["ne"] = value;
            ofElement = equal;
        }

        var isOfPairs = list.Items.Keys is not null;
        if (isOfPairs || !IsComparison(ofElement))
        {
            var json = Test(list with { Missing = [] }, "any", ofElement);
            if (isOfPairs)
                json["as"] = "pairs";
            return json;
        }

        ofElement["path"] = $"{list.Path}[*]{((string)ofElement["path"]!)[1..]}";
        for (var step = 0; step < list.Missing.Length; step++)
        {
            (ofElement["read"]!["defaults"] as JsonArray)?.Insert(0, item: null);
            (ofElement["read"]!["unset"] as JsonArray)?.Insert(0, new JsonArray());
        }

        return ofElement;
    }

    /// <summary>Whether it compares a single value.</summary>
    public static bool IsComparison(JsonObject condition) =>
        !condition.ContainsKey("any")
        && ((string?)condition["path"])?.Contains("[*]", StringComparison.Ordinal) == false;

    private static bool CanHave(StoredPlace place, object? value) =>
        !place.IsUpper || value is not string text || text.AsSpan().SequenceEqual(text.ToUpperInvariant());

    private static JsonObject FieldOf(StoredPlace place)
    {
        var field = place.ToField();
        if (place.Scalars.ReadsLocalTimes || (place.Scalars.KeepsKinds && ClockReadings.DifferFromInstants))
            field[ClockReadings.Mark] = true;
        return field;
    }

    /// <summary>The grains of one type share a condition.</summary>
    private static JsonObject InIds(StoredPlace place, object?[] ids, StoredPlace telling, StoredPlace[] others) =>
        Join(
            "or",
            ids.OfType<object>()
                .GroupBy(id => string.Join(' ', others.Select(part => part.Shape.Write(id))), StringComparer.Ordinal)
                .Select(alike =>
                    Join("and", others.Select(part => Equal(part, alike.First())).Prepend(In(telling, alike)))
                )
                .Append(Array.Exists(ids, id => id is null) ? Test(place, "eq", operand: null) : Constant(holds: false))
        );
}
