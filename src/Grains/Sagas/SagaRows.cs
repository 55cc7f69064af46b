using GrainDb.Engine.Catalog;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Grains.Sagas;

/// <summary>Writes to the keyspaces of sagas, which clients cannot.</summary>
internal sealed class SagaRows(CatalogCache catalog, RangeRouter router, TimeProvider time)
{
    private const string ContentType = "application/json";

    /// <summary>Commits writes to one range atomically.</summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="writes">The rows.</param>
    /// <param name="stamp">The idempotency key of the request; null for none.</param>
    /// <param name="mayRepeatStamp">
    /// Whether a write with a stamp is sent again when its answer is lost. The range then answers as if another request
    /// had written it. So a saga's driver does not repeat, and reads its log instead.
    /// </param>
    /// <param name="timeout">The time for all attempts.</param>
    /// <param name="failedOverAt">
    /// The last forced failover that the writer knows; null if the write depends on no earlier rows. After another one
    /// the write fails like a false condition, because the rows that it continues may be lost. If an earlier attempt
    /// got no answer, its outcome stays unknown: the successor may have it.
    /// </param>
    public async ValueTask<WriteResult> WriteAsync(
        string keyspace,
        KeyWrite[] writes,
        IdempotencyStamp? stamp,
        bool mayRepeatStamp,
        TimeSpan timeout,
        Timestamp? failedOverAt = null
    )
    {
        if (timeout <= TimeSpan.Zero)
            return WriteResult.Failed(Failure.NotApplied(ErrorCode.Unavailable, "the request's time is up"));
        var fence = new WriteFence(catalog);
        if (fence.Refusal is { } refused)
            return WriteResult.Failed(refused);
        var written = await router.WriteAsync(
            new WriteAttempts(
                stamp is null || mayRepeatStamp ? catalog.NewWriteId() : WriteId.None,
                HasKey: stamp is not null && mayRepeatStamp
            ),
            (snapshot, sent) =>
                snapshot.FindActive(keyspace) switch
                {
                    null => new(WriteResult.Failed(NotCreated(keyspace))),
                    var map when failedOverAt is { } known && known != map.Keyspace.FailedOverAt => new(
                        WriteResult.Failed(
                            sent.Unanswered
                                ?? Failure.NotApplied(ErrorCode.VersionMismatch, $"keyspace {keyspace} was failed over")
                        )
                    ),
                    var map => WriteAsync(map.Find(writes[0].Key.Span), writes, stamp, sent),
                },
            new TimeBudget(time, timeout),
            CancellationToken.None
        );
        return fence.Confirm(written);
    }

    /// <summary>Reports a system keyspace that does not exist yet as unavailable, not as missing.</summary>
    public static Failure ToUnavailable(Failure failure, string keyspace = SystemKeyspaces.Sagas) =>
        failure.Code == ErrorCode.KeyspaceNotFound ? NotCreated(keyspace) : failure;

    public static KeyWrite Put(byte[] key, ReadOnlyMemory<byte> value, ConditionKind condition) =>
        new(key, WriteKind.Put, value, ContentType, new WriteCondition(condition, default), TimeToLive: null);

    public static KeyWrite Delete(ReadOnlyMemory<byte> key, WriteCondition condition) =>
        new(key, WriteKind.Delete, default, "", condition, TimeToLive: null);

    private ValueTask<WriteResult> WriteAsync(
        RangeDescriptor range,
        KeyWrite[] writes,
        IdempotencyStamp? stamp,
        WriteAttempts sent
    ) =>
        router
            .Leader(range.Id)
            .WriteAsync(
                new RangeWrite(writes, range.Generation)
                {
                    Idempotency = stamp,
                    Id = sent.Id,
                    IsRepetition = sent.IsRepetition,
                }
            );

    public static Failure NotCreated(string keyspace) =>
        Failure.NotApplied(ErrorCode.Unavailable, $"keyspace {keyspace} is being created");
}
