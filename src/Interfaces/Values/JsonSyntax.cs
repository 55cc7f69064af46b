using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;

namespace GrainDb.Interfaces.Values;

/// <summary>
/// Checks the grammar of RFC 8259, and accepts what <c>Utf8JsonReader</c> does. That reader also makes tokens, counts
/// lines and throws, which took most of the time of an index's build. It leaves the check of UTF-8 to its caller.
/// </summary>
/// <remarks>
/// A build checks each value. A query could check its matches instead, but what a walk finds in invalid JSON may change
/// with each release, so nobody could compute such an entry again to delete it.
/// </remarks>
internal static class JsonSyntax
{
    /// <summary>The position behind something that is not valid.</summary>
    private const int Invalid = -1;

    private const int LevelsPerWord = 64;

    /// <param name="json">Any bytes.</param>
    /// <param name="maxDepth">At most <see cref="StoredJson.MaxLenientDepth"/>.</param>
    public static bool IsValid(ReadOnlySpan<byte> json, int maxDepth)
    {
        // One bit for each open level, set for an object. The innermost level is the lowest bit of `objects`.
        Span<ulong> outer = stackalloc ulong[(StoredJson.MaxLenientDepth / LevelsPerWord) + 1];
        var objects = 0UL;
        var depth = 0;
        var at = 0;
        while (true)
        {
            var first = Peek(json, ref at);
            if (first is '{' or '[')
            {
                if (depth == maxDepth)
                    return false;
                if (depth % LevelsPerWord == 0)
                    outer[depth / LevelsPerWord] = objects;
                objects = (objects << 1) | (first == '{' ? 1UL : 0);
                depth++;
                at++;
                if (Peek(json, ref at) is not ('}' or ']'))
                {
                    if (first == '{' && (at = EndOfName(json, at)) == Invalid)
                        return false;
                    continue;
                }
            }
            else if ((at = first == '"' ? EndOfString(json, at + 1) : EndOfScalar(json, at)) == Invalid)
                return false;

            int next;
            while ((next = Peek(json, ref at)) != ',')
            {
                if (depth == 0)
                    return at == json.Length;
                if (next != ((objects & 1) == 1 ? '}' : ']'))
                    return false;
                at++;
                depth--;
                objects = depth % LevelsPerWord == 0 ? outer[depth / LevelsPerWord] : objects >> 1;
            }

            at++;
            if (depth == 0 || ((objects & 1) == 1 && (at = EndOfName(json, at)) == Invalid))
                return false;
        }
    }

    /// <summary>Passes white space, and returns the byte behind it; zero at the end.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int Peek(ReadOnlySpan<byte> json, ref int at)
    {
        for (; (uint)at < (uint)json.Length; at++)
        {
            int next = json[at];
            if (next is > ' ' or not (' ' or '\n' or '\r' or '\t'))
                return next;
        }

        return 0;
    }

    /// <summary>Passes the name of a member, and its colon.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int EndOfName(ReadOnlySpan<byte> json, int at)
    {
        if (Peek(json, ref at) != '"')
            return Invalid;
        at = EndOfString(json, at + 1);
        return Peek(json, ref at) == ':' ? at + 1 : Invalid;
    }

    /// <summary>Begins behind the opening quote.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int EndOfString(ReadOnlySpan<byte> json, int at)
    {
        for (; json.Length - at >= Vector128<byte>.Count; at += Vector128<byte>.Count)
        {
            var next = Vector128.Create(json.Slice(at, Vector128<byte>.Count));
            var stops =
                Vector128.Equals(next, Vector128.Create((byte)'"'))
                | Vector128.Equals(next, Vector128.Create((byte)'\\'))
                | Vector128.LessThan(next, Vector128.Create((byte)' '));
            if (stops.ExtractMostSignificantBits() is not 0 and var bits)
            {
                at += (int)uint.TrailingZeroCount(bits);
                if (json[at] == '"')
                    return at + 1;
                break;
            }
        }

        return EndOfStringByBytes(json, at);
    }

    /// <summary>For a string with escapes, and for the last bytes of a document.</summary>
    private static int EndOfStringByBytes(ReadOnlySpan<byte> json, int at)
    {
        while ((uint)at < (uint)json.Length)
        {
            int next = json[at++];
            if (next == '"')
                return at;
            if (next < ' ')
                return Invalid;
            if (next != '\\')
                continue;
            if (json[at..] is [(byte)'u', var a, var b, var c, var d, ..] && AreHex(a, b) && AreHex(c, d))
                at += 5;
            else if (at < json.Length && (char)json[at] is '"' or '\\' or '/' or 'b' or 'f' or 'n' or 'r' or 't')
                at++;
            else
                return Invalid;
        }

        return Invalid;

        static bool AreHex(byte one, byte other) =>
            char.IsAsciiHexDigit((char)one) && char.IsAsciiHexDigit((char)other);
    }

    private static int EndOfScalar(ReadOnlySpan<byte> json, int at)
    {
        if (ByteAt(json, at) > '9')
        {
            if (json[at..].StartsWith("true"u8) || json[at..].StartsWith("null"u8))
                return at + 4;
            return json[at..].StartsWith("false"u8) ? at + 5 : Invalid;
        }

        if (ByteAt(json, at) == '-')
            at++;
        at = ByteAt(json, at) == '0' ? at + 1 : EndOfDigits(json, at);
        if (ByteAt(json, at) == '.')
            at = EndOfDigits(json, at + 1);
        if (ByteAt(json, at) is 'e' or 'E')
            at = EndOfDigits(json, ByteAt(json, at + 1) is '+' or '-' ? at + 2 : at + 1);
        return at;
    }

    /// <summary>There must be at least one digit.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int EndOfDigits(ReadOnlySpan<byte> json, int start)
    {
        var at = start;
        while (ByteAt(json, at) is >= '0' and <= '9')
            at++;
        return at > start ? at : Invalid;
    }

    /// <summary>Zero outside the document, and so also at <see cref="Invalid"/>.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int ByteAt(ReadOnlySpan<byte> json, int at) => (uint)at < (uint)json.Length ? json[at] : 0;
}
