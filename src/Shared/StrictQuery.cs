using System.Text.Json;

namespace GrainDb.Shared;

/// <summary>
/// Takes the members for the lenient reading out of a query, or out of one of its parts. Nodes of 0.7.0 refuse them,
/// and an index that is not widened yet lacks their entries.
/// </summary>
internal static class StrictQuery
{
    /// <summary>Takes a body that the client has written.</summary>
    public static bool IsTyped(ReadOnlySpan<byte> body) => body.IndexOf("\"typed\":true"u8) >= 0;

    /// <summary>
    /// Overwrites those members with spaces. A parser that wrote the JSON anew would refuse half of a surrogate pair.
    /// </summary>
    /// <param name="json">Valid JSON.</param>
    /// <returns>The same array if it has none of them.</returns>
    public static byte[] Of(byte[] json)
    {
        var strict = json;
        var reader = new Utf8JsonReader(json, new() { MaxDepth = int.MaxValue });
        while (reader.Read())
        {
            if (reader.TokenType != JsonTokenType.PropertyName || !IsLenient(reader.ValueSpan))
                continue;
            var start = (int)reader.TokenStartIndex;

            // The names of ranks are the user's own, and their values are numbers.
            if (reader.Read() && reader.TokenType is JsonTokenType.String or JsonTokenType.True or JsonTokenType.False)
            {
                strict = strict == json ? [.. json] : strict;
                Erase(strict, start, (int)reader.BytesConsumed);
            }
        }

        return strict;
    }

    private static bool IsLenient(ReadOnlySpan<byte> name) =>
        name.SequenceEqual("typed"u8) || name.SequenceEqual("type"u8) || name.SequenceEqual("guidKeys"u8);

    /// <summary>Erases a member, and one of the commas beside it.</summary>
    private static void Erase(Span<byte> json, int start, int end)
    {
        json[start..end].Fill((byte)' ');
        var before = json[..start].LastIndexOfAnyExcept(" \t\r\n"u8);
        var after = end + json[end..].IndexOfAnyExcept(" \t\r\n"u8);
        if (json[before] == ',')
            json[before] = (byte)' ';
        else if (json[after] == ',')
            json[after] = (byte)' ';
    }
}
