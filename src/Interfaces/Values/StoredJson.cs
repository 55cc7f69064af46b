using System.Text.Unicode;

namespace GrainDb.Interfaces.Values;

/// <summary>Which stored values count as JSON. Answers and queries must agree on it.</summary>
public static class StoredJson
{
    /// <summary>
    /// Deeper documents count as text, because common parsers accept only 64 levels, including those around the value.
    /// </summary>
    public const int MaxDepth = 56;

    /// <summary>The depth that a typed query takes, which is the most that System.Text.Json writes.</summary>
    public const int MaxLenientDepth = 1_000;

    /// <summary>Whether it is <c>application/json</c> or any <c>+json</c>, with or without parameters.</summary>
    public static bool IsMediaType(ReadOnlySpan<char> mediaType)
    {
        if (mediaType is "application/json")
            return true;
        var semicolon = mediaType.IndexOf(';');
        var essence = (semicolon < 0 ? mediaType : mediaType[..semicolon]).Trim();
        return essence.Equals("application/json", StringComparison.OrdinalIgnoreCase)
            || essence.EndsWith("+json", StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>Whether it is one valid JSON value in UTF-8, of at most so many levels.</summary>
    public static bool IsDocument(ReadOnlySpan<byte> value, int maxDepth = MaxDepth) =>
        JsonSyntax.IsValid(value, maxDepth) && Utf8.IsValid(value);
}
