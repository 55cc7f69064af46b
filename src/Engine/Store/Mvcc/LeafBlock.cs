using System.Numerics;
using System.Runtime.CompilerServices;

namespace GrainDb.Engine.Mvcc;

/// <summary>A block of the tree: a <see cref="LeafBlock"/> or a <see cref="BranchBlock"/>.</summary>
internal abstract class TreeBlock
{
    /// <summary>
    /// The number of leading key bytes that the prefixes in this block omit. All keys in this block share them, because
    /// the separators on both sides do. The keys may share more bytes, but never fewer.
    /// </summary>
    public int Skip;

    /// <summary>The number of entries of a leaf, or children of a branch.</summary>
    public int Count;
}

/// <summary>
/// Up to <see cref="Capacity"/> versions, ordered by key and then newest first. The block is one object without arrays
/// of its own, so a search usually reads only its prefixes and one entry. No leaf is empty, except the only one of an
/// empty tree.
/// </summary>
internal sealed class LeafBlock : TreeBlock
{
    /// <summary>
    /// The most versions of a block. At most 64, because the collector stores one bit for each in a word.
    /// </summary>
    public const int Capacity = PrefixSlots.Capacity;

    /// <summary>The size of the object in bytes.</summary>
    public const int FixedBytes = 56 + (Capacity * (32 + sizeof(ulong)));

    public LeafBlock? Previous;
    public LeafBlock? Next;

    /// <summary>
    /// The index of the last insert. It distinguishes ascending and descending inserts from random ones when the block
    /// splits.
    /// </summary>
    public int LastInsert = NoInsert;

    /// <summary>An upper bound of the block's timestamps. It is not lowered when versions are removed.</summary>
    public ulong NewestTimestamp;

    /// <summary>Whether a version in the block may have an expiry. It stays set when versions are removed.</summary>
    public bool MayExpire;

    public PrefixSlots Prefixes;
    public EntrySlots Entries;

    private const int NoInsert = -2;

    /// <summary>Returns the index of the first entry that is not before the given place.</summary>
    public int LowerBound(VersionSlabs slabs, ReadOnlySpan<byte> key, ulong timestamp)
    {
        var target = KeyPrefix.At(key, Skip);
        var low = Prefixes.CountLess(Count, target);
        if (low == Count || Prefixes[low] != target)
            return low;

        // Usually one entry has this prefix. Otherwise they are versions of one key, or keys that differ after the
        // prefix.
        if (low + 1 == Count || Prefixes[low + 1] != target)
            return IsBefore(slabs, low, key, timestamp) ? low + 1 : low;
        var high = Prefixes.CountLessOrEqual(Count, target);
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (IsBefore(slabs, middle, key, timestamp))
                low = middle + 1;
            else
                high = middle;
        }

