using System.Text;
using GrainDb.Api.Access;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Transactions;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace GrainDb.Api.Keys;

/// <summary>The part of a request on keys that can be parsed without knowing the family of the keyspace.</summary>
/// <param name="Keyspace">A valid keyspace name. For a write it is not a system keyspace.</param>
/// <param name="Key">1 to 4096 bytes; null when the request names no key (a scan).</param>
/// <param name="Transaction">The transaction in the path; none outside transactions.</param>
internal readonly record struct KeyAddress(
    string Keyspace,
    byte[]? Key,
    QueryParameters Query,
    TransactionId Transaction
)
{
    public static KeyAddress Read(HttpContext context, bool write, params ReadOnlySpan<string> known)
    {
        var raw = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        if (!KeyTarget.TryParse(raw, out var target))
            throw BadInput.Of(
                ErrorCode.RouteNotFound,
                "The path before the key must not have escapes, dot segments or double slashes."
            );

        var transaction =
            target.Root == KeyRoot.Transaction
                ? TransactionRequest.ParseId(target.Transaction.ToString())
                : TransactionId.None;
        var keyspace = ReadKeyspace(target.Keyspace);
        if (write)
            RefuseSystem(keyspace);
        var query = QueryParameters.Read(RawTarget.Parse(raw).Query, known);
        var key = ReadKey(target, query);
        if (Caller.Of(context) is { } caller)
        {
            caller.RequireOwn(transaction);
            if (key is null)
                caller.RequireKeyspace(keyspace); // a scan checks its interval itself
            else
                caller.Require(keyspace, key, write);
        }

        return new(keyspace, key, query, transaction);
    }

    /// <summary>Returns the key; fails if the request has none.</summary>
    public byte[] RequireKey() =>
        Key
        ?? throw BadInput.Key(
            "The request has no key. Put it after the keyspace in the path, or send it as base64url in key64."
        );

    public static string CheckKeyspace(string name) =>
        KeyspaceName.IsValid(name)
            ? name
            : throw BadInput.Of(
                ErrorCode.KeyspaceNotFound,
                $"There is no keyspace '{QueryParameters.Shorten(name)}'; a name must be {KeyspaceName.Rule}."
            );

    public static void RefuseSystem(string keyspace)
    {
        if (keyspace.StartsWith(KeyspaceName.SystemPrefix, StringComparison.Ordinal))
            throw BadInput.Of(
                ErrorCode.Forbidden,
                $"The keyspace '{keyspace}' is read-only: it belongs to the system."
            );
    }

    private static string ReadKeyspace(ReadOnlySpan<char> encoded)
    {
        if (!encoded.Contains('%'))
            return CheckKeyspace(encoded.ToString());
        return KeyDecoder.TryDecodeText(encoded, "The keyspace", plusIsSpace: false, out var bytes, out var failure)
            ? CheckKeyspace(Encoding.UTF8.GetString(bytes))
            : throw new GrainDbException(failure);
    }

    private static byte[]? ReadKey(KeyTarget target, QueryParameters query)
    {
        byte[]? key;
        if (query.Text(KeyRequest.Key64Parameter) is { } key64)
        {
            if (target.HasKey)
                throw BadInput.Key("The key is both in the path and in key64; give it only once.");
            if (!KeyDecoder.TryDecodeBase64(key64, KeyRequest.Key64Parameter, out key, out var failure))
                throw new GrainDbException(failure);
        }
        else if (!target.HasKey)
        {
            return null;
        }
        else if (!KeyDecoder.TryDecodePercent(target.Key, "The key", plusIsSpace: false, out key, out var failure))
        {
            throw new GrainDbException(failure);
        }

        return KeyDecoder.CheckLength(key) is { } wrong ? throw new GrainDbException(wrong) : key;
    }
}
