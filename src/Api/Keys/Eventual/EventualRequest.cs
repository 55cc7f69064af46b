using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Keys.Eventual;

/// <summary>The parameters that all operations on a key of an eventual keyspace share.</summary>
/// <param name="Timeout">Time limit of the operation.</param>
/// <param name="Level">How many replicas to wait for.</param>
/// <param name="Context">The context of a write; empty for none.</param>
/// <param name="IdempotencyKey">The idempotency key of a write; null for none.</param>
/// <param name="NotAfter">The latest time to begin a write; zero for none.</param>
internal readonly record struct EventualRequest(
    KeyspaceDescriptor Keyspace,
    byte[] Key,
    QueryParameters Query,
    TimeSpan Timeout,
    EventualLevel Level,
    ReadOnlyMemory<byte> Context,
    Idempotency.SentKey? IdempotencyKey,
    Timestamp NotAfter
)
{
    /// <summary>Parses the headers of a request whose target is parsed already.</summary>
    /// <exception cref="GrainDbException">The request is invalid, or eventual keyspaces do not support it.</exception>
    public static EventualRequest Of(
        HttpContext context,
        KeyAddress address,
        KeyspaceDescriptor keyspace,
        IEventualStates states,
        bool write
    )
    {
        var key = address.RequireKey();
        var headers = context.Request.Headers;
        KeyRequest.RefuseEncoding(headers);
        if (address.Query.Has(KeysApi.AsOfParameter))
            throw BadInput.Unsupported(
                $"Eventual keyspaces do not support asOf: '{keyspace.Name}' keeps no old versions."
            );
        if (write && EntityTags.AreSent(headers))
            throw BadInput.Unsupported(
                "Writes to eventual keyspaces do not support If-Match and If-None-Match, "
                    + $"because each replica of '{keyspace.Name}' accepts writes "
                    + $"without asking the others. Use {KeyRequest.ContextHeader} instead."
            );
        if (!write)
        {
            if (headers.ContainsKey(KeyRequest.ContextHeader))
                throw BadInput.Request($"{KeyRequest.ContextHeader} is only for writes; a read returns one.");
            Idempotency.IdempotencyKey.Refuse(headers, "reads change nothing.");
        }

        // The token has no effect on eventual keyspaces. Accept it anyway, because clients may send it with every
        // request.
        SessionToken.Parse(Headers.Single(headers, KeyRequest.SessionHeader));
        var notAfter = Timestamp.Zero;
        return new(
            keyspace,
            key,
            address.Query,
            KeyRequest.ReadTimeout(headers),
            EventualLevels.Of(headers, address.Query, keyspace, write),
            write
                ? ContextText.Parse(
                    Headers.Single(headers, KeyRequest.ContextHeader),
                    KeyRequest.ContextHeader,
                    key,
                    states
                )
                : default,
            write ? Idempotency.IdempotencyKey.Read(context, out notAfter) : null,
            notAfter
        );
    }

    public bool Explain => Query.Flag(KeyRequest.ExplainParameter);

    /// <summary>Refuses keyspaces with a data type, which have their own routes.</summary>
    public void RequireValues()
    {
        if (IsCrdt(Keyspace))
            throw BadInput.Unsupported(
                $"Keys of '{Keyspace.Name}' have the data type {KeyspaceFinder.NameOf(Keyspace.Conflict)}, not values; "
                    + $"use /v1/crdt/{Keyspace.Name}/{{key}}."
            );
    }

    public static bool IsCrdt(KeyspaceDescriptor keyspace) =>
        keyspace.Conflict is not (ConflictPolicy.Siblings or ConflictPolicy.LastWriterWins);
}
