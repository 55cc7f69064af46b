namespace GrainDb.Engine.Replication;

/// <summary>
/// Carrying the commit position and the closed timestamp over a restart. See docs/protocols/readers.md for why that is
/// safe.
/// </summary>
internal sealed partial class ReplicaAcceptor
{
    /// <summary>Returns what the replica has applied and closed now. May read the log.</summary>
    /// <param name="earlier">The last hint of this replica; null for none.</param>
    /// <returns><paramref name="earlier"/> if the replica knows nothing newer.</returns>
    /// <exception cref="IOException">The log cannot be read.</exception>
    public CommitHint? GetHint(CommitHint? earlier)
    {
        var (lsn, closed) = Applier.Applied;
        if (closed <= earlier.GetValueOrDefault().Closed)
            return earlier;
        if (earlier is { } same && same.Lsn == lsn)
            return same with { Closed = closed };
        return Replica.Log.TryGetEpoch(lsn, out var epoch) ? new CommitHint(lsn, epoch, closed) : earlier;
    }

    /// <summary>
    /// Takes a hint that this replica gave before. A log with the hint's record equals the committed log up to there.
    /// Any other log ignores the hint. The host calls <see cref="ApplyCommitted"/> afterwards.
    /// </summary>
    /// <exception cref="IOException">The log cannot be read.</exception>
    public void TakeHint(CommitHint hint)
    {
        lock (_logLock)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            if (_log.Matches(hint.Lsn, hint.Epoch))
                Applier.Commit(hint.Lsn, hint.Lsn, hint.Closed);
        }
    }
}
