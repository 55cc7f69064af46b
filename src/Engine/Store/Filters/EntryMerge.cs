using System.Buffers.Binary;

namespace GrainDb.Engine.Filters;

/// <summary>
/// Merges sorted <see cref="EntryPage">pages</see> with a tree of losers (Knuth, "Sorting and Searching", 5.4.1), which
/// needs one comparison for each level. No page may be empty.
/// </summary>
internal sealed class EntryMerge
{
    private readonly byte[][] _pages;
    private readonly Head[] _heads;

    /// <summary>The page that has lost at each inner node, and at zero the one with the lowest entry.</summary>
    private readonly int[] _tree;

    public EntryMerge(byte[][] pages)
    {
        _pages = pages;
        _heads = Array.ConvertAll(pages, page => HeadAt(page, 0));
        _tree = new int[pages.Length];
        if (pages is not [])
            _tree[0] = Play(node: 1);
    }

    /// <summary>Returns the place of the lowest entry that is left. There must be one.</summary>
    public (int Page, int At) Next()
    {
        var (page, at) = (_tree[0], _heads[_tree[0]].At);
        _heads[page] = HeadAt(_pages[page], at + EntryPage.HeadBytes + EntryPage.EntryAt(_pages[page], at).Length);
        var winner = page;
        for (var node = (page + _tree.Length) / 2; node > 0; node /= 2)
        {
            if (IsBefore(_tree[node], winner))
                (_tree[node], winner) = (winner, _tree[node]);
        }

        _tree[0] = winner;
        return (page, at);
    }

    /// <summary>The end of a page is above all entries, because no mark is 255.</summary>
    private static Head HeadAt(byte[] page, int at)
    {
        if (at == page.Length)
            return new(ulong.MaxValue, ulong.MaxValue, at);
        scoped var entry = EntryPage.EntryAt(page, at);
        Span<byte> padded = stackalloc byte[2 * sizeof(ulong)];
        if (entry.Length < padded.Length)
        {
            entry.CopyTo(padded);
            entry = padded;
        }

        return new(
            BinaryPrimitives.ReadUInt64BigEndian(entry),
            BinaryPrimitives.ReadUInt64BigEndian(entry[sizeof(ulong)..]),
            at
        );
    }

    /// <summary>Fills the tree below a node, and returns the winner there. The leaves follow the inner nodes.</summary>
    private int Play(int node)
    {
        if (node >= _tree.Length)
            return node - _tree.Length;
        var (left, right) = (Play(2 * node), Play((2 * node) + 1));
        var isLeftFirst = IsBefore(left, right);
        _tree[node] = isLeftFirst ? right : left;
        return isLeftFirst ? left : right;
    }

    private bool IsBefore(int page, int other)
    {
        ref var one = ref _heads[page];
        ref var two = ref _heads[other];
        if (one.First != two.First)
            return one.First < two.First;
        if (one.Second != two.Second)
            return one.Second < two.Second;
        return one.First != ulong.MaxValue
            && EntryPage.EntryAt(_pages[page], one.At).SequenceCompareTo(EntryPage.EntryAt(_pages[other], two.At)) < 0;
    }

    /// <summary>The next entry of a page. Its first 16 bytes decide most comparisons.</summary>
    private readonly record struct Head(ulong First, ulong Second, int At);
}
