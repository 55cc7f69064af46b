using GrainDb.Api.Access;
using GrainDb.Api.Idempotency;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Keys;

/// <summary>The parameters that all requests to a transaction share, except those on its keys.</summary>
/// <param name="Transaction">The transaction in the path; none in a request for a new one.</param>
/// <param name="Timeout">Time limit of the operation.</param>
/// <param name="Session">Highest timestamp that the session has seen; zero for none.</param>
internal readonly record struct TransactionRequest(
    TransactionId Transaction,
    TimeSpan Timeout,
    Timestamp Session,
    QueryParameters Query
)
{
    public const string IdParameter = "id";

    /// <summary>Parses route, query and headers.</summary>
    public static TransactionRequest Read(
        HttpContext context,
        string? refuseIdempotency,
        params ReadOnlySpan<string> known
    )
    {
        var id = context.Request.RouteValues.TryGetValue(IdParameter, out var value)
            ? ParseId((string?)value)
            : TransactionId.None;
        // Any key can ask for the outcome, also the successor of one that was revoked during a commit.
        if (!HttpMethods.IsGet(context.Request.Method))
            Caller.Of(context)?.RequireOwn(id);
        var query = QueryParameters.Read(context, known);
        var headers = context.Request.Headers;
        KeyRequest.RefuseUnsupportedHeaders(headers);
        RefuseConsistency(headers);
        if (refuseIdempotency is not null)
            IdempotencyKey.Refuse(headers, refuseIdempotency);
        return new(
            id,
            KeyRequest.ReadTimeout(headers),
            SessionToken.Parse(Headers.Single(headers, KeyRequest.SessionHeader)),
            query
        );
    }

    /// <summary>Parses the id in a path. An invalid id fails without a look-up.</summary>
    public static TransactionId ParseId(string? text) =>
        TransactionId.TryParse(text, out var id) && !id.IsNone
            ? id
            : throw BadInput.Of(
                ErrorCode.TransactionNotFound,
                $"There is no transaction '{QueryParameters.Shorten(text ?? "")}'; "
                    + "an id has 32 hex digits, as in the response of POST /v1/txn."
            );

    public static void RefuseConsistency(IHeaderDictionary headers)
    {
        if (headers.ContainsKey(Consistency.Header))
            throw BadInput.Request(
                $"{Consistency.Header} is not supported on transactions: "
                    + "they read one snapshot, and a quorum of every range commits them."
            );
    }

    public static Failure NotFound(TransactionId id) =>
        Failure.NotApplied(
            ErrorCode.TransactionNotFound,
            $"There is no transaction {id}: it never existed, or its outcome is no longer stored."
        );
}
