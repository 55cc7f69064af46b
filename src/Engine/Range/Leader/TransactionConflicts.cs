using System.Diagnostics;
using GrainDb.Engine.Records;
using GrainDb.Engine.Runs;
using GrainDb.Engine.State;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// Finds what conflicts with a transaction, among applied records and proposals, because both come before it in the
/// log. Changes nothing. Requires the replica's gate.
/// </summary>
/// <remarks>
/// A delete does not conflict with an expiry, because a transaction that deletes many expiring keys could then never
/// commit.
/// </remarks>
internal sealed class TransactionConflicts(RangeReplica replica, ProposalQueue proposals)
{
    /// <summary>The most keys in the failure for a conflict.</summary>
    public const int MaxKeys = 16;

    /// <summary>The most versions above a snapshot to examine for the transaction's own write.</summary>
    private const int MaxOwnVersionsExamined = 64;

    /// <summary>An intent or lock of another transaction.</summary>
    internal readonly record struct Obstacle(PreparedTransaction Holder, ReadOnlyMemory<byte> Key);

    /// <summary>Whether any transaction is prepared or proposed to be.</summary>
    public bool HasPrepared
    {
        get
        {
            Debug.Assert(replica.Gate.IsHeldByCurrentThread);
            return replica.Transactions.Prepared.Count + proposals.Ahead.Prepared.Count > 0;
        }
    }

    /// <summary>
    /// Returns the intents on written or read keys, and the locks on written keys. Locks do not conflict with each
    /// other.
    /// </summary>
    public IEnumerable<Obstacle> Obstacles(
        IEnumerable<ReadOnlyMemory<byte>> written,
        IEnumerable<ReadOnlyMemory<byte>> read,
        IEnumerable<RoutingInterval> intervals
    )
    {
        Debug.Assert(replica.Gate.IsHeldByCurrentThread);
        return IntentsAndLocks(written, read, intervals).Where(obstacle => !proposals.IsFreed(obstacle.Holder.Id));
    }

    private IEnumerable<Obstacle> IntentsAndLocks(
        IEnumerable<ReadOnlyMemory<byte>> written,
        IEnumerable<ReadOnlyMemory<byte>> read,
        IEnumerable<RoutingInterval> intervals
    )
    {
        foreach (var table in (IntentTable[])[replica.Transactions.Prepared, proposals.Ahead.Prepared])
        {
            if (table.Count == 0)
                continue;
            foreach (var key in written)
            {
                if (table.WriterOf(key) is { } writer)
                    yield return new(writer, key);
                foreach (var locker in table.LockersOf(key))
                    yield return new(locker, key);
            }

            foreach (var key in read)
            {
                if (table.WriterOf(key) is { } writer)
                    yield return new(writer, key);
            }

            foreach (var interval in intervals)
            {
                foreach (
                    var (key, writer) in table.WritersIn(
                        interval.Start,
                        interval.End is null ? null : (ReadOnlyMemory<byte>?)interval.End
                    )
                )
                    yield return new(writer, key);
            }
        }
    }

    public IEnumerable<Obstacle> Obstacles(TransactionWork work) =>
        Obstacles(KeysToWaitFor(CommitWrites.Of(work)), work.ReadKeys, work.ReadIntervals);

    /// <summary>
    /// Returns the first transaction that conflicts; null if there is none. Callers check <see cref="HasPrepared"/>
    /// first, to save the enumeration.
    /// </summary>
    public PreparedTransaction? FindHolder(
        IEnumerable<ReadOnlyMemory<byte>> written,
        IEnumerable<ReadOnlyMemory<byte>> read,
        IEnumerable<RoutingInterval> intervals
    ) => Obstacles(written, read, intervals).Select(obstacle => obstacle.Holder).FirstOrDefault();

    public PreparedTransaction? FindHolder(TransactionWork work)
    {
        Debug.Assert(replica.Gate.IsHeldByCurrentThread);
        var mayBeObstructed = work.Packed is null
            ? replica.Transactions.Prepared.MayObstruct(work) || proposals.Ahead.Prepared.MayObstruct(work)
            : HasPrepared;
        return mayBeObstructed ? Obstacles(work).Select(obstacle => obstacle.Holder).FirstOrDefault() : null;
    }

    /// <summary>The keys whose intents and locks stand in the way of a commit: all that it writes.</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> KeysToWaitFor(CommitWrites writes) =>
        writes.Packed is not null && TransactionFaults.PackedPastIntent ? writes.Keys.Take(1) : writes.Keys;

    /// <summary>
    /// Returns a failure if a key was changed above the transaction's snapshot, because the first committer wins;
    /// otherwise null. A written key must also be unchanged since <see cref="TransactionWork.UnchangedSince"/>.
    /// </summary>
    public Failure? FindChanged(TransactionWork work)
    {
        Debug.Assert(replica.Gate.IsHeldByCurrentThread);
        var changed = new List<ReadOnlyMemory<byte>>();
        foreach (var write in work.Writes)
        {
            if (changed.Count < MaxKeys && IsChanged(write.Key, WritesUnchangedSince(work)))
                changed.Add(write.Key);
        }

        foreach (var key in work.ReadKeys)
        {
            if (changed.Count < MaxKeys && IsChanged(key, work.ReadTimestamp))
                changed.Add(key);
        }

        foreach (var interval in work.ReadIntervals)
        {
            if (changed.Count >= MaxKeys)
                break;
            changed.AddRange(ProposedIn(interval, work.ReadTimestamp));
            var rows = replica.Store.Between(interval.Start, interval.End, work.ReadTimestamp, Timestamp.Max, MaxKeys);
            changed.AddRange(rows.Select(row => row.Key));
        }

        return changed.Count > 0 ? Changed(changed) : null;
    }

