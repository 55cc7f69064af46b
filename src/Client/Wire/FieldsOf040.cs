using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using GrainDb.Shared;
using static GrainDb.Shared.Queries.Conditions;

namespace GrainDb.Client.Wire;

/// <summary>
/// Rewrites translated fields for a node of 0.4.0. That has one default for all steps of a path, even below null, and
/// follows no reference. A <see cref="NotSupportedException"/> says what such a node cannot do.
/// </summary>
/// <param name="isOfStates">Orleans' default serializer puts an object around each list, and shares no list.</param>
/// <param name="keepsDefaults">Whether a field has its default even if that changes no match.</param>
internal sealed class FieldsOf040(bool isOfStates, bool keepsDefaults)
{
    private const string Star = "[*]";

    private static readonly string[] Operators = ["eq", "ne", "in", "lt", "lte", "gt", "gte", "startsWith"];

    public JsonObject ConditionOf(JsonObject condition) =>
        condition.GetAt(0) switch
        {
            (var word and ("and" or "or"), JsonArray parts) => Join(
                word,
                parts.Select(part => ConditionOf(part!.AsObject()))
            ),
            ("not", JsonObject inner) => Not(ConditionOf(inner)),
            _ => ComparisonOf(condition),
        };

    /// <summary>That release would also give the default to the member of null.</summary>
    public JsonObject OrderOf(JsonObject field) => Plain(field, keepsDefaults && DefaultsOf(field) is [_]);

    private static JsonNode?[] DefaultsOf(JsonObject field) => [.. field["read"]!["defaults"]?.AsArray() ?? []];

    private static bool HasRefs(JsonObject field) => field["read"]!["refs"] is not null;

    /// <summary>Whether a comparison holds for a scalar, as the node would find.</summary>
    private static bool Holds(JsonObject comparison, string word, JsonNode? value)
    {
        var (operand, isTime) = (comparison[word], comparison.ContainsKey("as"));
        return word switch
        {
            "eq" => Compare(value, operand, isTime) == 0,
            "ne" => Compare(value, operand, isTime) != 0,
            "in" => operand!.AsArray().Any(each => Compare(value, each, isTime) == 0),
            "lt" => Compare(value, operand, isTime) < 0,
            "lte" => Compare(value, operand, isTime) <= 0,
            "gt" => Compare(value, operand, isTime) > 0,
            "gte" => Compare(value, operand, isTime) >= 0,
            _ => value?.GetValueKind() == JsonValueKind.String
                && ((string)value!).StartsWith((string)operand!, StringComparison.Ordinal),
        };
    }

    /// <summary>Null for values of different types.</summary>
    private static int? Compare(JsonNode? one, JsonNode? other, bool isTime)
    {
        if (one?.GetValueKind() != other?.GetValueKind())
            return null;
        var culture = CultureInfo.InvariantCulture;
        return one?.GetValueKind() switch
        {
            JsonValueKind.String when isTime => TimeOf(one).CompareTo(TimeOf(other!)),
            JsonValueKind.String => string.CompareOrdinal((string?)one, (string?)other),
            JsonValueKind.Number => NumberOf(one).CompareTo(NumberOf(other!)),
            _ => 0,
        };

        DateTimeOffset TimeOf(JsonNode json) =>
            DateTimeOffset.Parse((string)json!, culture, DateTimeStyles.AssumeUniversal);

        // A double has the range, and a decimal the digits.
        (double, decimal) NumberOf(JsonNode json) =>
            (
                double.Parse(json.ToJsonString(), culture),
                decimal.TryParse(json.ToJsonString(), NumberStyles.Float, culture, out var exact) ? exact : 0
            );
    }

    private JsonObject ComparisonOf(JsonObject comparison)
    {
        var word = Array.Find(Operators, comparison.ContainsKey)
            ?? throw new NotSupportedException($"search in {comparison["path"]}, or test its items in this way");
        var (path, plain) = ((string)comparison["path"]!, Plain(comparison, keepsDefaults));
        var hasStar = path.Contains(Star, StringComparison.Ordinal);
        if (hasStar && HasRefs(comparison))
        {
            var wrapped = plain.DeepClone();
            wrapped["path"] = $"{path[..^Star.Length]}.$values{Star}";
            return Join("or", plain, wrapped);
        }

        var holdsForNull = Holds(comparison, word, value: null);
        var matters = Array.ConvertAll(DefaultsOf(comparison), each => Holds(comparison, word, each) != holdsForNull);
        if (!matters.Contains(true))
            return plain;
        if (Array.IndexOf(matters, true) < matters.Length - 1)
            throw new NotSupportedException($"read {path} where the object before it is missing");
        var test = Plain(comparison, hasDefault: true);
        if (matters is [_])
            return test;

        // The default must not count for the member of null.
        var lacksOwner = new JsonObject { ["path"] = path[..path.LastIndexOfAny(['.', '['])], ["eq"] = null };
        return holdsForNull ? Join("or", test, lacksOwner)
            : hasStar ? Join("or", Plain(comparison, hasDefault: false), Join("and", test, Not(lacksOwner)))
            : Join("and", test, Not(lacksOwner));
    }

    private JsonObject Plain(JsonObject field, bool hasDefault)
    {
        var path = (string)field["path"]!;
        List<PathStep> steps = [.. PathSyntax.Read(path, isStored: true)];
        if ((string?)field["as"] is not (null or "time") || steps.Exists(step => step.IsQuoted))
            throw new NotSupportedException($"read {path} in this way");
        if (isOfStates && steps is [.., var last] && last == PathStep.Star)
            steps.RemoveAt(steps.Count - 1);
        if (HasRefs(field) && steps is not ([] or [{ Name: not null }]))
            throw new NotSupportedException($"follow the references that can lie on the way to {path}");
        var plain = field.DeepClone().AsObject();
        plain.Remove("read");
        if (hasDefault && DefaultsOf(field) is [.., { } fallback])
            plain["default"] = fallback.DeepClone();
        return plain;
    }
}
