using System.Globalization;
using System.Text;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Filters;

/// <summary>A place in a document, such as <c>$.lines[*].sku</c>.</summary>
internal sealed class FieldPath
{
    private readonly Step[] _steps;

    /// <summary>The number of steps before <c>[*]</c>; null without it.</summary>
    private readonly int? _star;

    private FieldPath(string text, Step[] steps, int? star) => (Text, _steps, _star) = (text, steps, star);

    public string Text { get; }

    public bool HasStar => _star is not null;

    /// <exception cref="FormatException">The message says what is wrong.</exception>
    public static FieldPath Parse(string text)
    {
        if (!text.StartsWith('$'))
            throw new FormatException("must begin with $, as in $.customer");
        var (steps, star) = (new List<Step>(), default(int?));
        for (var at = 1; at < text.Length; )
        {
            var rest = text.AsSpan(at + 1);
            var word = rest.IndexOfAny(".[]") is >= 0 and var length ? rest[..length] : rest;
            var isBracket = text[at] == '[' && rest[word.Length..].StartsWith(']');
            if (text[at] == '.' && !word.IsEmpty)
                steps.Add(new(Encoding.UTF8.GetBytes(word.ToString()), Position: 0));
            else if (isBracket && word is "*")
                star = star is null ? steps.Count : throw new FormatException("can have only one [*]");
            else if (isBracket && int.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out var position))
                steps.Add(new(Name: null, position));
            else
                throw new FormatException($"needs .name, [number] or [*] at character {at + 1}");
            if (steps.Count > QueryLimits.MaxPathSteps)
                throw new FormatException($"has more than {QueryLimits.MaxPathSteps} steps, which is the limit");
            at += word.Length + (isBracket ? 2 : 1);
        }

        return new(text, [.. steps], star);
    }

    /// <summary>The value; with <c>[*]</c>, the array before it.</summary>
    public ReadOnlySpan<byte> Find(ReadOnlySpan<byte> document) =>
        Walk(JsonWalk.Root(document), _steps.AsSpan(0, _star ?? _steps.Length));

    /// <summary>The value behind <c>[*]</c>.</summary>
    public ReadOnlySpan<byte> FindIn(ReadOnlySpan<byte> element) => Walk(element, _steps.AsSpan(_star!.Value));

    private static ReadOnlySpan<byte> Walk(ReadOnlySpan<byte> json, ReadOnlySpan<Step> steps)
    {
        foreach (var (name, position) in steps)
            json = name is null ? JsonWalk.Element(json, position) : JsonWalk.Member(json, name);
        return json;
    }

    private readonly record struct Step(byte[]? Name, int Position);
}
