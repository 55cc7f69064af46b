namespace GrainDb.Engine.Replication;

/// <summary>
/// Limits how much may wait for its flush, including the batch that is being flushed. Beyond a limit, new records are
/// refused; accepted ones are never dropped. A single record above the byte limit is accepted if nothing else waits.
/// </summary>
/// <param name="MaxPendingBytes">Encoded bytes.</param>
/// <param name="MaxPendingRecords">Records.</param>
public sealed record GroupCommitOptions(int MaxPendingBytes, int MaxPendingRecords)
{
    /// <summary>8 MiB or 16384 records.</summary>
    public static readonly GroupCommitOptions Default = new(8 << 20, 16 << 10);
}
