using System.Runtime.CompilerServices;

namespace GrainDb.Engine.Mvcc;

/// <summary>
/// An inner block: children, with a separator between each two. Every branch has at least two children, so a leaf that
/// disappears always has a neighbour with the same parent.
/// </summary>
internal sealed class BranchBlock : TreeBlock
{
    public const int Capacity = PrefixSlots.Capacity;

    /// <summary>A branch with fewer children is joined with a neighbour, or takes some of its children.</summary>
    public const int MinChildren = Capacity / 4;

    /// <summary>The size of the object in bytes.</summary>
    public const int FixedBytes = 24 + (Capacity * 3 * sizeof(ulong));

    // The prefixes of the separators. There is one separator fewer than children.
    private PrefixSlots _prefixes;
    public ChildSlots Children;
    public SeparatorSlots Separators;

    /// <summary>
    /// Returns the index of the child that contains the given place: the number of separators at or before it.
    /// </summary>
    public int ChildFor(ReadOnlySpan<byte> key, ulong timestamp) => Find(key, timestamp, countEqual: true);

    /// <summary>Returns the index of the last child that can contain anything before the given place.</summary>
    public int ChildBefore(ReadOnlySpan<byte> key, ulong timestamp) => Find(key, timestamp, countEqual: false);

    /// <summary>Inserts a child to the right of <paramref name="index"/>. The branch must not be full.</summary>
    public void InsertRightOf(int index, Separator separator, TreeBlock child)
    {
        Children[(index + 1)..Count].CopyTo(Children[(index + 2)..]);
        Separators[index..(Count - 1)].CopyTo(Separators[(index + 1)..]);
        _prefixes[index..(Count - 1)].CopyTo(_prefixes[(index + 1)..]);
        Children[index + 1] = child;
        Count++;
        SetSeparator(index, separator);
    }

    /// <summary>Removes the child to the right of <paramref name="index"/> and the separator between.</summary>
    public void RemoveRightOf(int index)
    {
        Children[(index + 2)..Count].CopyTo(Children[(index + 1)..]);
        Separators[(index + 1)..(Count - 1)].CopyTo(Separators[index..]);
        _prefixes[(index + 1)..(Count - 1)].CopyTo(_prefixes[index..]);
        Count--;
        Children[Count] = null!;
        Separators[Count - 1] = null!;
    }

    /// <summary>Replaces the separator between two children.</summary>
    public void SetSeparator(int index, Separator separator)
    {
        Separators[index] = separator;
        _prefixes[index] = KeyPrefix.At(separator.Key, Skip);
    }

    /// <summary>Replaces all children and separators.</summary>
    public void Fill(ReadOnlySpan<TreeBlock> children, ReadOnlySpan<Separator> separators, int skip)
    {
        Children[..].Clear();
        Separators[..].Clear();
        children.CopyTo(Children);
        Count = children.Length;
        Skip = skip;
        for (var index = 0; index < separators.Length; index++)
            SetSeparator(index, separators[index]);
    }

    // Returns the number of separators before the place, with or without one that is equal to it.
    private int Find(ReadOnlySpan<byte> key, ulong timestamp, bool countEqual)
    {
        var target = KeyPrefix.At(key, Skip);
        var low = _prefixes.CountLess(Count - 1, target);
        if (low == Count - 1 || _prefixes[low] != target)
            return low;

        // Several separators have the same prefix: compare their whole keys.
        var high = _prefixes.CountLessOrEqual(Count - 1, target);
        while (low < high)
        {
            var middle = (low + high) / 2;
            var order = Separators[middle].CompareTo(key, timestamp);
            if (order < 0 || (order == 0 && countEqual))
                low = middle + 1;
            else
                high = middle;
        }

        return low;
    }
}

/// <summary>The children of a branch, stored within the branch object.</summary>
[InlineArray(PrefixSlots.Capacity)]
internal struct ChildSlots
{
    private TreeBlock _first;
}

/// <summary>The separators of a branch, stored within the branch object.</summary>
[InlineArray(PrefixSlots.Capacity)]
internal struct SeparatorSlots
{
    private Separator _first;
}
