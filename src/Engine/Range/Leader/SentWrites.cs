using GrainDb.Engine.Replication;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// Finds out what became of writes that a leader had sent when another one deposed it. Its replica follows the next
/// leader. Once that one has committed as many records, either the write's record is in the log, so it is committed; or
/// another record has its place, so it never will be, and the caller may try again.
/// <para>
/// That a record was removed from this log says nothing yet: another replica may still have it, and a third leader may
/// commit it.
/// </para>
/// </summary>
/// <param name="acceptor">The replica of the deposed leader.</param>
/// <param name="epoch">The epoch of the deposed leader.</param>
internal sealed class SentWrites(ReplicaAcceptor acceptor, Epoch epoch)
{
    /// <summary>
    /// An election takes about a second. After this the answer is unknown, and the sender repeats the write if it has
    /// an id.
    /// </summary>
    private static readonly TimeSpan OutcomeTimeout = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    /// <summary>Completes the writes.</summary>
    /// <param name="writes">Plain writes in the order of the log.</param>
    /// <param name="notApplied">The answer to those that will never be committed.</param>
    /// <param name="time">Source of durations.</param>
    public async Task SettleAsync(List<Proposal> writes, Failure notApplied, TimeProvider time)
    {
        var settled = 0;
        try
        {
            var budget = new TimeBudget(time, OutcomeTimeout);
            while (settled < writes.Count && !acceptor.IsDisposed && await budget.TryPauseAsync(Pause))
            {
                var last = acceptor.Applier.CommitLsn;
                var end = writes.FindIndex(settled, write => write.Lsn > last) is var next and >= 0
                    ? next
                    : writes.Count;
                if (FindReplaced(writes, settled, end) is not { } replaced)
                    continue;
                for (; settled < end; settled++)
                {
                    writes[settled].Result =
                        settled < replaced ? writes[settled].IfCommitted : WriteResult.Failed(notApplied);
                    writes[settled].Complete();
                }
            }
        }
        finally
        {
            foreach (var write in writes.Skip(settled))
                write.Complete(); // as unknown
        }
    }

    /// <summary>
    /// Returns the index of the first write whose place another record has, of those from <paramref name="from"/> to
    /// <paramref name="end"/>. Epochs never fall along the log, so all later ones are replaced too.
    /// </summary>
    /// <returns>Null if the log cannot tell now.</returns>
    private int? FindReplaced(List<Proposal> writes, int from, int end)
    {
        while (from < end)
        {
            var middle = from + ((end - from) / 2);
            if (!TryGetEpoch(writes[middle].Lsn, out var found))
                return null;
            (from, end) = found == epoch ? (middle + 1, end) : (from, middle);
        }

        return from;
    }

    private bool TryGetEpoch(Lsn lsn, out Epoch found)
    {
        try
        {
            return acceptor.Replica.Log.TryGetEpoch(lsn, out found);
        }
        catch (Exception)
        {
            found = default; // the log is being cut or replaced, or is damaged or closed
            return false;
        }
    }
}
