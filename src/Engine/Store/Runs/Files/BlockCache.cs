using System.Collections.Concurrent;
using GrainDb.Engine.Memory;

namespace GrainDb.Engine.Runs;

/// <summary>
/// The blocks that a node keeps in memory, in the part of its budget that tables leave free. It evicts by CLOCK. Once
/// it is full, versions enter only at their second read, and so do those of a long scan at any time. So a scan
/// displaces nothing and its blocks die young. Blocks are immutable, and stay valid for their readers. Thread-safe; a
/// hit takes no lock.
/// </summary>
internal sealed class BlockCache(MemoryGuard memory)
{
    private const int LeastPartOfBudget = 4;
    private const double SharedWithTables = 0.9;

    /// <summary>The objects around a block.</summary>
    private const int EntryBytes = 160;

    /// <summary>No block may take more than this part of the cache.</summary>
    private const int LargestPart = 4;

    /// <summary>The cache remembers one refused block for so many of its bytes.</summary>
    private const int BytesPerRefusal = 16 << 10;
    private const int LeastRefusals = 64;

    private readonly ConcurrentDictionary<BlockAddress, Entry> _entries = new();
    private readonly Lock _lock = new();
    private readonly Queue<Entry> _clock = new();
    private int[]? _refused;
    private long _bytes;
    private long _hits;
    private long _misses;

    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>Blocks of versions that requests found here. Indexes and filters would hide the misses.</summary>
    public long Hits => Volatile.Read(ref _hits);

    /// <summary>Blocks of any kind that requests read from files.</summary>
    public long Misses => Volatile.Read(ref _misses);

    /// <summary>Only tests set it.</summary>
    public long? FixedCapacity { get; set; }

    private long Capacity =>
        FixedCapacity
        ?? Math.Max(
            memory.BudgetBytes / LeastPartOfBudget,
            (long)(memory.BudgetBytes * SharedWithTables) - memory.UsedBytes
        );

    public byte[]? Find(BlockAddress address, bool isIndex)
    {
        if (!_entries.TryGetValue(address, out var entry))
            return null;
        entry.IsUsed = true;
        if (!isIndex)
            Interlocked.Increment(ref _hits);
        return entry.Block;
    }

    /// <summary>A request has read a block from its file.</summary>
    public void Offer(BlockAddress address, byte[] block, bool isIndex, bool onlyIfRepeated = false)
    {
        var (capacity, bytes) = (Capacity, block.Length + EntryBytes);
        lock (_lock)
        {
            _misses++;
            if (
                bytes > capacity / LargestPart
                || !(isIndex || (!onlyIfRepeated && _bytes + bytes <= capacity) || WasRefused(address, capacity))
            )
                return;
            EvictTo(capacity - bytes);
            var entry = new Entry(address, block);
            _clock.EnsureCapacity(_clock.Count + 1);
            if (!_entries.TryAdd(address, entry))
                return;
            _clock.Enqueue(entry);
            _bytes += bytes;
        }
    }

    /// <summary>A long scan has missed a block of versions, and would read it into a pooled buffer.</summary>
    /// <returns>Whether the block was missed before. The scan then reads it as a request does, and offers it.</returns>
    public bool NoteMiss(BlockAddress address, bool mayEnter)
    {
        var capacity = Capacity;
        lock (_lock)
        {
            if (mayEnter && WasRefused(address, capacity))
                return true;
            _misses++;
            return false;
        }
    }

    /// <summary>Gives back what tables have taken since.</summary>
    public void Trim()
    {
        if (Bytes == 0 || Bytes <= Capacity)
            return;
        lock (_lock)
            EvictTo(Capacity);
    }

    /// <summary>The process is short of memory.</summary>
    public void Clear()
    {
        lock (_lock)
            EvictTo(0);
    }

    private bool WasRefused(BlockAddress address, long capacity)
    {
        _refused ??= new int[LeastRefusals + (capacity / BytesPerRefusal)];
        var hash = address.GetHashCode();
        return Interlocked.Exchange(ref _refused[hash % _refused.Length], hash) == hash;
    }

    private void EvictTo(long bytes)
    {
        for (var chances = _clock.Count; _bytes > bytes && _clock.TryDequeue(out var entry); chances--)
        {
            if (entry.IsUsed && chances > 0)
            {
                entry.IsUsed = false;
                _clock.Enqueue(entry);
            }
            else
            {
                _entries.TryRemove(entry.Address, out _);
                _bytes -= entry.Block.Length + EntryBytes;
            }
        }
    }

    private sealed record Entry(BlockAddress Address, byte[] Block)
    {
        public bool IsUsed { get; set; }
    }
}

/// <summary>Names a block on its node.</summary>
internal readonly record struct BlockAddress(long Directory, long File, int Offset)
{
    private const ulong GoldenRatio = 0x9E3779B97F4A7C15;

    /// <summary>Not negative, and the same in every process, so that a simulation repeats.</summary>
    public override int GetHashCode() =>
        unchecked((int)(((ulong)((Directory << 48) + (File << 26) + Offset) * GoldenRatio) >> 33));
}
