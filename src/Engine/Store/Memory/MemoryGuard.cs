using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Nodes;

namespace GrainDb.Engine.Memory;

/// <summary>
/// Adds up the state that one node has in memory, and decides what the node refuses, so that it does not run out of
/// memory. It knows only the sums that replicas report (<see cref="MemoryAccount"/>), and never asks the runtime.
/// docs/protocols/storage.md has the reasons.
/// <para>All members may be called on any thread. A write only reads <see cref="Level"/>.</para>
/// </summary>
/// <param name="node">The node's name, for messages.</param>
/// <param name="budgetBytes">The bytes of state at which the node is full.</param>
internal sealed class MemoryGuard(string node, long budgetBytes)
{
    private const double TightShare = 0.7;
    private const double RelievedShare = 0.9;
    private const double OverfullShare = 1.1;
    private const double ExhaustedShare = 1.25;

    private const string Remedies = "give the nodes more memory, add nodes, shorten a retention or delete a keyspace";

    /// <summary>Memory comes back by a collection or by unloading a range, which both take seconds.</summary>
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(5);

    private readonly long[] _parts = new long[(int)MemoryPart.Loading + 1];
    private readonly Lock _reserving = new();
    private long _budget = budgetBytes;
    private long _missing;
    private int _level;
    private volatile bool _isHeapFull;

    /// <summary>For replicas that belong to no node's budget. It refuses nothing.</summary>
    public static MemoryGuard Unlimited { get; } = new("", long.MaxValue);

    /// <summary>How much of the budget is used. A node is not full while flushes help.</summary>
    public MemoryLevel Level => IsFlushBehind ? MemoryLevel.Tight : CountedLevel;

    /// <summary>
    /// Whether tables have outgrown the budget, and flushes are about to make room. Writes wait for that.
    /// </summary>
    internal bool IsFlushBehind => CountedLevel >= MemoryLevel.Full && IsFlushHelping && !_isHeapFull;

    /// <summary>False while the node cannot write runs, or something else than tables fills its memory.</summary>
    internal bool IsFlushHelping { get; set; }

    /// <summary>Why the last flush found no room on the disk; null if it did.</summary>
    internal string? FlushRefusal { get; set; }

    /// <summary>The level by the sums alone.</summary>
    internal MemoryLevel CountedLevel => (MemoryLevel)Volatile.Read(ref _level);

    /// <summary>Called when the level rises, under any lock. It must be quick and allocate nothing.</summary>
    internal Action? LevelRose { get; set; }

    /// <summary>The bytes of state at which the node is full.</summary>
    public long BudgetBytes
    {
        get => Volatile.Read(ref _budget);
        internal set
        {
            Volatile.Write(ref _budget, value);
            Judge();
        }
    }

    /// <summary>The bytes of all parts.</summary>
    public long UsedBytes => StateBytes + BytesOf(MemoryPart.Indexes) + BytesOf(MemoryPart.Loading);

    /// <summary>
    /// Set by the host while the process has little memory left, whatever the sums say. The node is then full.
    /// </summary>
    public bool IsHeapFull
    {
        get => _isHeapFull;
        set
        {
            _isHeapFull = value;
            Judge();
        }
    }

    /// <summary>Why the node refuses writes, with figures and remedies; null while it takes them.</summary>
    public string? FullReason => Level >= MemoryLevel.Full ? Describe() : null;

    private long StateBytes => BytesOf(MemoryPart.Ranges) + BytesOf(MemoryPart.Eventual) + BytesOf(MemoryPart.Hints);

    /// <summary>The bytes of one part.</summary>
    public long BytesOf(MemoryPart part) => Volatile.Read(ref _parts[(int)part]);

    /// <summary>Returns the refusal of a request from a level on; null below that level.</summary>
    public Failure? RefusalFrom(MemoryLevel level) => Level >= level ? Refusal(Describe()) : null;

