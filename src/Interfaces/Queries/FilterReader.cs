using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace GrainDb.Interfaces.Queries;

/// <summary>Reads the words, signs and values of a filter's text, and words its refusals.</summary>
internal sealed class FilterReader(string text)
{
    private const int ShownCharacters = 24;

    private static readonly JsonDocumentOptions Strict = new() { AllowDuplicateProperties = false };

    public string Text => text;

    /// <summary>The index of the next character that is not white space.</summary>
    public int At
    {
        get => field += text.Length - field - text.AsSpan(field).TrimStart().Length;
        set;
    }

    public ReadOnlySpan<char> Rest => text.AsSpan(At);

    /// <summary>The index behind the string that begins at a quote; null if the string does not end.</summary>
    public static int? EndOfString(string text, int quote)
    {
        var at = quote + 1;
        while (at < text.Length && text[at] != '"')
            at += text[at] == '\\' ? 2 : 1;
        return at < text.Length ? at + 1 : null;
    }

    /// <summary>Passes a sign, or a whole word in any letter case, if it comes next.</summary>
    public bool Accept(string token)
    {
        if (!Rest.StartsWith(token, StringComparison.OrdinalIgnoreCase))
            return false;
        if (char.IsLetter(token[0]) && Rest[token.Length..] is [var next, ..] && IsOfWord(next))
            return false;
        At += token.Length;
        return true;
    }

    /// <summary>Reads a string, a number, true, false or null. A number keeps its digits.</summary>
    public JsonElement ReadScalar()
    {
        var end = At;
        if (Rest is ['"', ..])
            end = EndOfString(text, At) ?? throw Needs("a closing \" for this string");
        else
            while (end < text.Length && !char.IsWhiteSpace(text[end]) && text[end] is not (')' or ']' or ',' or '"'))
                end++;
        var written = text[At..end];
        var value = ParseScalar(written is ['"', ..] ? written : written.ToLowerInvariant())
            ?? throw Needs(AdviceFor(written));
        At = end;
        return value;
    }

    /// <summary>Reads the JSON object that comes next, and returns it as it is written.</summary>
    public string ReadObject()
    {
        var (end, open) = (At, 0);
        do
        {
            open += text[end] switch
            {
                '{' => 1,
                '}' => -1,
                _ => 0,
            };
            end = text[end] == '"' ? EndOfString(text, end) ?? text.Length : end + 1;
        } while (open > 0 && end < text.Length);

        var json = text[At..end];
        try
        {
            // Only writing it finds half of a surrogate pair.
            _ = JsonNode.Parse(json, documentOptions: Strict)!.ToJsonString();
        }
        catch (Exception wrong) when (IsOfJson(wrong))
        {
            At += IndexOf(wrong as JsonException, json);
            throw Needs("valid JSON of up to 64 levels, with each name once and in double quotes");
        }

        At = end;
        return json;
    }

    /// <summary>The refusal of what comes next.</summary>
    public FormatException Needs(string expected)
    {
        if (Rest.IsEmpty)
            return new($"At its end, the filter needs {expected}.");
        var position = text[..At].EnumerateRunes().Count() + 1;
        var shown = string.Concat(text[At..].EnumerateRunes().Take(ShownCharacters));
        var cut = shown.Length < Rest.Length ? "…" : "";
        return new($"At character {position} ({shown}{cut}), the filter needs {expected}.");
    }

    public static bool IsOfWord(char character) => char.IsLetterOrDigit(character) || character == '_';

    private static bool IsOfJson(Exception wrong) =>
        wrong is JsonException or InvalidOperationException or ArgumentException;

    private static JsonElement? ParseScalar(string json)
    {
        try
        {
            var value = JsonElement.Parse(json);
            if (value.ValueKind == JsonValueKind.String)
                _ = value.GetString(); // only this finds half of a surrogate pair
            return value.ValueKind is JsonValueKind.Object or JsonValueKind.Array ? null : value;
        }
        catch (Exception wrong) when (IsOfJson(wrong))
        {
            return null;
        }
    }

    private static string AdviceFor(string wrongValue) =>
        wrongValue switch
        {
            ['"', ..] => @"a string as JSON has it: write \\ for a backslash, and \n for a line break",
            ['\'' or '`' or '“' or '”' or '„' or '‘', ..] => "straight double quotes around a string, as in \"ada\"",
            ['[' or '(' or '{', ..] => "a single value. A list goes with in, as in $.size in [1, 2]",
            ['$', ..] => "a value. It cannot compare two paths",
            [(>= '0' and <= '9') or '-' or '+' or '.', ..] =>
                "a number such as 12 or -0.5. A date, or a code such as \"004\", is a string in double quotes",
            [var first, ..] when char.IsLetter(first) => "a value. A string needs double quotes, as in \"ada\"",
            _ => "a value: a string, a number, true, false or null",
        };

    /// <summary>The parser counts lines, and bytes in a line. For a repeated name it gives no place.</summary>
    private static int IndexOf(JsonException? wrong, string json)
    {
        if (wrong is not { LineNumber: { } number, BytePositionInLine: { } bytes })
            return 0;
        var lines = json.Split('\n');
        var before = lines.Take((int)number).Sum(line => line.Length + 1);
        return before + Encoding.UTF8.GetCharCount(Encoding.UTF8.GetBytes(lines[number]), 0, (int)bytes);
    }
}
