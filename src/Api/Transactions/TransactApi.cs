using GrainDb.Api.Access;
using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Transactions;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Transactions;

internal sealed class TransactApi(ITransactionStore transactions, ApiOptions options, TimeProvider time)
{
    private readonly TransactBinder _binder = new(options.MaxValueBytes, time);

    public async ValueTask<Failure?> PostAsync(HttpContext context)
    {
        var request = TransactionRequest.Read(context, refuseIdempotency: null, ExactValues.Parameter);
        EntityTags.Refuse(context.Request.Headers);
        var exact = ExactValues.AreAsked(context, request.Query);
        var key = IdempotencyKey.Read(context);
        TransactBody? body = null;
        TransactRequest asked;
        if (WriteFrames.IsMediaType(context.Request.ContentType))
        {
            var frame = await BodyReader.ReadAsync(context, options.MaxRequestBytes, ErrorCode.RequestTooLarge);
            asked = new() { Writes = WriteFrames.Parse(frame, options.MaxValueBytes), Idempotency = Stamp(key, frame) };
        }
        else
        {
            var bytes = await JsonBody.ReadBytesAsync(context, options.MaxRequestBytes);
            body = JsonBody.Parse(bytes, TransactionJson.Default.TransactBody);
            asked = _binder.Bind(body, Stamp(key, bytes));
        }

        asked = asked with { RepeatsExactly = true };
        if (Caller.Of(context) is { } caller)
        {
            caller.Require(asked);
            asked = caller.Sign(asked);
        }

        var result = await transactions.TransactAsync(asked, request.Timeout, context.RequestAborted);
        if (result.Failure is not null)
            return result.Failure;
        if (!IsComplete(asked, result))
            return Incomplete(result);
        if (asked.Writes.Count > 0 && result.Committed)
            KeyHeaders.SetCommitted(
                context.Response.Headers,
                result.CommitTimestamp,
                result.Repeated is not null,
                request.Session
            );
        else if (!result.CommitTimestamp.IsZero)
            KeyHeaders.SetSnapshot(context.Response.Headers, result.CommitTimestamp, servedBy: null, request.Session);
        await TransactAnswers.WriteAsync(context, body, asked, result, exact);
        return null;
    }

    public static IdempotencyStamp? Stamp(SentKey? key, ReadOnlySpan<byte> body) =>
        RequestHash.Stamp(key, "POST /v1/transact", "", body);

    /// <summary>
    /// Whether the result has all reads and increments. If an answer inside the cluster is lost, the store repeats the
    /// request. A range that had already committed the transaction then knows its commit, but not its reads.
    /// </summary>
    public static bool IsComplete(TransactRequest asked, TransactResult result) =>
        result.Reads.Count == asked.Reads.Count
        && (
            !result.Committed
            || asked.Writes is PackedWrites
            || asked.Writes.All(write => write.IsPlain)
            || result.Increments.Count == asked.Writes.Count
        );

    public static Failure Incomplete(TransactResult result) =>
        Failure.Unknown(
            ErrorCode.OutcomeUnknown,
            "The transaction may have committed, but its results were lost, because only requests with "
                + $"{IdempotencyKey.Header} store them. GET /v1/txn/{result.Transaction} returns the outcome."
        ) with
        {
            Transaction = result.Transaction,
        };
}
