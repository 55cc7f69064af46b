namespace GrainDb.Engine.Records;

/// <summary>The types of records in a range's log. The numbers are in files and messages: never reuse one.</summary>
internal static class RangeRecordType
{
    /// <summary>
    /// The first record of a leader's epoch. Payload: the low-water timestamp (8 bytes, little-endian) and the current
    /// configuration.
    /// </summary>
    public const byte LeaderStart = 1;

    /// <summary>The writes of one commit. Payload: <see cref="RangeWriteCodec"/>.</summary>
    public const byte Write = 2;

    /// <summary>Raises the GC threshold. Payload: the threshold (8 bytes, little-endian).</summary>
    public const byte GcThreshold = 3;

    /// <summary>
    /// A new configuration, with the voters from this record on. Payload: <see cref="ConfigurationCodec"/>.
    /// </summary>
    public const byte Configuration = 4;

    /// <summary>The intents and locks of a transaction. Payload: <see cref="PrepareCodec"/>.</summary>
    public const byte Prepare = 5;

    /// <summary>Decisions about transactions. Payload: <see cref="ResolveCodec"/>.</summary>
    public const byte Resolve = 6;

    /// <summary>
    /// The writes of a commit that can be found again by its transaction or idempotency key. Payload:
    /// <see cref="CommitCodec"/>.
    /// </summary>
    public const byte Commit = 7;

    /// <summary>The upper part of the range becomes a range of its own. Payload: <see cref="SplitCodec"/>.</summary>
    public const byte Split = 8;

    /// <summary>
    /// Versions of a backup. Payload: a GC threshold or zero (8 bytes, little-endian), and a
    /// <see cref="VersionBlock"/>.
    /// </summary>
    public const byte Import = 9;

    /// <summary>
    /// The outcome of a write that is remembered by its id. Payload: <see cref="LoggedWrite"/>, and then
    /// <see cref="RangeWriteCodec"/>.
    /// </summary>
    public const byte WriteWithId = 10;

    /// <summary>Versions that no replica can read are given up. Payload: <see cref="GiveUpCodec"/>.</summary>
    public const byte GiveUp = 11;

    /// <summary>
    /// The range is empty, and serves nothing any more. Payload: its GC threshold (8 bytes, little-endian).
    /// </summary>
    public const byte Seal = 12;

    /// <summary>Entries of an index's build, as a finished file of a run. Payload: <c>RunImage</c>.</summary>
    public const byte RunFile = 13;

    /// <summary>The size of a <see cref="LeaderStart"/> payload before its configuration.</summary>
    internal const int LeaderStartHeaderBytes = 8;
}
