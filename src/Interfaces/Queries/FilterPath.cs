using System.Text;
using System.Text.RegularExpressions;
using GrainDb.Shared;

namespace GrainDb.Interfaces.Queries;

/// <summary>
/// Reads the path of a comparison. A name needs no quotes for its spaces and parentheses, because the columns of
/// imported files have them: <c>$.Weight in (kg) &gt; 3</c>. So the path ends at its operator, and the danger is
/// that a mistake becomes a part of a name, and finds nothing.
/// </summary>
internal static partial class FilterPath
{
    /// <summary>Bounds the search for the operator, and so the time of the patterns below.</summary>
    private const int MaxSearched = 4 * 1024;

    private const RegexOptions Words = RegexOptions.IgnoreCase | RegexOptions.ExplicitCapture;

    private const string Operators =
        "an operator: =, !=, <, <=, >, >=, in, startsWith, endsWith, contains or any. "
        + "Write a name with unusual characters as $[\"any name\"]";

    /// <summary>The word of an operator, followed by the beginning of its operand.</summary>
    [GeneratedRegex(
        """\s(not\s+)?(in\s*[\[(]|any\s*[($]|(eq|ne|lte?|gte?|startsWith|endsWith|contains)"""
            + """(\s*"|\s+(-?[0-9]|(true|false|null)\b)))""",
        Words,
        Timeout.Infinite
    )]
    private static partial Regex WordWithOperand { get; }

    [GeneratedRegex(@"\s(not\s+)?(in|any|eq|ne|lte?|gte?|startsWith|endsWith|contains)(\s|$)", Words, Timeout.Infinite)]
    private static partial Regex Word { get; }

    /// <summary>
    /// What shows that a sign belongs to another comparison: a connective, or an open <c>any</c>. A connective in
    /// parentheses that close before the sign is a part of the name, as in <c>$.Height in (feet and inches)</c>.
    /// </summary>
    [GeneratedRegex(@"[\s)\]](and|or)(?![^(]*\))[\s(]|\sany\s*\([^)]*$", Words, Timeout.Infinite)]
    private static partial Regex NextComparison { get; }

    [GeneratedRegex(@"\s(is\s+not|is|not)\s*$", Words, Timeout.Infinite)]
    private static partial Regex WordsOfSql { get; }

    /// <summary>The first half of an operator of another language, such as <c>:=</c> or <c>$=</c>.</summary>
    [GeneratedRegex(@"(\s[%?+:/@-]|.\$)=$", Words, Timeout.Infinite)]
    private static partial Regex ForeignSign { get; }

    /// <summary>Leaves the reader at the operator.</summary>
    public static string Read(FilterReader reader, out bool hasStar)
    {
        if (reader.Rest is not ['$', ..])
            throw reader.Needs($"a path that begins with $, as in $.{NameAtStart(reader.Rest)}");
        var start = reader.At;
        var length = LengthOf(reader);
        var path = reader.Text.Substring(start, length).TrimEnd();
        hasStar = Check(reader, path);
        reader.At = start + length;
        return path;
    }

    public static FormatException NeedsOperator(FilterReader reader) => reader.Needs(Operators);

    private static string NameAtStart(ReadOnlySpan<char> rest)
    {
        var name = string.Concat(rest[..Math.Min(rest.Length, 64)].ToString().TakeWhile(FilterReader.IsOfWord));
        return name is [var first, ..] && char.IsLetter(first) ? name : "name";
    }

    private static int LengthOf(FilterReader reader)
    {
        var start = reader.At;
        var names = Scan(reader.Text, start);
        var after = reader.Text.AsSpan(start + names.Length);
        var hasSign = after is ['<' or '>' or '=', ..] or ['!', '=', ..];
        var withNext = after.IsEmpty ? names : names + after[0];

        // Before a sign, the word of an operator is a part of the name, unless another comparison begins behind it.
        var word = WordWithOperand.Match(withNext);
        if (word.Success && (!hasSign || NextComparison.IsMatch(names, word.Index)))
            return RefuseSql(reader, names[..word.Index]);
        if (hasSign && ForeignSign.IsMatch(withNext))
        {
            reader.At = start + names.Length - 1;
            throw NeedsOperator(reader);
        }

        if (hasSign)
            return RefuseSql(reader, names);

        // What follows is wrong. The path ends where the refusal helps most.
        if (Word.Matches(names) is [.., var last])
            return RefuseSql(reader, names[..last.Index]);
        var space = names.IndexOf(' ', StringComparison.Ordinal);
        return space < 0 || after is ['~' or '^' or '*' or '|' or '&' or '!', ..] ? names.Length : space;
    }

    /// <summary>
    /// The text up to the first character that a path cannot have. Quoted names are blanked out, so that their words
    /// are not taken for operators.
    /// </summary>
    private static string Scan(string text, int start)
    {
        var names = new StringBuilder("$");
        for (var at = start + 1; at < text.Length && names.Length < MaxSearched; at = start + names.Length)
        {
            var rest = text.AsSpan(at);
            if (
                rest is ['[', '"', ..]
                && FilterReader.EndOfString(text, at + 1) is { } end
                && text.AsSpan(end) is [']', ..]
            )
                names.Append('[').Append('_', end - at - 1).Append(']');
            else if (rest.StartsWith("[*]", StringComparison.Ordinal))
                names.Append("[*]");
            else if (EndsPath(text[at - 1], rest))
                break;
            else
                names.Append(rest[0]);
        }

        return names.ToString();
    }

    private static bool EndsPath(char previous, ReadOnlySpan<char> rest) =>
        rest switch
        {
            ['<' or '>' or '=' or '!' or '"' or '\'' or '~' or '^' or '*' or '|' or '&', ..] => true,
            ['`', ..] => previous == '.',
            ['$', '.' or '[', ..] when previous == '(' => true,
            ['$', ..] => char.IsWhiteSpace(previous),
            _ => false,
        };

    /// <returns>The length of the path, if it does not end with <c>is</c> or <c>not</c>.</returns>
    private static int RefuseSql(FilterReader reader, string path)
    {
        if (WordsOfSql.Match(path) is not { Success: true } words)
            return path.Length;
        reader.At += words.Index;
        throw NeedsOperator(reader);
    }

    /// <summary>Refuses here what the query would refuse with a place in JSON that nobody has typed.</summary>
    /// <returns>Whether the path has <c>[*]</c>.</returns>
    private static bool Check(FilterReader reader, string path)
    {
        PathStep[] steps;
        try
        {
            steps = [.. PathSyntax.Read(path, isStored: false)];
        }
        catch (FormatException)
        {
            throw reader.Needs(
                path.EndsWith("()", StringComparison.Ordinal)
                    ? """a path without a function. Count elements with {"path":"$.tags","as":"count","gt":3}"""
                    : """a path such as $.lines[0].sku, $.tags[*] or $["any name"]"""
            );
        }

        var stars = steps.Count(step => step == PathStep.Star);
        if (stars > 1)
            throw reader.Needs("a path with at most one [*]. For a list in a list, write $.lines any ($.tags[*] = 1)");
        if (steps.Length - stars > QueryLimits.MaxPathSteps)
            throw reader.Needs($"a path of at most {QueryLimits.MaxPathSteps} steps");
        return stars == 1;
    }
}
