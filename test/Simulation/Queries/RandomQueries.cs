using GrainDb.Interfaces.Queries;

namespace GrainDb.Simulation.Queries;

/// <summary>Draws documents, fields and conditions from few values, so that they often meet at the edges.</summary>
/// <param name="random">Decides all.</param>
/// <param name="isLenient">
/// Whether values have other spellings and forms, and typed fields have types. They would move the named seeds.
/// </param>
internal sealed class RandomQueries(Random random, bool isLenient = false)
{
    private static readonly string Long = new('7', QueryLimits.EntryFieldLength);

    private static readonly string[] Numbers =
    [
        .. "0 -0.0 1 1.0 10e-1 -1 -1.5 0.05 5E-2 12 100 1e+2 9007199254740992 9007199254740993".Split(' '),
        .. $"1e400 -1e400 1e-400 {Long}1 {Long}2 -{Long}1 -{Long}2".Split(' '),
    ];

    private static readonly string[] Times = Quote(
        "2030-01-31T12:00:00Z",
        "2030-01-31T12:00:00.5Z",
        "2030-01-31T13:00:00+01:00",
        "2030-01-31T12:00:00",
        "2030-01-31",
        "2030-01-31T13:00:00\\u002B01:00",
        "1999-12-31T23:59:59.9999999-05:30"
    );

    private static readonly string[] Texts = Quote([
        .. """ 1 a \u0061 ab a\u0000 \"}],\\ é\n \ud83d \ufffd 😀 \ud83d\ude00 2030-02-30T12:00:00Z""".Split(' '),
        "A",
        "É\\n",
        Long,
        $"{Long}a",
        $"{Long}b",
    ]);

    private static readonly string[] Spelled = Quote([
        .. @"1 1.0 +12 -1.5 007 1e2 \u0031 NaN Infinity -Infinity True false".Split(' '),
        .. "2030-01-31T12:00Z 2030-01-31T13:00:00+01 2030-01-31T13:00+0100".Split(' '),
        "bb000000-0000-0000-0000-000000000000",
        "BB000000-0000-0000-0000-000000000000",
        "bb000000000000000000000000000000",
        "{AA000000-0000-0000-0000-000000000000}",
        $"{Long}a",
        $"{Long}ab",
        $"{Long}b",
    ]);

    private static readonly string[] Names = ["", "1", "a", "A", "ab", "😀", "2030-01-31"];
    private static readonly string[] Paths = ["$.a", "$.a", "$.a", "$.b", "$.b", "$.a.b", "$.b[1]", "$"];
    private static readonly string[] ListPaths = ["$.a[*]", "$.b[*]", "$.b[*].a"];

    /// <summary>A run keeps to some of the values, so that equal ones are common.</summary>
    private readonly string[] _scalars = random.GetItems<string>(
        [
            .. Numbers,
            .. Times,
            .. Texts,
            "null",
            "true",
            "false",
            .. isLenient ? [.. Spelled, .. Spelled] : (string[])[],
        ],
        random.Next(4, 30)
    );

    /// <summary>A field keeps its type in all queries, as the member of a class does.</summary>
    private readonly Dictionary<string, string> _types = new(StringComparer.Ordinal);

    public bool IsLenient => isLenient;

    /// <summary>Whether typed fields get scalars that count as missing. They would move the named seeds.</summary>
    public bool DrawsUnset { get; init; }

    public T Any<T>(params T[] items) => items[random.Next(items.Length)];

    /// <summary>Some are no JSON.</summary>
    public string Document()
    {
        var whole = Object(2);
        if (isLenient && random.Next(8) == 0)
            return $"\uFEFF{whole}";
        return random.Next(24) switch
        {
            0 => whole[..random.Next(whole.Length)],
            1 => $" {Value(2)}\n",
            2 => $"{{\"a\":[{string.Concat(Enumerable.Repeat("3,", QueryLimits.MaxIndexedElements))}{Any(_scalars)}]}}",
            _ => whole,
        };
    }

    /// <summary>The members of a field, without braces.</summary>
    public string Field(bool isList)
    {
        var reading = random.Next(3) == 0 ? Any("time", "time", "caseless", "trimmed", "count") : null;
        return $"\"path\":\"{Any(isList ? ListPaths : Paths)}\"" + (reading is null ? "" : $",\"as\":\"{reading}\"");
    }

    /// <summary>A dialect for <see cref="Vary"/>: null for the plain one, and else whether names ignore case.</summary>
    public bool? Dialect() => Any<bool?>(null, null, true, false);

