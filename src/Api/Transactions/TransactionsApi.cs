using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using GrainDb.Api.Access;
using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Sagas;
using GrainDb.Interfaces.Transactions;
using GrainDb.Interfaces.Values;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Transactions;

/// <summary>
/// Begins, shows, keeps alive, commits and rolls back interactive transactions. <see cref="TransactionKeysApi"/> reads
/// and writes their keys.
/// </summary>
internal sealed class TransactionsApi(ITransactionStore transactions, ApiOptions options, TimeProvider time)
{
    private static readonly TimeSpan MinDuration = TimeSpan.FromSeconds(1);

    private readonly TransactBinder _binder = new(options.MaxValueBytes, time);

    public async ValueTask<Failure?> BeginAsync(HttpContext context)
    {
        var request = TransactionRequest.Read(
            context,
            refuseIdempotency: "you can simply begin another transaction, since one without a commit has no effect."
        );
        var body = await JsonBody.ReadOptionalAsync(
            context,
            TransactionJson.Default.TransactionBody,
            options.MaxRequestBytes
        ) ?? new TransactionBody();

        // These begins ask other nodes, so they must not stay in the thread that serves their socket.
        if (body is { ReadOnly: true } or { Claim: [_, ..] })
            await SocketThreadMiddleware.LeaveAsync();
        var (claim, owner) = (new RequestedClaim(body, Caller.Of(context)), Caller.Of(context)?.Key.Id);
        var read = new RequestedRead(body.Read, Caller.Of(context));
        var begun = await transactions.BeginAsync(
            claim.AddTo(Bind(body)) with
            {
                Owner = owner,
                Seen = request.Session,
            },
            request.Timeout,
            context.RequestAborted
        );
        if (begun.Failure is not null)
            return begun.Failure;
        context.Response.StatusCode = StatusCodes.Status201Created;
        context.Response.Headers.Location = $"/v1/txn/{begun.Id}";
        var open = await claim.AnswerAsync(transactions, begun, request.Timeout / 4); // the claim had at most half
        open = await read.AddToAsync(open, transactions, begun.Id, request.Timeout / 4);

        // A caller that has left never learns the id, so it cannot release its claim.
        if (context.RequestAborted.IsCancellationRequested)
            await transactions.RollbackAsync(begun.Id, owner, request.Timeout, CancellationToken.None);
        await AnswerAsync(context, open, TransactionJson.Default.OpenTransaction);
        return null;
    }

    public async ValueTask<Failure?> FindAsync(HttpContext context)
    {
        var request = TransactionRequest.Read(context, refuseIdempotency: "reads change nothing.");
        var caller = Caller.Of(context);
        var view = await transactions.FindAsync(
            request.Transaction,
            caller?.Key.Id,
            request.Timeout,
            context.RequestAborted
        );
        if (view is null)
            return TransactionRequest.NotFound(request.Transaction);
        if (caller?.Owns(view.Id) == false)
            view = view with { Reason = null }; // it can name the owner's keyspaces
        context.Response.Headers.CacheControl = "no-store";
        await context.Response.WriteAsJsonAsync(TransactionState.Of(view), context.RequestAborted);
        return null;
    }

    public async ValueTask<Failure?> CommitAsync(HttpContext context)
    {
        var request = TransactionRequest.Read(context, refuseIdempotency: null);
        var key = IdempotencyKey.Read(context, notAfter: out _);
        var body = await JsonBody.ReadOptionalAsync(
            context,
            TransactionJson.Default.CommitBody,
            options.MaxRequestBytes
        );
        var unchangedSince = BindUnchangedSince(body?.UnchangedSince);
        var (writes, sagas) = await BindChangesAsync(context, request, body);

        // The transaction's id tells whether an earlier attempt has committed, whatever has become of its key. And a
        // late attempt needs no refusal, which the coordinator would keep as the outcome of the whole transaction.
        if (key is { } sent)
            key = sent with { FollowsUnanswered = false, NotAfter = default };
        var stamp = RequestHash.Stamp(key, "POST /v1/txn/commit", request.Transaction.ToString());
        var result = await transactions.WriteAndCommitAsync(
            request.Transaction,
            Caller.Of(context)?.Key.Id,
            writes,
            sagas,
            unchangedSince,
            stamp,
            request.Timeout,
            context.RequestAborted
        );
        if (result.Failure is not null)
            return result.Failure;
        KeyHeaders.SetCommitted(context.Response.Headers, result.CommitTimestamp, result.IsRepeated, request.Session);
        await AnswerAsync(
            context,
            new(result.CommitTimestamp.ToString()),
            TransactionJson.Default.CommittedTransaction
        );
        return null;
    }

