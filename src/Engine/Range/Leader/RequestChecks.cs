using System.Diagnostics;
using System.Text;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.State;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Leases;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// Validates requests before a range's leader evaluates them. Each check returns null if the request is valid. Records
/// in the log must stay readable forever, so nothing invalid may be logged. Requires the replica's gate.
/// </summary>
internal sealed class RequestChecks(Leadership leadership)
{
    private const int MaxWritesPerCommit = 10_000;

    /// <summary>The most bytes of keys and values in a commit.</summary>
    private const int MaxCommitBytes = KeyLimits.AbsoluteMaxValueBytes + KeyLimits.MaxKeyBytes + RoutingKey.HashBytes;

    /// <summary>The most ranges of a transaction.</summary>
    private const int MaxParticipants = 10_000;

    private readonly RangeDescriptor _descriptor = leadership.Descriptor;

    public Failure? Check(RangeWrite request)
    {
        Debug.Assert(leadership.Replica.Gate.IsHeldByCurrentThread);
        if (leadership.CheckServing(request.Generation) is { } refused)
            return refused;

        // A stamp alone stores a refusal.
        if (request is { Writes.Length: > MaxWritesPerCommit } or { Writes: [], Idempotency: null })
            return RangeFailures.Invalid(
                $"{request.Writes.Length} writes in one commit; it must be 1 to {MaxWritesPerCommit}"
            );
        return CheckWrites(request.Writes, out _) ?? CheckStamp(request.Idempotency);
    }

    public Failure? Check(RangePrepare request) =>
        Check(request.Work)
        ?? (
            request.Participants.Length is 0 or > MaxParticipants
                ? RangeFailures.Invalid(
                    $"{request.Participants.Length} participants; it must be 1 to {MaxParticipants}"
                )
                : null
        );

    public Failure? Check(RangeCommit request)
    {
        if (Check(request.Work) is { } refused)
            return refused;
        if (request.Others.Length >= MaxParticipants)
            return RangeFailures.Invalid(
                $"{request.Others.Length} other participants; the limit is {MaxParticipants - 1}"
            );
        if (request.Work.Packed is { } packed)
        {
            var ends = packed.Extremes.Select(write => write.Key);
            if ((TransactionConflicts.FindOutside(_descriptor, ends, []) ?? CheckPacked(packed)) is { } invalid)
                return invalid;
        }

        return request.Others.Length > 0 && request.Work.Writes.Length == 0
            ? RangeFailures.Invalid("the anchor of a transaction must have a write, because its record is the decision")
            : null;
    }

    public Failure? Check(RangeTransact request)
    {
        Debug.Assert(leadership.Replica.Gate.IsHeldByCurrentThread);
        if (leadership.CheckServing(request.Generation) is { } refused)
            return refused;
        var transaction = request.Request;
        if (!transaction.AsOf.IsZero)
            return RangeFailures.Invalid("a transaction in one range cannot have a snapshot in the past");
        if (
            transaction.Writes.Count > TransactionLimits.MaxWrites
            || transaction.Reads.Count + transaction.Checks.Count > TransactionLimits.MaxReads
        )
            return RangeFailures.TooLarge(
                $"the limits are {TransactionLimits.MaxWrites} writes, "
                    + $"and {TransactionLimits.MaxReads} reads and checks"
            );
        if (
            transaction.Writes.Count > 0
            && (request.Transaction.IsNone || CheckDeadline(request.Transaction, request.Deadline) is not null)
        )
            return RangeFailures.Invalid("a transaction that writes needs an id and a valid deadline");
        if (
            transaction.Checks.Any(check => !_descriptor.Contains(check.Key.Span))
            || transaction.Reads.Any(read => !read.IsScan && !_descriptor.Contains(read.Start.Span))
        )
            return leadership.Moved();
        if (transaction.Reads.Any(read => read.IsScan && read.Limit is < 1 or > KeyLimits.MaxScanLimit))
            return RangeFailures.Invalid($"the limit of a scan must be 1 to {KeyLimits.MaxScanLimit}");
        var invalid = transaction.Writes is PackedWrites packed
            ? CheckPacked(packed)
            : CheckWrites([.. transaction.Writes.Select(write => write.Write)], out _);
        return invalid ?? CheckStamp(transaction.Idempotency);
    }

