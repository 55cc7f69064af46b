namespace GrainDb.Engine.Runs;

/// <summary>What a replica may write at one moment. The figures may be negative.</summary>
/// <param name="Spare">So that the disk does not count as full afterwards.</param>
/// <param name="WithLoan">The same for a rewrite, which borrows the <see cref="DiskReserve"/>.</param>
/// <param name="WithReserve">If the disk may count as full. The log's own reserve stays.</param>
internal readonly record struct FreeRoom(long Spare, long WithLoan, long WithReserve)
{
    /// <summary>Whether the disk counts as full.</summary>
    public bool IsFull => Spare < 0;

    public long ForRewrite => IsFull ? WithReserve : WithLoan;
}
