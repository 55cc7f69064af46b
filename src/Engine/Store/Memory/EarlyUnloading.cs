namespace GrainDb.Engine.Memory;

/// <summary>
/// Decides for one round which idle replicas leave memory early. Ask for the longest idle one first.
/// <para>
/// Writes that wander over many ranges would fill the node before the first of them has been idle for
/// <see cref="MemoryGuard.UnloadAfter"/>. So small ranges, which are soon loaded again, leave after a second, but only
/// if together they take enough memory to matter.
/// </para>
/// </summary>
internal sealed class EarlyUnloading
{
    private const long MaxSmallBytes = 8 << 20;

    private static readonly TimeSpan SmallIdleAfter = TimeSpan.FromSeconds(1);

    private readonly MemoryGuard _memory;
    private long _missing;
    private long _smallIdleBytes;

    /// <summary>Begins a round, which takes over what loads have lacked since the last one.</summary>
    /// <param name="memory">The node's guard.</param>
    /// <param name="open">The replicas in memory.</param>
    public EarlyUnloading(MemoryGuard memory, IEnumerable<(TimeSpan Idle, long Bytes)> open)
    {
        _memory = memory;
        _missing = memory.TakeMissingBytes();
        _smallIdleBytes = open.Where(each => IsSmallAndIdle(each.Idle, each.Bytes)).Sum(each => each.Bytes);
    }

    /// <summary>Whether a range waits for the room of others.</summary>
    public bool IsLoadWaiting => _missing > 0;

    /// <summary>Whether a replica should leave memory now.</summary>
    public bool IsDue(TimeSpan idle, long bytes) =>
        _memory.UnloadAfter(IsLoadWaiting) is { } least
        && (idle >= least || (IsSmallAndIdle(idle, bytes) && _smallIdleBytes > _memory.BudgetBytes / 8));

    /// <summary>A replica leaves memory, early or not.</summary>
    public void NoteUnloaded(TimeSpan idle, long bytes)
    {
        _missing -= bytes;
        _smallIdleBytes -= IsSmallAndIdle(idle, bytes) ? bytes : 0;
    }

    private bool IsSmallAndIdle(TimeSpan idle, long bytes) =>
        idle >= SmallIdleAfter && bytes <= Math.Min(MaxSmallBytes, _memory.BudgetBytes / 32);
}
