using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;

namespace GrainDb.Engine.Filters;

/// <summary>
/// Steps through JSON in blocks of 64 bytes, and has the strings and braces of the current block as masks with one bit
/// for each byte. A loop over single bytes would spend most of its time on branches that the processor cannot predict.
/// Like <see cref="JsonWalk"/>, it takes any bytes. Its results are the same on all processors, because the entries of
/// an index depend on them.
/// </summary>
internal struct JsonBlocks
{
    private const int Bytes = 64;

    /// <summary>Where the next block begins.</summary>
    private int _next;

    /// <summary>The place of the last quote, and the number of open objects, before this block.</summary>
    private int _quoteBefore,
        _depthBefore;

    /// <summary>Quotes without the escaped ones, and braces without those in strings.</summary>
    private ulong _quotes,
        _opens,
        _closes;

    /// <summary>The bytes of strings, each with its opening quote and without its closing one.</summary>
    private ulong _strings;

    private bool _hasEscape,
        _escapesNextBlock;

    /// <summary>Whether this block or an earlier one has a backslash.</summary>
    public bool HasSeenEscape { readonly get; private set; }

    /// <summary>The closing quotes.</summary>
    public readonly ulong StringEnds => _quotes & ~_strings;

    /// <param name="json">The same in each call.</param>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool MoveNext(ReadOnlySpan<byte> json)
    {
        if (_next >= json.Length)
            return false;
        if (_quotes != 0)
            _quoteBefore = _next - 1 - BitOperations.LeadingZeroCount(_quotes);
        _depthBefore += BitOperations.PopCount(_opens) - BitOperations.PopCount(_closes);

        // The last block overlaps the one before, whose bytes are then shifted out of the masks.
        var from = Math.Max(0, Math.Min(_next, json.Length - Bytes));
        var overlap = _next - from;
        var block = json.Length < Bytes ? Pad(json) : Vector512.Create(json.Slice(from, Bytes));
        var (low, high) = (block.GetLower(), block.GetUpper());
        _next += Bytes;

        _quotes = Find(low, high, '"') >> overlap;
        var backslashes = Find(low, high, '\\') >> overlap;
        _hasEscape = backslashes != 0 || _escapesNextBlock;
        if (_hasEscape)
            DropEscapedQuotes(backslashes);
        var beginsInString = (ulong)((long)_strings >> 63);
        _strings = PrefixXor(_quotes) ^ beginsInString;
        _opens = (Find(low, high, '{') >> overlap) & ~_strings;
        _closes = (Find(low, high, '}') >> overlap) & ~_strings;
        return true;
    }

    /// <summary>
    /// The closing quotes of all strings whose text may have so many bytes. A string that has an escape, or that began
    /// in an earlier block, is among them whatever its length.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public readonly ulong EndsOfPossibleLength(int length)
    {
        var firstQuote = _quotes & (0 - _quotes);
        return _hasEscape ? StringEnds : StringEnds & ((_quotes << (length + 1)) | firstQuote);
    }

    /// <summary>The number of objects around a byte of this block.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public readonly int DepthAt(int bit) =>
        _depthBefore + BitOperations.PopCount(_opens & Below(bit)) - BitOperations.PopCount(_closes & Below(bit));

    /// <summary>The place in the whole JSON of the string with this closing quote, with both its quotes.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public readonly (int Start, int End) StringEndingAt(int bit)
    {
        var earlier = _quotes & Below(bit);
        var start = earlier == 0 ? _quoteBefore : _next - 1 - BitOperations.LeadingZeroCount(earlier);
        return (start, _next - Bytes + bit + 1);
    }

    private static ulong Below(int bit) => (1UL << bit) - 1;

    private static Vector512<byte> Pad(ReadOnlySpan<byte> json)
    {
        Span<byte> padded = stackalloc byte[Bytes];
        padded.Clear();
        json.CopyTo(padded);
        return Vector512.Create<byte>(padded);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong Find(Vector256<byte> low, Vector256<byte> high, char wanted)
    {
        var all = Vector256.Create((byte)wanted);
        return Vector256.Equals(low, all).ExtractMostSignificantBits()
            | ((ulong)Vector256.Equals(high, all).ExtractMostSignificantBits() << 32);
    }

    /// <summary>Sets each bit that has an odd number of set bits at or below it.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong PrefixXor(ulong bits)
    {
        bits ^= bits << 1;
        bits ^= bits << 2;
        bits ^= bits << 4;
        bits ^= bits << 8;
        bits ^= bits << 16;
        return bits ^ (bits << 32);
    }

    /// <summary>A backslash escapes the next byte, unless it is escaped itself.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void DropEscapedQuotes(ulong backslashes)
    {
        HasSeenEscape = true;
        var escaped = _escapesNextBlock ? 1UL : 0;
        _escapesNextBlock = false;
        while ((backslashes &= ~escaped) != 0)
        {
            var first = backslashes & (0 - backslashes);
            escaped |= first << 1;
            backslashes ^= first;
            _escapesNextBlock = first << 1 == 0;
        }

        _quotes &= ~escaped;
    }
}