    public async ValueTask<Failure?> RollbackAsync(HttpContext context)
    {
        var request = TransactionRequest.Read(context, refuseIdempotency: "you can retry a rollback without it.");
        await RequireNoBodyAsync(context);
        var failure = await transactions.RollbackAsync(
            request.Transaction,
            Caller.Of(context)?.Key.Id,
            request.Timeout,
            context.RequestAborted
        );
        if (failure is not null)
            return failure;
        context.Response.StatusCode = StatusCodes.Status204NoContent;
        return null;
    }

    public async ValueTask<Failure?> KeepAliveAsync(HttpContext context)
    {
        var request = TransactionRequest.Read(context, refuseIdempotency: "you can retry this request without it.");
        await RequireNoBodyAsync(context);
        var alive = await transactions.KeepAliveAsync(request.Transaction, request.Timeout, context.RequestAborted);
        if (alive.Failure is not null)
            return alive.Failure;
        await context.Response.WriteAsJsonAsync(OpenTransaction.Of(alive), context.RequestAborted);
        return null;
    }

    /// <summary>Binds the changes of a commit. If one is refused, the transaction must not commit without it.</summary>
    private async ValueTask<(IReadOnlyList<TransactWrite> Writes, SagaChange[] Sagas)> BindChangesAsync(
        HttpContext context,
        TransactionRequest request,
        CommitBody? body
    )
    {
        var caller = Caller.Of(context);
        try
        {
            var sagas = CommitSagas.Bind(body?.Sagas, caller);
            if (body?.Writes is not [_, ..])
                return ([], sagas);
            var asked = _binder.Bind(new() { Writes = body.Writes }, idempotency: null);
            caller?.Require(asked);
            return ((caller?.Sign(asked) ?? asked).Writes, sagas);
        }
        catch (GrainDbException refused)
        {
            var end = await transactions.RollbackAsync(
                request.Transaction,
                caller?.Key.Id,
                request.Timeout,
                context.RequestAborted
            );
            if (end is null || refused.Failure.Code == ErrorCode.Forbidden)
                throw;

            // An earlier request has committed it, perhaps at a node with other limits. This one gets its answer.
#pragma warning disable MA0054 // The outcome goes before the refusal.
            return end.Outcome == Outcome.Applied ? ([], []) : throw new GrainDbException(end);
#pragma warning restore MA0054
        }
    }

    /// <summary>With its length, so that it leaves in one piece.</summary>
    private static async ValueTask AnswerAsync<T>(HttpContext context, T answer, JsonTypeInfo<T> type)
    {
        var bytes = JsonSerializer.SerializeToUtf8Bytes(answer, type);
        context.Response.ContentType = "application/json; charset=utf-8";
        context.Response.ContentLength = bytes.Length;
        await context.Response.BodyWriter.WriteAsync(bytes, context.RequestAborted);
    }

    /// <summary>Refuses bodies with members, because the route would ignore them.</summary>
    private async ValueTask RequireNoBodyAsync(HttpContext context) =>
        await JsonBody.ReadOptionalAsync(context, TransactionJson.Default.EmptyBody, options.MaxRequestBytes);

    private TransactionOptions Bind(TransactionBody body)
    {
        var isolation = Isolation.Parse(body.Isolation);
        var asOf = AsOf.Parse(body.AsOf, time);
        if (!asOf.IsZero && !body.ReadOnly)
            throw BadInput.Request("asOf needs \"readOnly\":true, because the past cannot be changed.");
        return new TransactionOptions(isolation, body.ReadOnly, asOf, BindDuration(body.Timeout));
    }

    private static Timestamp BindUnchangedSince(string? text)
    {
        if (text is null)
            return Timestamp.Zero;
        return Timestamp.TryParse(text, out var timestamp) && !timestamp.IsZero
            ? timestamp
            : throw BadInput.Request(
                $"unchangedSince is '{QueryParameters.Shorten(text)}'; "
                    + "it must be a timestamp of 16 hex digits above 0, such as the GrainDb-Read-Timestamp of a get."
            );
    }

    private static TimeSpan BindDuration(string? text) =>
        text is null
            ? TransactionLimits.DefaultDuration
            : DurationText.Read("timeout", text, MinDuration, TransactionLimits.MaxDuration);
}
