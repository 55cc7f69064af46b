using GrainDb.Engine.Records;

namespace GrainDb.Engine.State;

/// <summary>
/// An idempotency record as a checkpoint has it:
/// <code>
/// u8 bucket | u8 flags: 1 existed, 2 the answer is large, 4 it was dropped
/// u128 hash of the key | u128 hash of the request | u64 commit timestamp | u64 end of the guarantee | u32 scope
/// varint length, routing key | varint length, answer
/// </code>
/// </summary>
/// <param name="Bucket">The number of its <see cref="ExpiryBucket"/>.</param>
/// <param name="Result">The record.</param>
/// <param name="LargeAnswer">Its large answer; null if it has none, or that was dropped.</param>
internal readonly record struct KeptResult(byte Bucket, StoredResult Result, byte[]? LargeAnswer)
{
    private const byte Existed = 1;
    private const byte Large = 2;
    private const byte Dropped = 4;

    public void Write(PayloadWriter output)
    {
        var answer =
            !Result.HasLargeAnswer ? 0
            : LargeAnswer is null ? Large | Dropped
            : Large;
        output.Byte(Bucket);
        output.Byte((byte)((Result.Existed ? Existed : 0) | answer));
        output.UInt128(Result.Key);
        output.UInt128(Result.RequestHash);
        output.Timestamp(Result.Version);
        output.Timestamp(Result.Until);
        output.UInt32(Result.Scope);
        output.Sized(Result.RoutingKey.Span);
        output.Sized(LargeAnswer is null ? Result.Answer.Span : LargeAnswer.AsSpan());
    }

    /// <exception cref="InvalidDataException">The entry is malformed.</exception>
    public static KeptResult Read(PayloadReader input)
    {
        var (bucket, flags) = (input.Byte(), input.Flags(Existed | Large | Dropped));
        var (key, request) = (input.UInt128(), input.UInt128());
        var (version, until, scope) = (input.Timestamp(), input.Timestamp(), input.UInt32());
        var (routingKey, answer) = (input.Sized(), input.Sized());
        if (bucket >= ExpiryBucket.Buckets || routingKey.Length > ushort.MaxValue)
            throw input.Bad($"an idempotency record has bucket {bucket} and a key of {routingKey.Length} bytes");
        var isLarge = (flags & Large) != 0;
        var result = new StoredResult(routingKey.Span, isLarge ? [] : answer.Span)
        {
            Key = key,
            RequestHash = request,
            Version = version,
            Until = until,
            Scope = scope,
            Existed = (flags & Existed) != 0,
            HasLargeAnswer = isLarge,
        };
        return new(bucket, result, isLarge && (flags & Dropped) == 0 ? answer.ToArray() : null);
    }
}

/// <summary>The content of an <see cref="IdempotencyMemory"/> at one moment. Thread-safe.</summary>
/// <param name="RoomBytes">The room that the last record named; zero if there was none.</param>
/// <param name="Results">The records, bucket by bucket and oldest first.</param>
internal sealed record IdempotencyCapture(long RoomBytes, IEnumerable<KeptResult> Results)
{
    public static IdempotencyCapture Empty { get; } = new(0, []);

    public IdempotencyCapture Where(Func<StoredResult, bool> stays) =>
        this with
        {
            Results = Results.Where(kept => stays(kept.Result)),
        };
}
