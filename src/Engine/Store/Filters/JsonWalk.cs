using System.Globalization;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using System.Text;
using GrainDb.Engine.Wal;

namespace GrainDb.Engine.Filters;

/// <summary>
/// Finds values in JSON without checking it, because a filter rejects most documents and checks only its matches. The
/// results are right for valid JSON. For any other bytes they mean nothing, but no call fails. An empty span is a
/// missing value.
/// </summary>
internal static class JsonWalk
{
    /// <summary>Both serializers read no deeper value, unless they are told to.</summary>
    private const int MaxDepthOfRefs = 64;

    /// <summary>How the name of a member is compared.</summary>
    private enum Spelling
    {
        Exact,

        /// <summary>No other letter folds into ASCII, so such a name keeps its length.</summary>
        CaselessAscii,

        Folded,
    }

    public static ReadOnlySpan<byte> Root(ReadOnlySpan<byte> document)
    {
        var (start, end) = (SkipSpace(document, 0), document.Length);
        while (end > start && document[end - 1] <= ' ')
            end--;
        return document[start..end];
    }

    /// <summary>The last member of this name.</summary>
    public static ReadOnlySpan<byte> Member(ReadOnlySpan<byte> json, ReadOnlySpan<byte> name) =>
        FindMember(json, name, Spelling.Exact);

    /// <summary>The last member whose name <see cref="Letters.Fold"/> makes into this one.</summary>
    public static ReadOnlySpan<byte> CaselessMember(ReadOnlySpan<byte> json, ReadOnlySpan<byte> folded) =>
        FindMember(json, folded, Ascii.IsValid(folded) ? Spelling.CaselessAscii : Spelling.Folded);

    /// <summary>Steps through an object, from <paramref name="at"/> zero. A name has its quotes.</summary>
    public static bool TryNextMember(
        ReadOnlySpan<byte> json,
        scoped ref int at,
        out ReadOnlySpan<byte> name,
        out ReadOnlySpan<byte> value
    )
    {
        name = value = [];
        var quote = SkipSeparator(json, at);
        if (json is not [(byte)'{', ..] || json[quote..] is not [(byte)'"', ..])
            return false;
        name = json[quote..EndOfString(json, quote)];
        var start = SkipSeparator(json, quote + name.Length);
        at = EndOfValue(json, start);
        value = json[start..at];
        return true;
    }

    /// <summary>The places of all objects with a <c>$id</c>, by the bytes of that string.</summary>
    public static Dictionary<string, Range> FindIds(ReadOnlySpan<byte> json)
    {
        var found = new Dictionary<string, Range>(StringComparer.Ordinal);
        var open = new Stack<(int Start, string? Id)>();
        for (var at = 0; json[at..].IndexOfAny("{}\""u8) is >= 0 and var next; )
        {
            var start = at + next;
            at = json[start] == '"' ? EndOfString(json, start) : start + 1;
            if (open.Count > MaxDepthOfRefs)
                return []; // each of its levels could cost a walk
            if (json[start] == '{')
                open.Push((start, null));
            else if (json[start] == '}' && open.TryPop(out var closed) && closed.Id is not null)
                found[closed.Id] = closed.Start..at;
            else if (
                json[start..at].SequenceEqual("\"$id\""u8)
                && json[SkipSpace(json, at)..] is [(byte)':', ..]
                && json[SkipSeparator(json, at)..] is [(byte)'"', ..] id
                && open.TryPop(out var owner)
            )
                open.Push((owner.Start, Encoding.Latin1.GetString(id[..EndOfString(id, 0)])));
        }

        return found;
    }

    public static ReadOnlySpan<byte> Element(ReadOnlySpan<byte> json, int position)
    {
        for (var at = 0; TryNextElement(json, ref at, out var element); position--)
        {
            if (position == 0)
                return element;
        }

        return [];
    }

    /// <summary>Steps through an array, from <paramref name="at"/> zero. Any other value has no elements.</summary>
    public static bool TryNextElement(ReadOnlySpan<byte> json, scoped ref int at, out ReadOnlySpan<byte> element)
    {
        element = [];
        if (json is not [(byte)'[', ..])
            return false;
        var start = SkipSeparator(json, at);
        at = EndOfValue(json, start);
        element = json[start..at];
        return !element.IsEmpty;
    }

    /// <summary>The UTF-8 of a string with its quotes. Half of a surrogate pair becomes U+FFFD.</summary>
    public static ReadOnlySpan<byte> Text(ReadOnlySpan<byte> quoted)
    {
        var text = quoted.Length < 2 ? [] : quoted[1..^1];
        return text.Contains((byte)'\\') ? Unescape(text) : text;
    }

