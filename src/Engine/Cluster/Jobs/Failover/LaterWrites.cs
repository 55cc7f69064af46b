using GrainDb.Engine.Records;
using GrainDb.Engine.Replication;
using GrainDb.Engine.State;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Regions;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Jobs.Failover;

/// <summary>A write after the timestamp of a cut.</summary>
/// <param name="Prepared">The timestamp of its intent; zero if it had none.</param>
internal readonly record struct LaterWrite(LostWrite Write, Timestamp Prepared)
{
    /// <summary>The same on a replica that has the version, and on one that has only the intent.</summary>
    public Timestamp Logged => Prepared.IsZero ? Write.Version : Prepared;
}

/// <summary>Finds what a replica has beyond a <see cref="RangeCut"/>. The walks block.</summary>
internal static class LaterWrites
{
    /// <summary>
    /// Applies the whole log of a replica that will never serve again. It may not know how far the log is committed,
    /// and any record may have been acknowledged.
    /// </summary>
    public static void ApplyWholeLog(ReplicaAcceptor replaced)
    {
        replaced.Load();
        replaced.CommitAndApply(replaced.Replica.Log.LastLsn);
    }

    /// <summary>
    /// Returns the versions and the intents after a timestamp. Older intents are left out: the reader from which the
    /// successor began had their decisions.
    /// </summary>
    public static IEnumerable<LaterWrite> Find(
        RangeReplica replica,
        RangeDescriptor range,
        KeyspacePartitioning partitioning,
        Timestamp after
    )
    {
        PreparedTransaction[] prepared;
        lock (replica.Gate)
            prepared = [.. replica.Transactions.Prepared.ByAge.Where(transaction => transaction.Prepared > after)];
        foreach (
            var (key, version) in VersionPages.Read(replica, range, after, Timestamp.Max).SelectMany(page => page.Rows)
        )
        {
            var origin = StoredValue.ReadOrigin(version.Value.Span).GetValueOrDefault();
            yield return new(
                Describe(key, version.Timestamp, version.IsTombstone, version.Value, origin.Transaction),
                origin.Prepared
            );
        }

        foreach (var transaction in prepared)
        {
            // A reader that has not heard of a split has the intents of both parts.
            foreach (var write in transaction.Writes.Where(write => range.Contains(write.Key.Span)))
                yield return new(
                    Describe(write.Key, transaction.Prepared, write.IsTombstone, write.Stored, transaction.Id) with
                    {
                        IsUndecided = true,
                    },
                    transaction.Prepared
                );
        }

        LostWrite Describe(
            ReadOnlyMemory<byte> key,
            Timestamp version,
            bool deleted,
            ReadOnlyMemory<byte> stored,
            TransactionId transaction
        )
        {
            var (contentType, value) = StoredValue.Read(stored);
            return new(RoutingKey.ToUserKey(partitioning, key), version, deleted, contentType, value)
            {
                Transaction = transaction,
                LeaseDigest = StoredValue.ReadLease(stored.Span),
            };
        }
    }

    /// <summary>
    /// Returns the commits after a timestamp that this range decided, and of which other ranges may have only intents.
    /// </summary>
    public static Resolution[] FindUnsettled(RangeReplica replica, Timestamp after)
    {
        lock (replica.Gate)
        {
            var later = replica.Transactions.Unsettled.ByAge.Where(commit => commit.Commit > after);
            return [.. later.Select(commit => new Resolution(commit.Transaction, commit.Commit))];
        }
    }

    /// <summary>
    /// Returns the committed parts of transactions that a range keeps while others are cut. It also returns lost parts:
    /// those that a replaced range has not confirmed to this anchor.
    /// </summary>
    /// <param name="replica">The replica of the range that stays.</param>
    /// <param name="range">That range.</param>
    /// <param name="survey">The cut.</param>
    /// <param name="keyspaceOf">Names the keyspace of a replaced range.</param>
    public static IEnumerable<TransactionPart> FindKeptParts(
        RangeReplica replica,
        RangeDescriptor range,
        LossSurvey survey,
        Func<RangeId, string> keyspaceOf
    )
    {
        UnsettledCommit[] unsettled;
        lock (replica.Gate)
            unsettled = [.. replica.Transactions.Unsettled.ByAge.Where(commit => commit.Commit > survey.After)];
        var replaced = survey.Replaced.ToHashSet();
        foreach (var commit in unsettled)
        {
            yield return new(commit.Transaction, range.Keyspace, IsLost: false, IsAnchor: true);
            foreach (var other in commit.Others.Where(replaced.Contains))
                yield return new(commit.Transaction, keyspaceOf(other), IsLost: true, IsAnchor: false);
        }

        foreach (
            var (_, version) in VersionPages
                .Read(replica, range, survey.After, Timestamp.Max)
                .SelectMany(page => page.Rows)
        )
        {
            if (version.Timestamp <= survey.UpTo && StoredValue.ReadOrigin(version.Value.Span) is { } origin)
                yield return new(origin.Transaction, range.Keyspace, IsLost: false, IsAnchor: origin.Prepared.IsZero);
        }
    }

    /// <summary>
    /// Returns the transactions that keep one part and lose another. An anchor always writes, so a transaction without
    /// a kept anchor has lost it.
    /// </summary>
    public static IEnumerable<TornTransaction> FindTorn(IEnumerable<TransactionPart> parts) =>
        parts
            .GroupBy(part => part.Transaction)
            .Where(found =>
                found.Any(part => !part.IsLost) && (found.Any(part => part.IsLost) || !found.Any(part => part.IsAnchor))
            )
            .OrderBy(found => found.Key)
            .Select(found => new TornTransaction(
                found.Key,
                [.. found.Select(part => part.Keyspace).Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)]
            ));
}
