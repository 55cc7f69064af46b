using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace GrainDb.Shared;

/// <summary>The grammar of paths into JSON, such as <c>$.lines[0]["any name"]</c>, for queries and sagas.</summary>
internal static class PathSyntax
{
    /// <summary>
    /// Whether a name can follow a dot. It cannot if JSONPath or one of its dialects reads it as a descent, wildcard,
    /// selector, filter, function, quotation or escape.
    /// </summary>
    public static bool IsPlainName(string name) =>
        name is not ("" or "*" or ['\'' or '"' or '?' or '(', ..] or [.., '\\'] or [.., '(', ')'])
        && !name.AsSpan().ContainsAny(".[]");

    /// <summary>The step to a member of any name.</summary>
    public static string Quote(string name) =>
        $"[\"{JsonEncodedText.Encode(name, JavaScriptEncoder.UnsafeRelaxedJsonEscaping)}\"]";

    /// <param name="path">The text.</param>
    /// <param name="isStored">Whether any name can follow a dot, as in what earlier releases have accepted.</param>
    /// <exception cref="FormatException">The message says what is wrong.</exception>
    public static IEnumerable<PathStep> Read(string path, bool isStored)
    {
        if (!path.StartsWith('$'))
            throw new FormatException("must begin with $, as in $.customer");
        for (var at = 1; at < path.Length; )
        {
            var step = ReadStep(path.AsSpan(at), out var length)
                ?? throw new FormatException(
                    $"needs .name, [number] or [*] at character {at + 1}, or [\"any name\"] in double quotes"
                );
            if (!isStored && step is { Name: { } name, IsQuoted: false } && !IsPlainName(name))
                throw new FormatException(
                    $"has a wildcard, function, quote or escape at character {at + 2}; write [*] for the elements "
                        + "of an array, \"as\":\"count\" for their number, and [\"any name\"] for a member"
                );
            yield return step;
            at += length;
        }
    }

    private static PathStep? ReadStep(ReadOnlySpan<char> rest, out int length)
    {
        if (rest is ['[', '"', ..])
            return ReadQuoted(rest, out length);
        var word = rest[1..].IndexOfAny(".[]") is >= 0 and var end ? rest.Slice(1, end) : rest[1..];
        length = 1 + word.Length;
        if (rest[0] == '.' && !word.IsEmpty)
            return new(word.ToString());
        if (rest[0] != '[' || !rest[length++..].StartsWith(']'))
            return null;
        if (word is "*")
            return PathStep.Star;
        return int.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out var position)
            ? new(Name: null, position)
            : null;
    }

    private static PathStep? ReadQuoted(ReadOnlySpan<char> rest, out int length)
    {
        var end = 2;
        while (end < rest.Length && rest[end] != '"')
            end += rest[end] == '\\' ? 2 : 1;
        length = end + 2;
        if (length > rest.Length || rest[end + 1] != ']')
            return null;
        try
        {
            return new(JsonElement.Parse(rest[1..(end + 1)]).GetString(), IsQuoted: true);
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException or ArgumentException)
        {
            return null; // a wrong escape, or half of a surrogate pair
        }
    }
}

/// <summary>A member, or without a name an element.</summary>
internal sealed record PathStep(string? Name, int Position = 0, bool IsQuoted = false)
{
    /// <summary>Every element.</summary>
    public static readonly PathStep Star = new(Name: null, Position: -1);
}