    /// <summary>
    /// Passes the object in blocks of 64 bytes, and looks only at those of its own strings that can spell the name.
    /// </summary>
    [MethodImpl(Compiled.AtOnce)]
    private static ReadOnlySpan<byte> FindMember(ReadOnlySpan<byte> json, ReadOnlySpan<byte> name, Spelling spelling)
    {
        if (json is not [(byte)'{', ..])
            return [];
        var found = -1;
        var blocks = default(JsonBlocks);
        while (blocks.MoveNext(json))
        {
            var ends = spelling == Spelling.Folded ? blocks.StringEnds : blocks.EndsOfPossibleLength(name.Length);
            for (; ends != 0; ends &= ends - 1)
            {
                var bit = BitOperations.TrailingZeroCount(ends);
                if (blocks.DepthAt(bit) != 1)
                    continue;
                var (start, end) = blocks.StringEndingAt(bit);

                // Only an escape, or the folding of a letter beyond ASCII, changes the length of a name.
                if (spelling != Spelling.Folded && end - start - 2 != name.Length && !blocks.HasSeenEscape)
                    continue;
                var colon = SkipSpace(json, end);
                if (colon < json.Length && json[colon] == ':' && Spells(json[start..end], name, spelling))
                    found = colon;
            }
        }

        if (found < 0)
            return [];
        var value = SkipSpace(json, found + 1);
        return json[value..EndOfValue(json, value)];
    }

    private static bool Spells(ReadOnlySpan<byte> quoted, ReadOnlySpan<byte> name, Spelling spelling) =>
        spelling switch
        {
            Spelling.Exact => name.SequenceEqual(Text(quoted)),
            Spelling.CaselessAscii => Ascii.EqualsIgnoreCase(Text(quoted), name),
            _ => name.SequenceEqual(Letters.Fold(Text(quoted))),
        };

    private static ReadOnlySpan<byte> Unescape(ReadOnlySpan<byte> text)
    {
        var (plain, length) = (new byte[text.Length], 0);
        while (!text.IsEmpty)
        {
            if (TryReadUnit(text, out var unit))
            {
                text = text[6..];
                if (TryReadUnit(text, out var low) && Rune.TryCreate(unit, low, out var rune))
                    text = text[6..];
                else if (!Rune.TryCreate(unit, out rune))
                    rune = Rune.ReplacementChar;
                length += rune.EncodeToUtf8(plain.AsSpan(length));
            }
            else if (text is [(byte)'\\', var letter, ..])
            {
                plain[length++] = "bfnrt"u8.IndexOf(letter) is >= 0 and var known ? "\b\f\n\r\t"u8[known] : letter;
                text = text[2..];
            }
            else
            {
                plain[length++] = text[0];
                text = text[1..];
            }
        }

        return plain.AsSpan(0, length);
    }

    private static bool TryReadUnit(ReadOnlySpan<byte> text, out char unit)
    {
        ushort code = 0;
        var isUnit =
            text is [(byte)'\\', (byte)'u', _, _, _, _, ..]
            && ushort.TryParse(text[2..6], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out code);
        unit = (char)code;
        return isUnit;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int SkipSpace(ReadOnlySpan<byte> json, int at)
    {
        while ((uint)at < (uint)json.Length && json[at] <= ' ')
            at++;
        return at;
    }

    /// <summary>Passes one colon, comma or bracket, and the space around it.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int SkipSeparator(ReadOnlySpan<byte> json, int at) =>
        SkipSpace(json, Math.Min(SkipSpace(json, at) + 1, json.Length));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int EndOfString(ReadOnlySpan<byte> json, int quote)
    {
        var at = quote + 1;
        if (json.Length - at >= Vector128<byte>.Count)
        {
            // Most strings end within one vector, which is cheaper than a call of the search.
            var next = Vector128.Create(json[at..]);
            var stops =
                Vector128.Equals(next, Vector128.Create((byte)'"'))
                | Vector128.Equals(next, Vector128.Create((byte)'\\'));
            if (stops.ExtractMostSignificantBits() is not 0 and var bits)
            {
                at += (int)uint.TrailingZeroCount(bits);
                if (json[at] == '"')
                    return at + 1;
            }
        }

        return FindQuote(json, at);
    }

    private static int FindQuote(ReadOnlySpan<byte> json, int at)
    {
        for (; at < json.Length && json[at..].IndexOfAny((byte)'"', (byte)'\\') is >= 0 and var next; at += next + 2)
        {
            if (json[at + next] == '"')
                return at + next + 1;
        }

        return json.Length;
    }

    [MethodImpl(Compiled.AtOnce)]
    private static int EndOfValue(ReadOnlySpan<byte> json, int at)
    {
        for (var depth = 0; (uint)at < (uint)json.Length; )
        {
            var next = (char)json[at];
            if (depth == 0 && next is ',' or '}' or ']' or <= ' ')
                break;
            depth +=
                next is '{' or '[' ? 1
                : next is '}' or ']' ? -1
                : 0;
            at = next == '"' ? EndOfString(json, at) : at + 1;
        }

        return at;
    }
}
