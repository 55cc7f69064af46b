using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace GrainDb.Interfaces.Queries;

/// <summary>
/// Translates a filter as people type it into the JSON of a query's condition, for the HTTP API and for the command.
/// <code>
/// filter     = all { "or" all }
/// all        = term { "and" term }
/// term       = "not" term | "(" filter ")" | JSON object | path [ "not" ] test
/// test       = operator value | "in" list | "any" "(" filter ")"
/// </code>
/// It repeats the engine's checks of operands and limits, because the engine would name a place in JSON that nobody has
/// typed.
/// </summary>
public sealed class FilterParser
{
    /// <summary>Bounds the recursion. In <c>not (…)</c> two steps of it make one level of the condition.</summary>
    private const int MaxDepth = 2 * QueryLimits.MaxLevels;

    /// <summary>Each spelling with its name in JSON. Of two signs that begin alike, the longer is first.</summary>
    private static readonly (string Written, string Name)[] Operators =
    [
        ("==", "eq"),
        ("=", "eq"),
        ("!=", "ne"),
        ("<>", "ne"),
        ("<=", "lte"),
        ("<", "lt"),
        (">=", "gte"),
        (">", "gt"),
        .. "eq ne lt lte gt gte startsWith endsWith contains in any".Split(' ').Select(name => (name, name)),
    ];

    private readonly FilterReader _reader;
    private int _conditions;

    private FilterParser(string text) => _reader = new(text);

    /// <summary>Returns the condition as the member <c>where</c> of a query has it.</summary>
    /// <exception cref="FormatException">The message names the place, and what the filter needs there.</exception>
    public static string ToJson(string text) => new FilterParser(text).ReadAll();

    private string ReadAll()
    {
        var json = ReadFilter(depth: 0).Json;
        if (_reader.Rest is [var next, ..])
            throw _reader.Needs(next == ')' ? "a ( before this )" : "the word and, the word or, or its end");
        try
        {
            // A condition in JSON brings levels of its own, and the whole can be deeper than a reader of JSON takes.
            JsonDocument.Parse(json).Dispose();
            return json;
        }
        catch (JsonException)
        {
            throw TooDeep();
        }
    }

    private Part ReadFilter(int depth) => ReadJoined("or", () => ReadJoined("and", () => ReadTerm(depth)));

    private Part ReadJoined(string word, Func<Part> read)
    {
        List<Part> parts = [read()];
        while (_reader.Accept(word))
            parts.Add(read());
        if (parts is [var only])
            return only;
        var list = string.Join(',', parts.Select(part => part.Json));
        return Above(parts.Max(part => part.Levels), $$"""{"{{word}}":[{{list}}]}""");
    }

    private Part ReadTerm(int depth)
    {
        if (depth > MaxDepth)
            throw TooDeep();
        if (_reader.Accept("not"))
            return Negate(ReadTerm(depth + 1));
        if (_reader.Rest is ['(', ..])
            return ReadParentheses(depth);
        if (++_conditions > QueryLimits.MaxConditions)
            throw _reader.Needs($"fewer conditions. The limit is {QueryLimits.MaxConditions}, and an in counts as one");
        return _reader.Rest is ['{', ..] ? new(_reader.ReadObject()) : ReadComparison(depth);
    }

    private Part ReadComparison(int depth)
    {
        var start = _reader.At;
        var path = FilterPath.Read(_reader, out var hasStar);
        var isNegated = _reader.Accept("not");
        var name = Array.Find(Operators, each => _reader.Accept(each.Written)).Name
            ?? throw FilterPath.NeedsOperator(_reader);
        if (name == "any" && hasStar)
        {
            _reader.At = start;
            throw _reader.Needs("a path without [*], because any goes through the elements");
        }

        var operand = name == "any" ? ReadParentheses(depth) : new(name == "in" ? ReadList() : ReadOperand(name));
        var json = $$"""{"path":{{JsonValue.Create(path).ToJsonString()}},"{{name}}":{{operand.Json}}}""";
        var test = name == "any" ? Above(operand.Levels, json) : new(json);
        return isNegated ? Negate(test) : test;
    }

    private Part ReadParentheses(int depth)
    {
        if (!_reader.Accept("("))
            throw _reader.Needs("a condition in parentheses, as in $.lines any ($.sku = \"a\")");
        var inner = ReadFilter(depth + 1);
        return _reader.Accept(")") ? inner : throw _reader.Needs("the word and, the word or, or a closing )");
    }

    private string ReadList()
    {
        var isSquare = _reader.Accept("[");
        if (!isSquare && !_reader.Accept("("))
            throw _reader.Needs("a list, as in $.size in [1, 2]");
        var closing = isSquare ? "]" : ")";
        var values = new List<string>();
        while (!_reader.Accept(closing))
        {
            if (values.Count > 0 && !_reader.Accept(","))
                throw _reader.Needs($"a comma or a closing {closing}");
            if (values.Count == QueryLimits.MaxListValues)
                throw _reader.Needs($"a shorter list. The limit is {QueryLimits.MaxListValues} values");
            values.Add(_reader.ReadScalar().GetRawText());
        }

        return $"[{string.Join(',', values)}]";
    }

    private string ReadOperand(string name)
    {
        var start = _reader.At;
        var value = _reader.ReadScalar();
        var expected = (name, value.ValueKind) switch
        {
            ("eq" or "ne", _) => null,
            ("startsWith" or "endsWith" or "contains", not JsonValueKind.String) => "a string in double quotes",
            ("contains", _) when Encoding.UTF8.GetByteCount(value.GetString()!) > QueryLimits.MaxSearchedBytes =>
                $"a string of at most {QueryLimits.MaxSearchedBytes} bytes",
            (_, JsonValueKind.String or JsonValueKind.Number) => null,
            _ => "a number or a string. Compare true, false and null with = or !=",
        };
        if (expected is null)
            return value.GetRawText();
        _reader.At = start;
        throw _reader.Needs(expected);
    }

    private Part Negate(Part part) => Above(part.Levels, $$"""{"not":{{part.Json}}}""");

    private Part Above(int levels, string json) =>
        levels < QueryLimits.MaxLevels ? new(json, levels + 1) : throw TooDeep();

    private FormatException TooDeep() => _reader.Needs($"less nesting. The limit is {QueryLimits.MaxLevels} levels");

    /// <summary>A condition, and how deep <c>and</c>, <c>or</c>, <c>not</c> and <c>any</c> nest in it.</summary>
    private readonly record struct Part(string Json, int Levels = 0);
}
