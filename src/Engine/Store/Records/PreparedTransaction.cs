using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Records;

/// <summary>
/// A transaction's intents and locks in one range: intents on the keys that it writes, locks on what it has read.
/// Immutable. They remain until the decision is applied.
/// </summary>
internal sealed class PreparedTransaction
{
    private readonly RoutingInterval[] _merged;

    public PreparedTransaction(
        TransactionId id,
        Timestamp prepared,
        Timestamp readTimestamp,
        Timestamp deadline,
        RangeId[] participants,
        PreparedWrite[] writes,
        ReadOnlyMemory<byte>[] readKeys,
        RoutingInterval[] readIntervals,
        IdempotencyStamp? idempotency,
        bool existed
    )
    {
        Id = id;
        Prepared = prepared;
        ReadTimestamp = readTimestamp;
        Deadline = deadline;
        Participants = participants;
        Writes = writes;
        ReadKeys = readKeys;
        ReadIntervals = readIntervals;
        Idempotency = idempotency;
        Existed = existed;
        _merged = Merge(readIntervals);
        Bytes =
            writes.Sum(write => (long)write.Key.Length + write.Stored.Length)
            + readKeys.Sum(key => (long)key.Length)
            + readIntervals.Sum(interval => (long)interval.Start.Length + (interval.End?.Length ?? 0));
    }

    public TransactionId Id { get; }

    /// <summary>The number of bytes of its keys and values.</summary>
    public long Bytes { get; }

    /// <summary>The timestamp of the prepare record. The commit timestamp is not lower.</summary>
    public Timestamp Prepared { get; }

    public Timestamp ReadTimestamp { get; }

    /// <summary>
    /// The transaction cannot commit at a higher timestamp. Until then the range remembers its decision, so that a late
    /// prepare is refused.
    /// </summary>
    public Timestamp Deadline { get; }

    public RangeId[] Participants { get; }

    public PreparedWrite[] Writes { get; }

    public ReadOnlyMemory<byte>[] ReadKeys { get; }

    public RoutingInterval[] ReadIntervals { get; }

    /// <summary>The idempotency stamp to store with the effect; null for none.</summary>
    public IdempotencyStamp? Idempotency { get; }

    /// <inheritdoc cref="CommitCodec.Head.Terms"/>
    public IdempotencyTerms? Terms { get; init; }

    /// <summary>Whether the first key had a live version. Stored with <see cref="Idempotency"/>.</summary>
    public bool Existed { get; }

    /// <summary>Creates the prepared form of a transaction's work in a range.</summary>
    public static PreparedTransaction Of(
        TransactionWork work,
        RangeId[] participants,
        Timestamp prepared,
        bool existed,
        IdempotencyTerms? terms = null
    ) =>
        new(
            work.Transaction,
            prepared,
            work.ReadTimestamp,
            work.Deadline,
            participants,
            [.. work.Writes.Select(ToPrepared)],
            work.ReadKeys,
            work.ReadIntervals,
            work.Idempotency,
            existed
        )
        {
            Terms = terms,
        };

    public bool LocksIntervalWith(ReadOnlySpan<byte> key)
    {
        var (low, high) = (0, _merged.Length - 1);
        while (low <= high)
        {
            var middle = (low + high) / 2;
            var interval = _merged[middle];
            if (key.SequenceCompareTo(interval.Start) < 0)
                high = middle - 1;
            else if (interval.End is { } end && key.SequenceCompareTo(end) >= 0)
                low = middle + 1;
            else
                return true;
        }

        return false;
    }

    private static PreparedWrite ToPrepared(KeyWrite write)
    {
        var stored = new byte[StoredValue.LengthOf(write)];
        StoredValue.Write(write, stored);
        if (write.Kind == WriteKind.Delete)
            return new(write.Key, IsTombstone: true, 0, stored);
        return write.ExpiresAt.IsZero
            ? new(write.Key, IsTombstone: false, (long)write.TimeToLive.GetValueOrDefault().TotalMilliseconds, stored)
            : new(write.Key, IsTombstone: false, 0, stored) { Expiry = write.ExpiresAt };
    }

    /// <summary>Merges overlapping intervals, in ascending order.</summary>
    private static RoutingInterval[] Merge(RoutingInterval[] intervals)
    {
        if (intervals.Length < 2)
            return intervals;
        var merged = new List<RoutingInterval>();
        foreach (var next in intervals.OrderBy(interval => interval.Start.AsMemory(), KeyComparer.Instance))
        {
            if (merged.Count > 0 && (merged[^1].End is not { } end || end.AsSpan().SequenceCompareTo(next.Start) >= 0))
                merged[^1] = merged[^1] with { End = Later(merged[^1].End, next.End) };
            else
                merged.Add(next);
        }

        return [.. merged];
    }

    private static byte[]? Later(byte[]? left, byte[]? right) =>
        left is null || right is null ? null
        : left.AsSpan().SequenceCompareTo(right) >= 0 ? left
        : right;
}