    /// <summary>
    /// Whether a state of this size may be loaded beside the rest. If not, the node should unload idle ranges for it
    /// (<see cref="TakeMissingBytes"/>). A state above the budget counts as the budget: only the attempt shows whether
    /// the heap holds it, and a refusal would be for good.
    /// </summary>
    public bool AskForRoom(long bytes)
    {
        var budget = BudgetBytes;
        var missing = UsedBytes + Math.Min(bytes, budget) - (budget * ExhaustedShare);
        if (bytes <= 0 || missing <= 0)
            return true;
        lock (_reserving)
            _missing = Math.Max(_missing, (long)Math.Ceiling(missing));
        return false;
    }

    /// <summary>Returns the most bytes that a load has lacked since the last call.</summary>
    public long TakeMissingBytes()
    {
        lock (_reserving)
        {
            var missing = _missing;
            _missing = 0;
            return missing;
        }
    }

    /// <summary>
    /// After how long without a request a range leaves memory early; null while there is no need. A refused writer
    /// comes back sooner, and its range would only be loaded again.
    /// </summary>
    /// <param name="isLoadWaiting">Whether another range waits for the room.</param>
    public TimeSpan? UnloadAfter(bool isLoadWaiting) =>
        isLoadWaiting ? TimeSpan.FromSeconds(1)
        : Level >= MemoryLevel.Full ? RetryAfter * 2
        : Level == MemoryLevel.Tight ? TimeSpan.FromSeconds(30)
        : null;

    /// <summary>Why a replica stays on disk. Its figures do not change, so it is logged once.</summary>
    public string DescribeNoRoom(long bytes) =>
        $"node {node} has no memory to load {bytes} bytes beside its ranges in use; "
        + $"its budget is {BudgetBytes} bytes: {Remedies}";

    /// <summary>Lowers the bound of a cache of records. The log has them too, so that only costs reads.</summary>
    internal int Shrink(int cacheBytes) =>
        (int)Math.Min(cacheBytes, BudgetBytes / (Level == MemoryLevel.Ample ? 16 : 128));

    /// <summary>The refusal of a request because other nodes are full.</summary>
    internal static Failure RefusalForPeers(string what, IEnumerable<string> nodes) =>
        Refusal(
            $"too few replicas of {what} have free memory: the memory of {string.Join(" and ", nodes)} is full; "
                + $"free up space on their disks if those are full too, or {Remedies}"
        );

    internal static Failure Refusal(string detail) =>
        Failure.NotApplied(ErrorCode.MemoryFull, detail) with
        {
            RetryAfter = RetryAfter,
        };

    internal bool WouldBeTight(long moreBytes) => UsedBytes + moreBytes > BudgetBytes * TightShare;

    internal bool TryReserve(long bytes)
    {
        lock (_reserving)
        {
            if (!AskForRoom(bytes))
                return false;
            Add(MemoryPart.Loading, bytes);
            return true;
        }
    }

    internal void Add(MemoryPart part, long bytes)
    {
        Interlocked.Add(ref _parts[(int)part], bytes);
        Judge();
    }

    private string Describe() =>
        $"the memory of node {node} is full: its data takes {UsedBytes} bytes of a budget of {BudgetBytes}"
        + (_isHeapFull ? ", and the process is near its limit" : "")
        + (
            FlushRefusal is { } refusal
                ? $", and cannot be flushed ({refusal}); free up space on the disk"
                : $"; {Remedies}"
        );

    /// <summary>Looks again after each change, because another thread may have changed a sum meanwhile.</summary>
    private void Judge()
    {
        for (var level = CountedLevel; NextLevel(level) is var next && next != level; level = CountedLevel)
        {
            Interlocked.CompareExchange(ref _level, (int)next, (int)level);
            if (next > level)
                LevelRose?.Invoke();
        }
    }

    /// <summary>A reservation keeps writes from taking its room, but stops no follower.</summary>
    private MemoryLevel NextLevel(MemoryLevel present)
    {
        var (budget, state, used) = (BudgetBytes, StateBytes, UsedBytes);
        if (state > budget * ExhaustedShare)
            return MemoryLevel.Exhausted;
        if (used > budget * OverfullShare)
            return MemoryLevel.Overfull;
        if (used > budget || _isHeapFull || (present >= MemoryLevel.Full && used >= budget * RelievedShare))
            return MemoryLevel.Full;
        return used > budget * TightShare ? MemoryLevel.Tight : MemoryLevel.Ample;
    }
}
