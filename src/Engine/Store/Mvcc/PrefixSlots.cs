using System.Numerics;
using System.Runtime.CompilerServices;

namespace GrainDb.Engine.Mvcc;

/// <summary>
/// The key prefixes of a block, stored within the block object, and the search in them. The search counts the smaller
/// prefixes with vector instructions, which read the eight cache lines in parallel. A binary search would read three of
/// them one after the other, and mispredict half of its branches.
/// </summary>
[InlineArray(Capacity)]
internal struct PrefixSlots
{
    /// <summary>Entries of a leaf, or children of a branch.</summary>
    public const int Capacity = 64;

    private ulong _first;

    /// <summary>
    /// Returns how many of the first <paramref name="count"/> prefixes are less than <paramref name="target"/>. The
    /// prefixes must be ascending.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public readonly int CountLess(int count, ulong target)
    {
        ReadOnlySpan<ulong> prefixes = this;
        prefixes = prefixes[..count];
        var wanted = new Vector<ulong>(target);
        var negated = Vector<ulong>.Zero;
        var index = 0;
        for (; index <= prefixes.Length - Vector<ulong>.Count; index += Vector<ulong>.Count)
            negated += Vector.LessThan(new Vector<ulong>(prefixes[index..]), wanted);

        var less = -(int)Vector.Sum(negated);
        for (; index < prefixes.Length; index++)
            less += prefixes[index] < target ? 1 : 0;
        return less;
    }

    /// <summary>
    /// Returns how many of the first <paramref name="count"/> prefixes are at most <paramref name="target"/>. The
    /// prefixes must be ascending.
    /// </summary>
    public readonly int CountLessOrEqual(int count, ulong target) =>
        target == ulong.MaxValue ? count : CountLess(count, target + 1);
}
