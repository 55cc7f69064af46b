using GrainDb.Engine.Ranges;
using GrainDb.Engine.Time;
using GrainDb.Grains.Meta;
using GrainDb.Grains.Ranges;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Grains.Sagas;

/// <summary>Writes to <c>system.sagas</c>, which clients cannot.</summary>
internal sealed class SagaRows(MetaCache meta, RangeCalls calls, TimeProvider time)
{
    private const string ContentType = "application/json";

    /// <summary>Commits writes to one range atomically.</summary>
    /// <param name="writes">The rows.</param>
    /// <param name="stamp">The idempotency key of the request; null for none.</param>
    /// <param name="mayRepeatStamp">
    /// Whether a write with a stamp is sent again when its answer is lost. The range then answers as if another request had written it. So a saga's driver
    /// does not repeat, and reads its log instead.
    /// </param>
    /// <param name="timeout">The time for all attempts.</param>
    public ValueTask<WriteResult> WriteAsync(KeyWrite[] writes, IdempotencyStamp? stamp, bool mayRepeatStamp, TimeSpan timeout) => timeout <= TimeSpan.Zero
        ? new(WriteResult.Failed(Failure.NotApplied(ErrorCode.Unavailable, "the request's time is up")))
        : calls.WriteAsync(
            new WriteAttempts(stamp is null || mayRepeatStamp ? meta.NewWriteId() : WriteId.None, HasKey: stamp is not null && mayRepeatStamp),
            (snapshot, sent) => Route(snapshot, writes[0].Key) is { } range
                ? calls.Leader(range.Id).WriteAsync(new RangeWrite(writes, range.Generation) { Idempotency = stamp, Id = sent.Id, IsRepetition = sent.IsRepetition })
                : new(WriteResult.Failed(NotCreated)),
            new TimeBudget(time, timeout),
            CancellationToken.None);

    /// <summary>Reports a system keyspace that does not exist yet as unavailable, not as missing.</summary>
    public static Failure ToUnavailable(Failure failure) => failure.Code == ErrorCode.KeyspaceNotFound ? NotCreated : failure;

    public static KeyWrite Put(byte[] key, ReadOnlyMemory<byte> value, ConditionKind condition) =>
        new(key, WriteKind.Put, value, ContentType, new WriteCondition(condition, default), TimeToLive: null);

    private static RangeDescriptor? Route(MetaSnapshot snapshot, ReadOnlyMemory<byte> key) => snapshot.FindActive(SystemKeyspaces.Sagas)?.Find(key.Span);

    private static Failure NotCreated => Failure.NotApplied(ErrorCode.Unavailable, $"keyspace {SystemKeyspaces.Sagas} is being created");
}
