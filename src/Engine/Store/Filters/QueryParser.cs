using System.Text.Json;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Filters;

/// <summary>
/// Reads the parts of one query or index from valid JSON. It refuses wrong ones with a <see cref="GrainDbException"/>.
/// </summary>
/// <param name="isStored">Whether a node has accepted the JSON before, perhaps one of an earlier release.</param>
/// <param name="isLenient">Whether the fields of a new query may have types.</param>
internal sealed class QueryParser(bool isStored = false, bool isLenient = false)
{
    private static readonly Dictionary<string, TestKind> Operators = ByName(Enum.GetValues<TestKind>());
    private static readonly Dictionary<string, Reading> Readings = ByName(Enum.GetValues<Reading>()[1..^1]),
        OfLists = ByName([Reading.Pairs]),
        OfSums = ByName([Reading.Count]);

    private static readonly Dictionary<string, MemberType> Types = ByName(Spellings.Types);

    private static readonly string[] Connectives = ["and", "or", "not"];
    private static readonly string[] OfField = ["path", "as", "default", "read"];
    private static readonly string[] OfRead = ["ignoreCase", "refs", "defaults", "unset"];
    private static readonly string[] OfLenientRead = [.. OfRead, "type", "guidKeys"];
    private static readonly string[] OfAny = ["path", "as", "read", "any"];
    private static readonly string[] OfOrder = [.. OfField, "descending", "ranks"];
    private static readonly string[] OfCondition = [.. OfField, .. Operators.Keys, "any", .. Connectives];

    private int _conditions;

    /// <summary>Reads the fields of a stored index.</summary>
    public static Field[] ReadFields(string json) => new QueryParser(isStored: true).ReadIndex(json);

    public Condition ReadCondition(byte[]? json) =>
        json is null ? Condition.Always : Read(json, "$.where", part => ReadCondition(part, level: 0));

    public Ordering[] ReadOrder(byte[]? json) => json is null ? [] : Read(json, "$.orderBy", ReadOrderings);

    public Field? ReadGroupBy(byte[]? json) => ReadAggregate(json, "$.groupBy", Readings);

    public Field? ReadSum(byte[]? json) => ReadAggregate(json, "$.sum", OfSums);

    public Field[] ReadIndex(string json)
    {
        using var document = JsonDocument.Parse(json);
        var list = new QueryPart(document.RootElement, "$.fields");
        var fields = Array.ConvertAll(list.AsList(QueryLimits.MaxIndexFields), each =>
            ReadField(each, each.AsObject(OfField), Readings)
        );
        if (fields is [])
            throw list.Wrong("needs a field, such as {\"path\":\"$.customer\"}");
        return fields.Length > 1 && Array.Exists(fields, field => field.Path.HasStar)
            ? throw list.Wrong("has a field with [*], which must be the only one")
            : fields;
    }

    private static Dictionary<string, T> ByName<T>(T[] values)
        where T : struct, Enum =>
        values.ToDictionary(each => JsonNamingPolicy.CamelCase.ConvertName(each.ToString()), StringComparer.Ordinal);

    private static T Read<T>(byte[] json, string place, Func<QueryPart, T> read)
    {
        using var document = JsonDocument.Parse(json);
        return read(new(document.RootElement, place));
    }

    private static bool IsSet(Dictionary<string, QueryPart> members, string name) =>
        members.TryGetValue(name, out var flag) && flag.AsFlag();

    private Field? ReadAggregate(byte[]? json, string place, Dictionary<string, Reading> readings) =>
        json is null ? null : Read(json, place, part => ReadSingle(part, part.AsObject(OfField), readings));