    /// <summary>
    /// Returns a failure if the transaction has a write that depends on a value which has expired since it was read;
    /// otherwise null.
    /// </summary>
    public static Failure? FindExpired(TransactionWork work, Timestamp at)
    {
        List<ReadOnlyMemory<byte>>? expired = null;
        foreach (var write in work.Writes)
        {
            if (!write.ExpiresAt.IsZero && write.ExpiresAt <= at)
                (expired ??= []).Add(write.Key);
        }

        return expired is null ? null : Changed(expired);
    }

    /// <summary>
    /// Returns the timestamp at which this transaction has already written a key. It then committed, but its outcome is
    /// no longer stored. Null if no version shows that.
    /// </summary>
    public Timestamp? FindOwn(TransactionWork work)
    {
        Debug.Assert(replica.Gate.IsHeldByCurrentThread);
        if (work.Writes.Length == 0)
            return null;
        var versions = replica.Store.ChangesOf(
            work.Writes[0].Key,
            work.ReadTimestamp,
            Timestamp.Max,
            MaxOwnVersionsExamined
        );
        foreach (var version in versions)
        {
            if (StoredValue.ReadOrigin(version.Value.Span)?.Transaction == work.Transaction)
                return version.Timestamp;
        }

        return null;
    }

    /// <summary>What a search for changes of keys and intervals in a time interval reads.</summary>
    public static IEnumerable<LayerQuery> Queries(
        IEnumerable<ReadOnlyMemory<byte>> keys,
        IEnumerable<RoutingInterval> intervals,
        Timestamp after,
        Timestamp upTo
    ) =>
        keys.Select(key => new LayerQuery(QueryKind.Newest, key, upTo, WithValues: false) { After = after })
            .Concat(
                intervals.Select(interval => new LayerQuery(QueryKind.Between, interval.Start, upTo, WithValues: false)
                {
                    End = interval.End,
                    After = after,
                    Limit = MaxKeys,
                })
            );

    /// <summary>What a prepare or a commit reads.</summary>
    public static IEnumerable<LayerQuery> Queries(TransactionWork work) =>
        work
            .Writes.Where((write, index) => index == 0 || write.Condition.Kind != ConditionKind.None)
            .Select(write => LayerQuery.Newest(write.Key, withValue: false))
            .Concat(Queries(work.Writes.Select(write => write.Key), [], WritesUnchangedSince(work), Timestamp.Max))
            .Concat(Queries(work.ReadKeys, work.ReadIntervals, work.ReadTimestamp, Timestamp.Max));

    public static Failure Refuse(ConflictReason reason, string detail, IEnumerable<ReadOnlyMemory<byte>> keys) =>
        Failure.NotApplied(ErrorCode.TransactionConflict, detail) with
        {
            Conflict = reason,
            Keys = [.. keys.Distinct(KeyComparer.Instance).Take(MaxKeys).Select(key => new ConflictKey("", key))],
        };

    /// <summary>
    /// Returns a failure if a part of the transaction's work is not in the range; otherwise null. The range was split
    /// after the coordinator divided the work, so nothing of it may be done: an interval would be validated only in
    /// part.
    /// </summary>
    public static Failure? FindOutside(
        RangeDescriptor range,
        IEnumerable<ReadOnlyMemory<byte>> keys,
        IEnumerable<RoutingInterval> intervals
    )
    {
        return keys.Any(key => !range.Contains(key.Span)) || intervals.Any(IsOutside)
            ? Refuse(
                ConflictReason.Split,
                $"range {range.Id} was split while the transaction was working; try again",
                []
            )
            : null;

        bool IsOutside(RoutingInterval interval)
        {
            var (start, end) = range.Cut(interval.Start, interval.End);
            return start != interval.Start || end != interval.End; // the same arrays, unless it had to cut
        }
    }

    private static Timestamp WritesUnchangedSince(TransactionWork work) =>
        work.UnchangedSince.IsZero || TransactionFaults.IgnoreUnchangedSince ? work.ReadTimestamp : work.UnchangedSince;

    private static Failure Changed(List<ReadOnlyMemory<byte>> keys) =>
        Refuse(ConflictReason.Changed, "another commit changed keys that this transaction has read or writes", keys);

    private IEnumerable<ReadOnlyMemory<byte>> ProposedIn(RoutingInterval interval, Timestamp after) =>
        proposals.Overlay.Count == 0
            ? []
            : proposals
                .Overlay.In(interval.Start, interval.End is null ? null : (ReadOnlyMemory<byte>?)interval.End)
                .Where(entry => entry.Timestamp > after)
                .Select(entry => entry.Write.Key);

    private bool IsChanged(ReadOnlyMemory<byte> key, Timestamp after) =>
        (proposals.Overlay.TryGet(key, out var proposed) && proposed.Timestamp > after)
        || replica.Store.HasChanged(key, after, Timestamp.Max);
}