    /// <summary>The same field in a dialect, and with any defaults.</summary>
    public string Vary(string field, bool? ignoresCase)
    {
        var steps = field.Count(each => each is '.' or '1');
        var defaults = Any("", $",\"defaults\":[{Several(steps, () => Any(ValuesOf(field)))}]");
        if (DrawsUnset && random.Next(2) == 0)
            defaults += $",\"unset\":[{Several(steps, () => $"[{Several(3, () => Any("null", Any(_scalars)))}]")}]";
        if (isLenient)
            defaults += TypeOf(field);
        return field
            + (random.Next(4) == 0 ? $",\"default\":{Any(ValuesOf(field))}" : "")
            + (ignoresCase is { } flag ? $",\"read\":{{\"ignoreCase\":{(flag ? "true" : "false")}{defaults}}}" : "");
    }

    /// <summary>The member <c>ranks</c> for a field of an order, with its comma; empty if it can have none.</summary>
    public string Ranks(string field)
    {
        var ranks = Names.Where(_ => random.Next(4) > 0).Select(name => $"\"{name}\":{Any(Numbers)}");
        return field.Contains("\"as\"", StringComparison.Ordinal) ? "" : $",\"ranks\":{{{string.Join(',', ranks)}}}";
    }

    public string Comparison(string field, bool isEqual)
    {
        var tests = Enumerable.Range(0, random.Next(1, 3)).Select(_ => Test(field, isEqual));
        return $"{{{field},{string.Join(',', tests.DistinctBy(test => test.Split(':')[0]))}}}";
    }

    public string Condition(int depth) =>
        random.Next(depth == 0 ? 1 : 5) switch
        {
            2 => $$"""{"not":{{Condition(depth - 1)}}}""",
            3 => $$"""{"{{Any("and", "or")}}":[{{Several(3, () => Condition(depth - 1))}}]}""",
            4 => $$"""{"path":"{{Any(Paths)}}","any":{{Condition(depth - 1)}}}""",
            _ => Comparison(Vary(Field(random.Next(4) == 0), Dialect()), isEqual: false),
        };

    private static string[] Quote(params string[] texts) => Array.ConvertAll(texts, text => $"\"{text}\"");

    private string TypeOf(string field)
    {
        if (field.Contains("\"as\"", StringComparison.Ordinal))
            return field.Contains("time", StringComparison.Ordinal) ? ",\"type\":\"time\"" : "";
        if (!_types.TryGetValue(field, out var type))
            _types[field] = type = Any("number", "number", "number", "guid", "boolean", "");
        return type == "" ? "" : $",\"type\":\"{type}\"";
    }

    private string[] ValuesOf(string field) =>
        field.Contains("time", StringComparison.Ordinal) ? [.. Times, "null"]
        : field.Contains("count", StringComparison.Ordinal) ? ["0", "1", "2", "null"]
        : _scalars;

    private string Test(string field, bool isEqual)
    {
        var values = ValuesOf(field);
        var isText = values == _scalars && !field.Contains("\"type\"", StringComparison.Ordinal);
        var ofText = isText ? Any("startsWith", "startsWith", "endsWith", "contains") : "gt";
        var word = isEqual ? Any("eq", "eq", "in") : Any("eq", "ne", "in", "lt", "lte", "gt", "gte", ofText);
        var operand = word switch
        {
            "eq" or "ne" => random.Next(4) == 0 ? "null" : Any(values),
            "in" => $"[{Several(5, () => Any(values))}]",
            "startsWith" or "endsWith" or "contains" => Any(Texts),
            _ => Any([.. values.Where(value => !char.IsAsciiLetter(value[0])).DefaultIfEmpty("1")]),
        };
        return $"\"{word}\":{operand}";
    }

    private string Several(int most, Func<string> draw) =>
        string.Join(Any(",", " ,\t"), Enumerable.Range(0, random.Next(most + 1)).Select(_ => draw()));

    private string Object(int depth) => $"{{{Any("", " ")}{Several(6, () => Member(depth - 1))}}}";

    private string Member(int depth) =>
        $"\"{Any("a", "b", "b", "\\u0061", "ab", "A", "B")}\"{Any(":", " : ")}{Value(depth)}";

    private string Value(int depth) =>
        random.Next(depth < 0 ? 1 : 8) switch
        {
            5 => Object(depth),
            6 or 7 => $"[{Several(4, () => Value(depth - 1))}{Any("", " ")}]",
            _ => Any(_scalars),
        };
}
