using GrainDb.Engine.Wal.Journals;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Wal;

/// <summary>What the slot of a log says; see <see cref="LogEnd"/>.</summary>
/// <param name="Last">The segments had all records up to this one durably.</param>
/// <param name="Vital">
/// The last record without which the owner cannot go on under its id, even if it knows of the loss; zero for none.
/// </param>
/// <param name="IsClosed">Whether the log was closed after its last append, so that a start need not read it.</param>
internal readonly record struct DurableEnd(Lsn Last, Lsn Vital, bool IsClosed = false)
{
    /// <summary>Compares a log with this end.</summary>
    /// <param name="path">The log's last segment.</param>
    /// <param name="scan">What that has.</param>
    /// <returns>Null if the log has all that was durable.</returns>
    public WalCorruptionException? FindLoss(string path, SegmentScan scan)
    {
        if (scan.LastLsn >= Last || JournalFaults.TrustShortSegment)
            return null;
        var reason =
            $"the log was durable up to LSN {Last}, but ends at {scan.LastLsn}"
            + (scan.ProblemOffset is null ? "" : $" ({scan.Problem})")
            + ": records that may have been acknowledged are damaged or missing";
        return scan.LastLsn < Vital
            ? new WalCorruptionException(path, scan.End, reason)
            : new ShortLogException(path, scan.End, reason) { LastLsn = scan.LastLsn };
    }
}
