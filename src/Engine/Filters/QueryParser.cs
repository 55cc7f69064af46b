using System.Text.Json;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Filters;

/// <summary>
/// Reads conditions, orders and fields from valid JSON. It refuses wrong ones with a <see cref="GrainDbException"/>.
/// </summary>
internal sealed class QueryParser
{
    private static readonly Dictionary<string, TestKind> Operators = Enum.GetValues<TestKind>()
        .ToDictionary(kind => JsonNamingPolicy.CamelCase.ConvertName(kind.ToString()), StringComparer.Ordinal);

    private static readonly string[] Connectives = ["and", "or", "not"];
    private static readonly string[] OfField = ["path", "as", "default"];
    private static readonly string[] OfOrder = [.. OfField, "descending"];
    private static readonly string[] OfCondition = [.. OfField, .. Operators.Keys, .. Connectives];

    private int _conditions;

    public static Condition ReadWhere(byte[]? json)
    {
        if (json is null)
            return Condition.Always;
        using var document = JsonDocument.Parse(json);
        return new QueryParser().ReadCondition(new(document.RootElement, "$.where"), level: 0);
    }

    public static Ordering? ReadOrder(byte[]? json)
    {
        if (json is null)
            return null;
        using var document = JsonDocument.Parse(json);
        var order = new QueryPart(document.RootElement, "$.orderBy");
        var members = order.AsObject(OfOrder);
        return ReadField(order, members) is { Path.HasStar: false } field
            ? new(field, members.TryGetValue("descending", out var descending) && descending.AsFlag())
            : throw members["path"].Wrong("cannot have [*]");
    }

    /// <summary>Reads the fields of an index.</summary>
    public static Field[] ReadFields(string json)
    {
        using var document = JsonDocument.Parse(json);
        var list = new QueryPart(document.RootElement, "$.fields");
        var fields = Array.ConvertAll(list.AsList(QueryLimits.MaxIndexFields), each =>
            ReadField(each, each.AsObject(OfField))
        );
        if (fields is [])
            throw list.Wrong("needs a field, such as {\"path\":\"$.customer\"}");
        return fields.Length > 1 && Array.Exists(fields, field => field.Path.HasStar)
            ? throw list.Wrong("has a field with [*], which must be the only one")
            : fields;
    }

    private Condition ReadCondition(QueryPart part, int level)
    {
        var members = part.AsObject(OfCondition);
        if (Array.Find(Connectives, members.ContainsKey) is not { } word)
            return Count(part, ReadComparison(part, members));
        if (members.Count > 1)
            throw part.Wrong($"has '{word}', so it can have no other member");
        if (level == QueryLimits.MaxLevels)
            throw part.Wrong($"is deeper than {QueryLimits.MaxLevels} levels, which is the limit");
        if (word == "not")
            return new Negation(ReadCondition(members[word], level + 1));
        var parts = Array.ConvertAll(members[word].AsList(QueryLimits.MaxConditions), each =>
            ReadCondition(each, level + 1)
        );
        var junction = new Junction(word == "and", parts);
        return parts is [] ? Count(part, junction) : junction;
    }

    private Condition Count(QueryPart part, Condition condition) =>
        ++_conditions <= QueryLimits.MaxConditions
            ? condition
            : throw part.Wrong($"is one too many; the limit is {QueryLimits.MaxConditions} conditions");

    private static Comparison ReadComparison(QueryPart part, Dictionary<string, QueryPart> members)
    {
        var field = ReadField(part, members);
        FieldTest[] tests =
        [
            .. members
                .Where(member => Operators.ContainsKey(member.Key))
                .Select(member => ReadTest(Operators[member.Key], member.Value, field.IsTime)),
        ];
        return tests is [] ? throw part.Wrong($"needs one of {string.Join(", ", Operators.Keys)}") : new(field, tests);
    }

    private static FieldTest ReadTest(TestKind kind, QueryPart operand, bool isTime)
    {
        var problem = (kind, operand.Json.ValueKind) switch
        {
            (TestKind.Eq or TestKind.Ne or TestKind.In, _) => null,
            (TestKind.StartsWith, _) when isTime => "cannot be combined with as",
            (TestKind.StartsWith, not JsonValueKind.String) => "must be a string",
            (_, JsonValueKind.String or JsonValueKind.Number) => null,
            _ => "must be a number, a string or a time",
        };
        if (problem is not null)
            throw operand.Wrong(problem);
        var operands = kind == TestKind.In ? operand.AsList(QueryLimits.MaxListValues) : [operand];
        return new(kind, Array.ConvertAll(operands, each => ReadScalar(each, isTime)), isTime);
    }

    private static Field ReadField(QueryPart part, Dictionary<string, QueryPart> members)
    {
        if (!members.TryGetValue("path", out var path))
            throw part.Wrong("needs a path, such as $.customer");
        var isTime = members.TryGetValue("as", out var type);
        if (isTime && type.AsText() != "time")
            throw type.Wrong("can only be \"time\"");
        if (members.TryGetValue("default", out var given) && given.Raw.Length > QueryLimits.MaxDefaultBytes)
            throw given.Wrong($"has {given.Raw.Length} bytes; the limit is {QueryLimits.MaxDefaultBytes}");
        try
        {
            return new(
                FieldPath.Parse(path.AsText()),
                isTime,
                members.TryGetValue("default", out var fallback) ? ReadScalar(fallback, isTime) : []
            );
        }
        catch (FormatException wrong)
        {
            throw path.Wrong(wrong.Message);
        }
    }

    private static byte[] ReadScalar(QueryPart part, bool isTime)
    {
        if (part.Json.ValueKind is JsonValueKind.Object or JsonValueKind.Array)
            throw part.Wrong("must be a string, a number, true, false or null");
        if (isTime && part.Json.ValueKind != JsonValueKind.Null && SortKey.Of(part.Raw, isTime, 0) is [SortKey.Null])
            throw part.Wrong("must be a time of RFC 3339, such as \"2030-01-31T12:00:00Z\"");
        return part.Raw.ToArray();
    }
}