    private Failure? Check(TransactionWork work)
    {
        Debug.Assert(leadership.Replica.Gate.IsHeldByCurrentThread);
        if (leadership.CheckServing(work.Generation) is { } refused)
            return refused;
        if (work.Transaction.IsNone || work.ReadTimestamp.IsZero)
            return RangeFailures.Invalid("a transaction needs an id and a snapshot");
        if (CheckDeadline(work.Transaction, work.Deadline) is { } tooLate)
            return tooLate;
        var (writes, reads) = (work.Writes.Length, work.ReadKeys.Length + work.ReadIntervals.Length);
        if (writes > TransactionLimits.MaxWrites || reads > TransactionLimits.MaxReads)
            return RangeFailures.TooLarge(
                $"{writes} writes and {reads} reads; "
                    + $"the limits are {TransactionLimits.MaxWrites} and {TransactionLimits.MaxReads}"
            );
        if (writes + reads == 0)
            return RangeFailures.Invalid("the transaction has neither reads nor writes in this range");
        if (
            TransactionConflicts.FindOutside(
                _descriptor,
                work.Writes.Select(write => write.Key).Concat(work.ReadKeys),
                work.ReadIntervals
            ) is
            { } divided
        )
            return divided;
        if ((CheckWrites(work.Writes, out var bytes) ?? CheckStamp(work.Idempotency)) is { } invalid)
            return invalid;
        foreach (var key in work.ReadKeys)
        {
            if (key.Length > MvccLimits.MaxKeyBytes)
                return RangeFailures.Invalid($"a key has {key.Length} bytes; the limit is {MvccLimits.MaxKeyBytes}");
            bytes += key.Length;
        }

        foreach (var interval in work.ReadIntervals)
        {
            if (interval.Start.Length > MvccLimits.MaxKeyBytes || interval.End?.Length > MvccLimits.MaxKeyBytes)
                return RangeFailures.Invalid($"a bound of an interval has more than {MvccLimits.MaxKeyBytes} bytes");
            bytes += interval.Start.Length + (interval.End?.Length ?? 0);
        }

        return bytes > MaxCommitBytes
            ? RangeFailures.TooLarge($"{bytes} bytes of writes and reads in one range; the limit is {MaxCommitBytes}")
            : null;
    }

    /// <summary>The rows were validated when they were packed. What is left depends on the range.</summary>
    private Failure? CheckPacked(PackedWrites rows) =>
        rows.DataBytes > MaxCommitBytes
            ? RangeFailures.TooLarge($"the commit has {rows.DataBytes} bytes; the limit is {MaxCommitBytes}")
            : CheckWrites([.. rows.Extremes], out _);

    private Failure? CheckWrites(KeyWrite[] writes, out long bytes)
    {
        bytes = 0;
        if (writes.Length > 0 && WriteRefusal.CheckWrite(leadership.Replica.Clock) is { } ahead)
            return ahead;
        var maxValueBytes = WriteRules.MaxValueBytes(_descriptor.Keyspace, leadership.Options.MaxValueBytes);
        foreach (var write in writes)
        {
            if (!_descriptor.Contains(write.Key.Span))
                return leadership.Moved();
            if (
                write.Key.Length is 0 or > KeyLimits.MaxKeyBytes + RoutingKey.HashBytes
                && !SystemNames.IsEntry(_descriptor.Keyspace, write.Key)
            )
                return Failure.NotApplied(
                    ErrorCode.KeyTooLarge,
                    $"the key has {write.Key.Length} bytes; the limit is {KeyLimits.MaxKeyBytes}"
                );
            if (write.Value.Length > maxValueBytes)
                return Failure.NotApplied(
                    ErrorCode.ValueTooLarge,
                    $"the value has {write.Value.Length} bytes; the limit is {maxValueBytes}"
                );
            if (write.ContentType.Length > KeyLimits.MaxContentTypeBytes || !Ascii.IsValid(write.ContentType))
                return RangeFailures.Invalid(
                    $"the content type must be ASCII of at most {KeyLimits.MaxContentTypeBytes} characters"
                );
            if (write.LeaseDigest is { } lease && (write.Kind != WriteKind.Put || !LeaseDigest.IsValid(lease)))
                return RangeFailures.Invalid("only a put can have the digest of a lease, and it must be a valid one");
            bytes += write.Key.Length + write.Value.Length;
        }

        if (bytes > MaxCommitBytes)
            return Failure.NotApplied(
                ErrorCode.RequestTooLarge,
                $"the commit has {bytes} bytes; the limit is {MaxCommitBytes}"
            );
        return writes.Length > 1 && HasDuplicates(writes)
            ? RangeFailures.Invalid("a commit can write each key only once")
            : null;
    }

    private static bool HasDuplicates(KeyWrite[] writes) =>
        writes.Select(write => write.Key).Distinct(KeyComparer.Instance).Count() != writes.Length;

    /// <summary>
    /// Checks that a transaction's deadline is not too late, because decisions about unknown transactions are only
    /// remembered for their longest possible life.
    /// </summary>
    private Failure? CheckDeadline(TransactionId transaction, Timestamp deadline)
    {
        if (deadline > transaction.Began.Add(TransactionMemory.LongestLife))
            return RangeFailures.Invalid(
                $"the deadline {deadline} is more than {TransactionMemory.LongestLife} after the "
                    + $"beginning {transaction.Began}"
            );
        var clock = leadership.Replica.Clock;
        return transaction.Began > clock.Now().Add(clock.MaxOffset)
            ? RangeFailures.Invalid($"transaction {transaction} began too far ahead of this node's clock")
            : null;
    }

    private static Failure? CheckStamp(IdempotencyStamp? stamp)
    {
        if (stamp is null)
            return null;
        if (stamp.Key.Length is 0 or > TransactionLimits.MaxIdempotencyKeyLength || !Ascii.IsValid(stamp.Key))
            return RangeFailures.Invalid(
                $"an idempotency key must have 1 to {TransactionLimits.MaxIdempotencyKeyLength} ASCII characters"
            );
        return stamp.Answer.Length > TransactionLimits.MaxIdempotencyAnswerBytes
            ? RangeFailures.Invalid(
                $"the stored response has {stamp.Answer.Length} bytes; "
                    + $"the limit is {TransactionLimits.MaxIdempotencyAnswerBytes}"
            )
            : null;
    }
}
