namespace GrainDb.Shared.Writes;

/// <summary>
/// The writes of one transaction in one keyspace, as lengths and bytes (docs/formats/writes.md). Little-endian.
/// <code>
/// u8  version      1
/// u8  flags        1 none of the keys may exist
/// u8  length, ASCII: the keyspace
/// u8  count, each: u8 length, ASCII: the media types
/// u32 count, each: a <see cref="FrameRow"/>. The keys ascend strictly
/// u32 CRC-32 of all that
/// </code>
/// </summary>
internal static class WriteFrame
{
    public const string MediaType = "application/vnd.graindb.writes";

    public const byte Version = 1;

    /// <summary>The flag that the frame commits only if none of its keys exists.</summary>
    public const byte RequiresAbsence = 1;

    public const int ChecksumBytes = sizeof(uint);

    public const int MaxRows = 10_000;

    public const int MaxMediaTypes = byte.MaxValue;

    /// <summary>
    /// A writer ends a frame at this size. A leader serves nobody else while it applies a frame, and larger ones are
    /// no faster. A node takes more, because a single value can be larger.
    /// </summary>
    public const int FullBytes = 1 << 20;
}