    private Ordering[] ReadOrderings(QueryPart order)
    {
        var parts = order.Json.ValueKind == JsonValueKind.Array ? order.AsList(QueryLimits.MaxOrderFields) : [order];
        if (parts is [])
            throw order.Wrong("needs a field, such as {\"path\":\"$.total\"}");
        return Array.ConvertAll(parts, part =>
        {
            var members = part.AsObject(OfOrder);
            var hasRanks = members.TryGetValue("ranks", out var ranks);
            if (hasRanks && members.ContainsKey("as"))
                throw ranks.Wrong("cannot be combined with as");
            return new Ordering(
                ReadSingle(part, members, Readings),
                IsSet(members, "descending"),
                hasRanks ? Ranks.Read(ranks) : null
            );
        });
    }

    private Condition ReadCondition(QueryPart part, int level) => Count(part, ReadUncounted(part, level));

    private Condition ReadUncounted(QueryPart part, int level)
    {
        var members = part.AsObject(OfCondition);
        var word = Array.Find(Connectives, members.ContainsKey);
        if (word is null && !members.ContainsKey("any"))
            return ReadComparison(part, members);
        if (level == QueryLimits.MaxLevels)
            throw part.Wrong($"is deeper than {QueryLimits.MaxLevels} levels, which is the limit");
        if (word is null)
        {
            var list = ReadSingle(part, part.AsObject(OfAny), OfLists);
            return new AnyElement(list, ReadCondition(members["any"], level + 1));
        }

        if (members.Count > 1)
            throw part.Wrong($"has '{word}', so it can have no other member");
        if (word == "not")
            return new Negation(ReadCondition(members[word], level + 1));
        var written = members[word].AsList(QueryLimits.MaxConditions);
        var parts = Array.ConvertAll(written, each => ReadUncounted(each, level + 1));

        // C# needs 17 searches to tell whether a time has a zone.
        if (word == "and" || Comparison.OfSearches(parts) is not { } searches)
            return new Junction(word == "and", [.. written.Zip(parts, Count)]);
        return searches;
    }

    /// <summary>What only connects other conditions does not count.</summary>
    private Condition Count(QueryPart part, Condition condition) =>
        condition is Negation or Junction { Parts: not [] } || ++_conditions <= QueryLimits.MaxConditions
            ? condition
            : throw part.Wrong($"is one too many; the limit is {QueryLimits.MaxConditions} conditions");

    private Comparison ReadComparison(QueryPart part, Dictionary<string, QueryPart> members)
    {
        var field = ReadField(part, members, Readings);
        FieldTest[] tests =
        [
            .. members
                .Where(member => Operators.ContainsKey(member.Key))
                .Select(member => ReadTest(Operators[member.Key], member.Value, field)),
        ];
        return tests is []
            ? throw part.Wrong($"needs one of {string.Join(", ", Operators.Keys)}, any")
            : new(field, tests);
    }

    private static FieldTest ReadTest(TestKind kind, QueryPart operand, Field field)
    {
        var reading = field.Reading;
        var isOfText = kind is TestKind.StartsWith or TestKind.Contains or TestKind.EndsWith;
        var problem = (kind, operand.Json.ValueKind) switch
        {
            (TestKind.Eq or TestKind.Ne or TestKind.In, _) => null,
            _ when isOfText && reading is Reading.Time or Reading.Count => "cannot be combined with a time or a count",
            _ when isOfText && field.Type != MemberType.None => "cannot be combined with a type",
            (_, not JsonValueKind.String) when isOfText => "must be a string",
            (TestKind.Contains, _) when JsonWalk.Text(operand.Raw).Length > QueryLimits.MaxSearchedBytes =>
                $"has more than {QueryLimits.MaxSearchedBytes} bytes, which is the limit",
            (_, JsonValueKind.String or JsonValueKind.Number) => null,
            _ => "must be a number, a string or a time",
        };
        if (problem is not null)
            throw operand.Wrong(problem);
        var operands = kind == TestKind.In ? operand.AsList(QueryLimits.MaxListValues) : [operand];
        return new(
            kind,
            Array.ConvertAll(operands, each => Spellings.Normalize(ReadScalar(each, reading), field.Type).ToArray()),
            reading is Reading.Time or Reading.Caseless ? reading : Reading.Value
        );
    }