        return low;
    }

    public bool HasKey(VersionSlabs slabs, int index, ReadOnlySpan<byte> key) =>
        Entries[index].Key(slabs).SequenceEqual(key);

    /// <summary>Whether the entry has this key. Only valid for keys that belong to this block.</summary>
    public bool HasRoutedKey(VersionSlabs slabs, int index, ReadOnlySpan<byte> key)
    {
        if (Prefixes[index] != KeyPrefix.At(key, Skip) || Entries[index].KeyLength != key.Length)
            return false;
        return key.Length - Skip <= KeyPrefix.Bytes || Entries[index].Key(slabs)[Skip..].SequenceEqual(key[Skip..]);
    }

    /// <summary>
    /// Whether the entry at <paramref name="index"/>, which must be above zero, has the same key as the previous one.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool ContinuesKey(VersionSlabs slabs, int index) =>
        Prefixes[index] == Prefixes[index - 1] && SameKey(slabs, Entries[index], Entries[index - 1]);

    /// <summary>Whether the first entry has the same key as the last one of the previous block.</summary>
    public bool ContinuesKeyOfPrevious(VersionSlabs slabs) =>
        Previous is { } previous && SameKey(slabs, Entries[0], previous.Entries[previous.Count - 1]);

    /// <summary>Whether two entries have the same key.</summary>
    public static bool SameKey(VersionSlabs slabs, in VersionEntry left, in VersionEntry right) =>
        left.KeyLength == right.KeyLength
        && (left.SharesKeyWith(right) || left.Key(slabs).SequenceEqual(right.Key(slabs)));

    /// <summary>Inserts an entry. The block must not be full.</summary>
    public void InsertAt(int index, ulong prefix, in VersionEntry entry)
    {
        Prefixes[index..Count].CopyTo(Prefixes[(index + 1)..]);
        Entries[index..Count].CopyTo(Entries[(index + 1)..]);
        Prefixes[index] = prefix;
        Entries[index] = entry;
        Count++;
        LastInsert = index;
        NewestTimestamp = Math.Max(NewestTimestamp, entry.Timestamp);
        MayExpire |= entry.Expires;
    }

    /// <summary>
    /// Moves the entries from <paramref name="index"/> on to an empty block. The prefixes stay the same.
    /// </summary>
    public void MoveTail(int index, LeafBlock target)
    {
        Prefixes[index..Count].CopyTo(target.Prefixes[..]);
        Entries[index..Count].CopyTo(target.Entries[..]);
        target.Count = Count - index;
        target.Skip = Skip;
        target.NewestTimestamp = NewestTimestamp;
        target.MayExpire = MayExpire;
        Count = index;
        LastInsert = NoInsert;
    }

    /// <summary>Appends all entries of the next block, which must fit.</summary>
    public void Absorb(VersionSlabs slabs, LeafBlock next)
    {
        next.Entries[..next.Count].CopyTo(Entries[Count..]);
        var total = Count + next.Count;
        for (var index = Count; index < total; index++)
            Prefixes[index] = KeyPrefix.At(Entries[index].Key(slabs), Skip);
        Count = total;
        LastInsert = NoInsert;
        NewestTimestamp = Math.Max(NewestTimestamp, next.NewestTimestamp);
        MayExpire |= next.MayExpire;
    }

    /// <summary>Changes the number of omitted bytes, and recomputes all prefixes.</summary>
    public void SetSkip(VersionSlabs slabs, int skip)
    {
        if (skip == Skip)
            return;
        Skip = skip;
        for (var index = 0; index < Count; index++)
            Prefixes[index] = KeyPrefix.At(Entries[index].Key(slabs), skip);
    }

    /// <summary>Keeps only the entries whose bits are set.</summary>
    public void Keep(ulong bits)
    {
        if (BitOperations.PopCount(bits) == Count)
            return;
        var kept = 0;
        for (; bits != 0; bits &= bits - 1)
        {
            var index = BitOperations.TrailingZeroCount(bits);
            Prefixes[kept] = Prefixes[index];
            Entries[kept++] = Entries[index];
        }

        Count = kept;
        LastInsert = NoInsert;
    }

    // Whether an entry with the same prefix as the key is before the place.
    private bool IsBefore(VersionSlabs slabs, int index, ReadOnlySpan<byte> key, ulong timestamp)
    {
        ref var entry = ref Entries[index];

        // If both remaining keys fit into the prefix and the prefixes are equal, they differ at most in trailing zero
        // bytes.
        var order =
            entry.KeyLength - Skip <= KeyPrefix.Bytes && key.Length - Skip <= KeyPrefix.Bytes
                ? entry.KeyLength - key.Length
                : entry.Key(slabs)[Skip..].SequenceCompareTo(key[Skip..]);
        return order < 0 || (order == 0 && entry.Timestamp > timestamp);
    }
}

/// <summary>The entries of a leaf, stored within the leaf object.</summary>
[InlineArray(PrefixSlots.Capacity)]
internal struct EntrySlots
{
    private VersionEntry _first;
}
