using GrainDb.Api.Access;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Transactions;

/// <summary>
/// Reads and writes keys in an interactive transaction. Requests and answers are the same as outside transactions,
/// except that reads use the transaction's snapshot, and writes have no version before its commit.
/// </summary>
internal sealed class TransactionKeysApi(ITransactionStore transactions, ApiOptions options)
{
    public async ValueTask<Failure?> GetAsync(HttpContext context)
    {
        var request = Read(context, write: false, KeyRequest.Key64Parameter);
        var key = request.RequireKey();
        var precondition = EntityTags.ReadPrecondition(context.Request.Headers);
        var result = await transactions.ReadAsync(
            request.Transaction,
            request.Keyspace,
            key,
            request.Timeout,
            context.RequestAborted
        );
        if (result.Failure is not null)
            return result.Failure;
        KeyHeaders.SetSnapshot(context.Response.Headers, result.ReadTimestamp, result.ServedBy, request.Session);
        return await KeyAnswers.WriteAsync(context, result, precondition, result.ReadTimestamp);
    }

    public async ValueTask<Failure?> ScanAsync(HttpContext context)
    {
        var request = Read(context, write: false, ScanQueries.Parameters);
        var query = ScanQueries.Read(request.Query, asOf: Timestamp.Zero);
        var exact = ExactValues.AreAsked(context, request.Query);
        var caller = Caller.Of(context);
        caller?.Require(request.Keyspace, query);
        // The hash has the transaction's id, because a cursor is only valid in its transaction: others do not see its
        // writes.
        var hash = ScanCursor.Hash($"{request.Transaction}/{request.Keyspace}", query);
        if (request.Query.Cursor() is { } text)
            query = query with { ResumeKey = ScanCursor.Parse(SealedCursor.Open(caller, text), hash).ResumeKey };

        var result = await transactions.ScanAsync(
            request.Transaction,
            request.Keyspace,
            query,
            request.Timeout,
            context.RequestAborted
        );
        if (result.Failure is not null)
            return GoneCursor.Of(result.Failure, request.Keyspace, continues: query.ResumeKey is not null);
        var next = result.ResumeKey is { } resume
            ? SealedCursor.Seal(caller, new ScanCursor(hash, result.ReadTimestamp, resume).Format())
            : null;
        KeyHeaders.SetSnapshot(context.Response.Headers, result.ReadTimestamp, result.ServedBy, request.Session);
        await ScanAnswers.WriteAsync(context, result, next, query.KeysOnly, exact);
        return null;
    }

    public async ValueTask<Failure?> PutAsync(HttpContext context)
    {
        var request = Read(
            context,
            write: true,
            KeyRequest.Key64Parameter,
            KeyWrites.TimeToLiveParameter,
            UniqueNames.Parameter
        );
        var write = await KeyWrites.ReadPutAsync(context, request, options.MaxValueBytes);
        if (
            await transactions.WriteAsync(
                request.Transaction,
                request.Keyspace,
                write,
                request.Timeout,
                context.RequestAborted
            ) is
            { } failure
        )
            return failure;
        context.Response.StatusCode = StatusCodes.Status204NoContent;
        return null;
    }

    public async ValueTask<Failure?> DeleteAsync(HttpContext context)
    {
        var request = Read(context, write: true, KeyRequest.Key64Parameter);
        var result = await transactions.DeleteAsync(
            request.Transaction,
            request.Keyspace,
            KeyWrites.ReadDelete(context, request),
            request.Timeout,
            context.RequestAborted
        );
        if (result.Failure is not null)
            return result.Failure;
        context.Response.StatusCode = StatusCodes.Status204NoContent;
        KeyHeaders.SetExisted(context.Response.Headers, result.Existed);
        return null;
    }

    private static KeyRequest Read(HttpContext context, bool write, params ReadOnlySpan<string> known)
    {
        TransactionRequest.RefuseConsistency(context.Request.Headers);
        return KeyRequest.Read(context, write, known);
    }
}