    private Field ReadSingle(
        QueryPart part,
        Dictionary<string, QueryPart> members,
        Dictionary<string, Reading> readings
    ) =>
        ReadField(part, members, readings) is { Path.HasStar: false } field
            ? field
            : throw members["path"].Wrong("cannot have [*]");

    private Field ReadField(QueryPart part, Dictionary<string, QueryPart> members, Dictionary<string, Reading> readings)
    {
        if (!members.TryGetValue("path", out var text))
            throw part.Wrong("needs a path, such as $.customer");
        var reading = Reading.Value;
        if (members.TryGetValue("as", out var type) && !readings.TryGetValue(type.AsText(), out reading))
            throw type.Wrong($"can only be \"{string.Join("\" or \"", readings.Keys)}\"");
        var ofRead = isStored || isLenient ? OfLenientRead : OfRead;
        var read = members.TryGetValue("read", out var given) ? given.AsObject(ofRead) : null;
        var path = ReadPath(text, read);
        if (read is not null && read.TryGetValue("unset", out var unset))
            path = path.With(Array.ConvertAll(unset.AsList(path.Length), ReadUnset));
        if (read is not null && IsSet(read, "guidKeys"))
            path = path.WithGuidKeys ?? path;
        return new(
            path,
            reading,
            members.TryGetValue("default", out var fallback) ? ReadDefault(fallback, reading) : [],
            read is not null && read.TryGetValue("defaults", out var list)
                ? Array.ConvertAll(list.AsList(path.Length), each => ReadDefault(each, reading))
                : null,
            read is not null && read.TryGetValue("type", out var member) ? ReadType(member, reading) : MemberType.None
        );
    }

    private static MemberType ReadType(QueryPart part, Reading reading)
    {
        if (!Types.TryGetValue(part.AsText(), out var type))
            throw part.Wrong($"can only be \"{string.Join("\" or \"", Types.Keys)}\"");
        return Field.Fits(type, reading) ? type : MemberType.None;
    }

    private FieldPath ReadPath(QueryPart path, Dictionary<string, QueryPart>? read)
    {
        var dialect = read is null
            ? Dialect.None
            : Dialect.Typed
                | (IsSet(read, "ignoreCase") ? Dialect.IgnoresCase : Dialect.None)
                | (IsSet(read, "refs") ? Dialect.FollowsRefs : Dialect.None);
        try
        {
            return FieldPath.Parse(path.AsText(), dialect, isStored);
        }
        catch (FormatException wrong)
        {
            throw path.Wrong(wrong.Message);
        }
    }

    private static byte[][] ReadUnset(QueryPart step) =>
        Array.ConvertAll(step.AsList(QueryLimits.MaxUnsetValues), each => ReadDefault(each, Reading.Value));

    private static byte[] ReadDefault(QueryPart part, Reading reading) =>
        part.Raw.Length > QueryLimits.MaxDefaultBytes
            ? throw part.Wrong($"has {part.Raw.Length} bytes; the limit is {QueryLimits.MaxDefaultBytes}")
            : ReadScalar(part, reading);

    private static byte[] ReadScalar(QueryPart part, Reading reading)
    {
        var problem = (reading, part.Json.ValueKind) switch
        {
            (_, JsonValueKind.Object or JsonValueKind.Array) => "must be a string, a number, true, false or null",
            (_, JsonValueKind.Null) => null,
            (Reading.Count, not JsonValueKind.Number) => "must be a number, because the field is a count",
            (Reading.Time, _) when SortKey.Of(part.Raw, reading, 0) is [SortKey.Null] =>
                "must be a time of RFC 3339, such as \"2030-01-31T12:00:00Z\", or a date",
            _ => null,
        };
        return problem is null ? part.Raw.ToArray() : throw part.Wrong(problem);
    }
}
