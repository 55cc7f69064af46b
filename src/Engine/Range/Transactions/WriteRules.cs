using System.Text;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>The rules for keys and values, and the meaning of conditions, checks and writes.</summary>
internal static class WriteRules
{
    public static Failure? Check(string keyspace, KeyWrite write, CoordinatorContext context)
    {
        if (KeyLimits.Check(write.Key) is { } invalid && !SystemNames.IsEntry(keyspace, write.Key))
            return invalid;
        if (!context.MayWriteSystem && IsSystem(keyspace))
            return Failure.NotApplied(ErrorCode.Forbidden, $"keyspace {keyspace} is read-only for clients");
        var maxValueBytes = MaxValueBytes(keyspace, context.MaxValueBytes);
        if (write.Value.Length > maxValueBytes)
            return Failure.NotApplied(
                ErrorCode.ValueTooLarge,
                $"the value has {write.Value.Length} bytes; the limit is {maxValueBytes}"
            );
        return write.ContentType.Length > KeyLimits.MaxContentTypeBytes || !Ascii.IsValid(write.ContentType)
            ? Failure.NotApplied(
                ErrorCode.InvalidRequest,
                $"the content type must be ASCII of at most {KeyLimits.MaxContentTypeBytes} characters"
            )
            : null;
    }

    /// <summary>
    /// The largest value of a keyspace. The setting binds only clients: the database's own records have sizes of their
    /// own, or keep values that were written under an earlier setting.
    /// </summary>
    public static int MaxValueBytes(string keyspace, int ofClients) =>
        IsSystem(keyspace) ? KeyLimits.AbsoluteMaxValueBytes : ofClients;

    /// <summary>Whether a condition is true for a key.</summary>
    /// <param name="exists">Whether the key has a value.</param>
    /// <param name="version">The version of that value; zero for a write that is not committed.</param>
    public static bool Holds(WriteCondition condition, bool exists, Timestamp version) =>
        condition.Kind switch
        {
            ConditionKind.None => true,
            ConditionKind.VersionEquals => exists && !version.IsZero && version == condition.Version,
            ConditionKind.Exists => exists,
            ConditionKind.NotExists => !exists,
            _ => throw new ArgumentOutOfRangeException(nameof(condition), condition.Kind, "unknown condition"),
        };

    public static bool Holds(TransactCheck check, ReadResult read) => Holds(check, ToItem(check.Key, read));

    /// <summary>Converts the result of a read to an item; null if the key does not exist.</summary>
    public static ScanItem? ToItem(ReadOnlyMemory<byte> key, ReadResult read) =>
        read.Found
            ? new ScanItem(key, read.Version, read.ContentType, read.Value)
            {
                ExpiresAt = read.ExpiresAt.GetValueOrDefault(),
                LeaseDigest = read.LeaseDigest,
            }
            : null;

    /// <summary>Whether a check is true for an item; null if the key does not exist.</summary>
    public static bool Holds(TransactCheck check, ScanItem? found) =>
        check.Kind switch
        {
            CheckKind.VersionEquals => found?.Version == check.Version,
            CheckKind.Exists => found is not null,
            CheckKind.NotExists => found is null,
            CheckKind.ValueEquals => found is { } item && item.Value.Span.SequenceEqual(check.Value.Span),
            CheckKind.AtLeast => Increment.Read(found?.Value) >= check.Bound,
            CheckKind.AtMost => Increment.Read(found?.Value) <= check.Bound,
            _ => throw new ArgumentOutOfRangeException(nameof(check), check.Kind, "unknown check"),
        };

    /// <summary>What a write needs of the version that it replaces.</summary>
    public static StoredNeed NeedOf(TransactRequest request, TransactWrite write) =>
        new(Value: !write.IsPlain, Expiry: write.Write.KeepsExpiry, Existence: IsReportedDelete(request, write));

    /// <summary>What a write makes of the version that it replaces.</summary>
    /// <param name="stored">That version, as far as <see cref="NeedOf"/> asks for it; null if there is none.</param>
    /// <param name="at">When it was read.</param>
    /// <returns>The plain write for the log and the sum of an increment, or why the write is impossible.</returns>
    public static (KeyWrite Write, long? Sum, Failure? Refusal) Make(
        TransactWrite write,
        ScanItem? stored,
        Timestamp at
    )
    {
        var plain = write.Write;
        if (plain.KeepsExpiry && stored is { } replaced)
            plain = plain.Expiring(replaced.ExpiresAt, at);
        if (write.Increment is not { } by)
            return (plain, null, null);
        if (Increment.Make(plain, by, stored, at) is var (put, sum))
            return (put, sum, stored?.LeaseDigest is null ? null : LeavesLease(write));
        var refusal = Failure.NotApplied(
            ErrorCode.NotAnInteger,
            "an increment needs a 64-bit integer as the present value and as the result"
        );
        return (plain, null, refusal with { Keys = [new ConflictKey(write.Keyspace, plain.Key)] });
    }

    /// <summary>An increment cannot name a lease, so its key would outlive the lease that it has.</summary>
    private static Failure LeavesLease(TransactWrite write) =>
        Failure.NotApplied(
            ErrorCode.InvalidRequest,
            $"an increment would take a key of {write.Keyspace} out of its lease; put the sum with the lease instead"
        );

    /// <summary>Returns <see cref="TransactResult.Existed"/>.</summary>
    /// <param name="exists">Whether the key of the delete with this index exists.</param>
    public static bool[] Existed(TransactRequest request, Func<int, bool> exists) =>
        request.ReportsExisted && request.Writes.Any(write => IsReportedDelete(request, write))
            ? [.. request.Writes.Select((write, index) => IsReportedDelete(request, write) && exists(index))]
            : [];

    /// <summary>Whether a write is a delete whose result says if the key existed.</summary>
    private static bool IsReportedDelete(TransactRequest request, TransactWrite write) =>
        request.ReportsExisted && write.Write.Kind == WriteKind.Delete;

    public static bool IsSystem(string keyspace) => keyspace.StartsWith("system.", StringComparison.Ordinal);
}

/// <summary>What must be read of the version that a write replaces.</summary>
/// <param name="Value">Its value, from which the write computes the new value and its answer.</param>
/// <param name="Expiry">Its expiry, which the write keeps.</param>
/// <param name="Existence">Whether it exists, which only the answer tells.</param>
internal readonly record struct StoredNeed(bool Value, bool Expiry, bool Existence)
{
    public bool IsAny => Value || Expiry || Existence;

    public bool IsForWrite => Value || Expiry;

    public bool IsForAnswer => Value || Existence;
}
