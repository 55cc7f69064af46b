namespace GrainDb.Engine.Runs;

/// <summary>The sizes of the parts of runs. Readers do not depend on them. Only tests change them.</summary>
internal sealed record RunSizes
{
    public static readonly RunSizes Default = new();

    /// <summary>What a get reads. A value of this size is a block of its own, which only its readers load.</summary>
    public int BlockBytes { get; init; } = 8 << 10;

    /// <summary>
    /// The keys and values under one index block and one filter. A snapshot sends them in one message.
    /// </summary>
    public int SectionBytes { get; init; } = 256 << 10;

    /// <summary>The keys and values of a file. A split rewrites one file of each run.</summary>
    public int FileBytes { get; init; } = 16 << 20;

    /// <summary>
    /// A replica with more live keys and values than this begins runs at its next checkpoint. Otherwise each
    /// checkpoint would write all of them, a split would copy them, and a restart would load them.
    /// </summary>
    public long WholeCheckpointBytes { get; init; } = 32 << 20;

    /// <summary>A flush of so many keys and values tells that a replica is being loaded.</summary>
    public long LargeFlushBytes { get; init; } = 8 << 20;

    /// <summary>A merge keeps no file with fewer keys and values, so that small files do not pile up.</summary>
    public int LeastKeptBytes => FileBytes / 8;
}
