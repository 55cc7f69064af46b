namespace GrainDb.Engine.Wal.Journals;

/// <summary>The bounds of a node's journal.</summary>
internal sealed record JournalSizes
{
    public static readonly JournalSizes Default = new();

    /// <summary>Each half of the file. All tails together have at most two laps. A multiple of 8.</summary>
    public int LapBytes { get; init; } = 4 << 20;

    /// <summary>All batches of one turn.</summary>
    public int FrameBytes { get; init; } = 512 << 10;

    /// <summary>A larger batch is worth a flush of its own, and is not written twice.</summary>
    public int BatchBytes { get; init; } = 64 << 10;

    /// <summary>The tail of one log, as a frame of its segment.</summary>
    public int TailBytes { get; init; } = 256 << 10;

    /// <summary>A lap ends after this time, so no record stays much longer in the journal alone.</summary>
    public TimeSpan LapTime { get; init; } = TimeSpan.FromSeconds(5);
}
