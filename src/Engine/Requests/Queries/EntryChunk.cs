using GrainDb.Engine.Filters;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Time;

namespace GrainDb.Engine.Queries;

/// <summary>
/// Sorted <see cref="EntryPage">pages</see> of entries, merged into one order without copying them. A range takes
/// sorted keys five times as fast as others. The chunk counts in the node's memory budget until it is disposed.
/// </summary>
internal sealed class EntryChunk(IndexContext context) : IDisposable
{
    /// <summary>Merging so many entries takes about a millisecond.</summary>
    private const int SliceEntries = 8_192;

    /// <summary>The place of an entry takes 8 bytes, and most entries take more than twice that.</summary>
    private const double MemoryPerByte = 1.4;

    /// <summary>The shares of the budget for one chunk, for all of a node, and for all that the node has.</summary>
    private const double OwnShare = 1.0 / 8,
        SharedShare = 1.0 / 3,
        UsedShare = 0.85;

    private readonly MemoryAccount _account = new(context.Memory, MemoryPart.Indexes);
    private readonly List<byte[]> _pages = [];
    private Place[] _order = [];

    /// <summary>The bytes of its pages.</summary>
    public long Bytes { get; private set; }

    /// <summary>The entries that are sorted.</summary>
    public int Count { get; private set; }

    /// <summary>The <see cref="LenientEntries.BitOf">bits</see> of the marks of those entries.</summary>
    public int LenientMarks { get; private set; }

    /// <summary>Whether it must be written. Chunks must not be the reason why a node refuses writes.</summary>
    public bool IsFull
    {
        get
        {
            var (memory, budget) = (context.Memory, context.Memory.BudgetBytes);
            return Bytes > 0
                && (
                    _account.Bytes >= Math.Min(context.Sizes.ChunkBytes, budget * OwnShare)
                    || memory.BytesOf(MemoryPart.Indexes) >= budget * SharedShare
                    || memory.UsedBytes >= budget * UsedShare
                );
        }
    }

    /// <summary>The entries in strictly ascending order.</summary>
    public ReadOnlySpan<byte> this[int index] => EntryPage.EntryAt(_pages[_order[index].Page], _order[index].At);

    /// <summary>Whether an entry is put, or else deleted.</summary>
    public bool IsPut(int index) => EntryPage.IsPutAt(_pages[_order[index].Page], _order[index].At);

    /// <summary>No other page may have an entry of the same keys.</summary>
    public void Add(byte[] page)
    {
        if (page is [])
            return;
        _pages.Add(page);
        Bytes += page.Length;
        _account.Set((long)(Bytes * MemoryPerByte));
    }

    /// <summary>Call it once, after the last page. A large chunk is sorted in the lane.</summary>
    /// <param name="isUrgent">Whether queries wait for the entries.</param>
    public async ValueTask SortAsync(bool isUrgent)
    {
        var lane = Bytes > SliceEntries * 16 ? context.Nodes.Scheduler.Lane : null;
        try
        {
            var total = 0;
            for (int page = 0, sliceEnd = 0; page < _pages.Count; page++)
            {
                if (total >= sliceEnd)
                {
                    await NextTurnAsync();
                    sliceEnd = total + (16 * SliceEntries);
                }

                total += CountOf(_pages[page]);
            }

            _order = GC.AllocateUninitializedArray<Place>(total);
            _account.Set(Bytes + (total * (long)sizeof(long)));
            for (var merge = new EntryMerge([.. _pages]); Count < total; )
            {
                await NextTurnAsync();
                Take(merge, Math.Min(total, Count + SliceEntries));
            }
        }
        finally
        {
            await (lane?.LeaveAsync() ?? default);
        }

        Lane.Switch NextTurnAsync() => lane?.NextTurnAsync(isUrgent) ?? default;
    }

    /// <summary>The number of entries below a key.</summary>
    public int CountBelow(ReadOnlySpan<byte> key)
    {
        var (low, high) = (0, Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (this[middle].SequenceCompareTo(key) < 0)
                low = middle + 1;
            else
                high = middle;
        }

        return low;
    }

    public void Dispose() => _account.Close();

    private static int CountOf(byte[] page)
    {
        var count = 0;
        for (var at = 0; at < page.Length; at += EntryPage.HeadBytes + EntryPage.EntryAt(page, at).Length)
            count++;
        return count;
    }

    private void Take(EntryMerge merge, int end)
    {
        for (; Count < end; Count++)
        {
            var (page, at) = merge.Next();
            _order[Count] = new(page, at);
            LenientMarks |= LenientEntries.BitOf(EntryPage.EntryAt(_pages[page], at));
        }
    }

    private readonly record struct Place(int Page, int At);
}
