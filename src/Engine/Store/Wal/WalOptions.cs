namespace GrainDb.Engine.Wal;

/// <summary>The sizes of one log. The defaults suit nodes with one to some hundred ranges.</summary>
public sealed record WalOptions
{
    /// <summary>The defaults.</summary>
    public static readonly WalOptions Default = new();

    /// <summary>The minimum of <see cref="FirstSegmentBytes"/>.</summary>
    public const int SmallestSegmentBytes = 512;

    /// <summary>
    /// The size of a log's first segment. Each following one is twice as large. The first one is small, because most
    /// ranges of a node stay small.
    /// </summary>
    public int FirstSegmentBytes { get; init; } = 256 << 10;

    /// <summary>The largest segment. Only a larger batch gets a segment of its own size.</summary>
    public int MaxSegmentBytes { get; init; } = 16 << 20;

    /// <summary>
    /// The minimum size of the log since the last checkpoint before another one is due. It must also exceed the size of
    /// the state or of that checkpoint.
    /// </summary>
    public long MinCheckpointBytes { get; init; } = 16 << 20;

    /// <summary>
    /// A checkpoint is also due when the state has lost this many bytes, and more than half of its size. It and
    /// its copy then replace all older files.
    /// </summary>
    public long MinShrunkBytes { get; init; } = 1 << 20;

    /// <summary>
    /// Free space that segments leave on the volume. When the log must stop, checkpoints, which let it shrink, and hard
    /// states still fit. Half of it may be used for the first records of leaders, without which nothing can be read.
    /// </summary>
    public long ReservedFreeBytes { get; init; } = 4 << 20;

    /// <summary>What <see cref="LogRoom.Awaited"/> leaves free.</summary>
    internal long AwaitedFloor => ReservedFreeBytes * 11 / 16;

    /// <summary>So many free bytes hold the first record of a leader, also if other logs begin a page.</summary>
    internal long ElectionBytes => (ReservedFreeBytes * 9 / 16) + (8 << 10);

    /// <summary>What a new log leaves free. Reads open logs, and must leave room for a deletion.</summary>
    internal long FirstSegmentFloor => ReservedFreeBytes * 23 / 32;

    /// <summary>Below this a new log begins with one page. So 1,024 unused ranges can still be opened.</summary>
    internal long ScarceBytes => ReservedFreeBytes * 5;

    /// <summary>The owner creates the directory. So a missing one is away, and no empty log replaces it.</summary>
    internal bool NeedsDirectory { get; init; }

    /// <summary>Syncs the log's <see cref="LogEnd"/>. Without it the log creates none.</summary>
    internal LogEnds? Ends { get; init; }

    /// <summary>Whether the files are worth writing anew after a state of a size has lost some of its bytes.</summary>
    internal bool IsWorthShrinking(long stateBytes, long lostBytes) =>
        lostBytes > Math.Max(stateBytes - lostBytes, MinShrunkBytes);

    internal void Check(string parameterName)
    {
        if (
            FirstSegmentBytes < SmallestSegmentBytes
            || MaxSegmentBytes < FirstSegmentBytes
            || MaxSegmentBytes > WalBatch.MaxBytes
        )
            throw new ArgumentException(
                $"segment sizes must be between {SmallestSegmentBytes} and {WalBatch.MaxBytes} bytes, "
                    + "and FirstSegmentBytes not above MaxSegmentBytes",
                parameterName
            );
        if (MinCheckpointBytes < 0 || MinShrunkBytes < 0 || ReservedFreeBytes < 0)
            throw new ArgumentException("sizes must not be negative", parameterName);
    }
}
