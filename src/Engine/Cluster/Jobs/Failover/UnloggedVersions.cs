using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.State;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Jobs.Failover;

/// <summary>
/// The versions that a replica has from records which its log lacks. A checkpoint is written in slices while commits
/// go on, so it can have a part of a later commit. The log completes that part. If damage has taken the commit's record
/// and no other replica remains, a recovery must leave the part out.
/// </summary>
internal sealed class UnloggedVersions
{
    private readonly Timestamp _loggedUpTo;

    // A lost decision may have committed these below the log's last timestamp. Their anchors decide them again.
    private readonly HashSet<VersionOrigin> _undecided;

    /// <param name="replica">It has applied its whole log.</param>
    public UnloggedVersions(RangeReplica replica)
    {
        lock (replica.Gate)
        {
            // Below the threshold every commit is whole, and the versions that it has replaced are gone.
            _loggedUpTo = Timestamp.Later(replica.Log.LastTimestamp, replica.Store.GcThreshold);
            _undecided =
            [
                .. replica.Transactions.Prepared.ByAge.Select(each => new VersionOrigin(each.Id, each.Prepared)),
            ];
        }
    }

    public bool Contains(MvccRow row) =>
        row.Version.Timestamp > _loggedUpTo
        || (StoredValue.ReadOrigin(row.Version.Value.Span) is { } origin && _undecided.Contains(origin));
}
