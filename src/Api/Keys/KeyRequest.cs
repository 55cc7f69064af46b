using GrainDb.Api.Requests;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;
using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;

namespace GrainDb.Api.Keys;

/// <summary>The parameters that all operations on keys of strong keyspaces share.</summary>
/// <param name="Address">Keyspace, key, query and transaction.</param>
/// <param name="Timeout">Time limit of the operation.</param>
/// <param name="Session">Highest timestamp that the session has seen; zero for none.</param>
/// <param name="Consistency">Of a read: what it must see.</param>
/// <param name="Level">Of a write: how many replicas must store it.</param>
/// <param name="IdempotencyKey">Of a write outside transactions; null for none.</param>
/// <param name="NotAfter">Of a write outside transactions: the latest time to begin it; zero for none.</param>
internal readonly record struct KeyRequest(
    KeyAddress Address,
    TimeSpan Timeout,
    Timestamp Session,
    ReadConsistency Consistency,
    WriteLevel Level,
    Idempotency.SentKey? IdempotencyKey,
    Timestamp NotAfter
)
{
    public const string Key64Parameter = "key64";
    public const string ExplainParameter = "explain";
    public const string SessionHeader = "GrainDb-Session";
    public const string TimeoutHeader = RequestTimeout.Header;
    public const string ContextHeader = "GrainDb-Context";

    public static readonly TimeSpan DefaultTimeout = RequestTimeout.Default;
    public static readonly TimeSpan MinTimeout = RequestTimeout.Min;
    public static readonly TimeSpan MaxTimeout = RequestTimeout.Max;

    public string Keyspace => Address.Keyspace;

    public QueryParameters Query => Address.Query;

    public TransactionId Transaction => Address.Transaction;

    /// <summary>Parses target, query and headers, but not the body.</summary>
    public static KeyRequest Read(HttpContext context, bool write, params ReadOnlySpan<string> known) =>
        Of(context, KeyAddress.Read(context, write, known), write);

    /// <summary>Parses the headers of a request whose target is parsed already.</summary>
    public static KeyRequest Of(HttpContext context, KeyAddress address, bool write)
    {
        var headers = context.Request.Headers;
        RefuseUnsupportedHeaders(headers);
        var session = SessionToken.Parse(Headers.Single(headers, SessionHeader));
        return new(
            address,
            ReadTimeout(headers),
            session,
            write ? default : Keys.Consistency.OfRead(headers, address.Query, session),
            write ? Keys.Consistency.OfWrite(headers, address.Query) : default,
            ReadIdempotencyKey(context, write, address.Transaction, out var notAfter),
            notAfter
        );
    }

    public static TimeSpan ReadTimeout(IHeaderDictionary headers) => RequestTimeout.Read(headers);

    /// <inheritdoc cref="KeyAddress.RequireKey"/>
    public byte[] RequireKey() => Address.RequireKey();

    /// <summary>
    /// Whether the client wants an explanation instead of the normal answer. Only some routes support this.
    /// </summary>
    public bool Explain => Query.Flag(ExplainParameter);

    /// <summary>Returns the key of a write that runs as a transaction, which has no other place for its time.</summary>
    public Idempotency.SentKey? KeyOfTransaction() =>
        IdempotencyKey ?? (NotAfter.IsZero ? null : throw Idempotency.NotAfterHeader.NeedsKey);

    /// <summary>Refuses <c>explain=true</c> on routes that do not support it.</summary>
    public void RefuseExplain()
    {
        if (Explain)
            throw BadInput.Request("Only GET and PUT of one key support explain=true.");
    }

    /// <summary>Refuses headers that the API would have to ignore.</summary>
    public static void RefuseUnsupportedHeaders(IHeaderDictionary headers)
    {
        RefuseEncoding(headers);
        if (headers.ContainsKey(ContextHeader))
            throw BadInput.Unsupported($"{ContextHeader} is only for single keys of eventual keyspaces.");
    }

    public static void RefuseEncoding(IHeaderDictionary headers)
    {
        if (headers.ContainsKey(HeaderNames.ContentEncoding))
            throw BadInput.Request(
                $"{HeaderNames.ContentEncoding} is not supported, "
                    + "because the database does not store it with the value. Send the value without encoding."
            );
    }

    private static Idempotency.SentKey? ReadIdempotencyKey(
        HttpContext context,
        bool write,
        TransactionId transaction,
        out Timestamp notAfter
    )
    {
        if (write && transaction.IsNone)
            return Idempotency.IdempotencyKey.Read(context, out notAfter);
        notAfter = Timestamp.Zero;
        Idempotency.IdempotencyKey.Refuse(
            context.Request.Headers,
            write ? "the writes take effect with the transaction's commit, which supports it." : "reads change nothing."
        );
        return null;
    }
}
