using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Access;

/// <summary>
/// The API key of a request, and the checks of its scopes. A handler checks before it looks anything up, so that a
/// refusal does not tell what exists.
/// </summary>
internal sealed class Caller(ApiKey key, IApiKeyStore keys, TimeProvider time, CancellationToken ended)
{
    /// <summary>A key's leases add up over time, and each is renewed again and again.</summary>
    private const long LeaseRateFactor = 10;

    private readonly RequestRate? _leaseRate = key.RequestsPerSecond is { } rate
        ? new(rate * LeaseRateFactor, time)
        : null;

    private readonly ulong _id = ulong.Parse(key.Id, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);

    public ApiKey Key => key;

    /// <summary>Cancelled when the key is revoked or expires.</summary>
    public CancellationToken Ended => ended;

    /// <summary>Null without a limit.</summary>
    public RequestRate? Rate { get; } = key.RequestsPerSecond is { } limit ? new(limit, time) : null;

    /// <summary>The same for keys with the same scopes; null for a key without scopes.</summary>
    public byte[]? ScopeDigest { get; } =
        key.Scopes is null
            ? null
            : SHA256.HashData(
                Encoding.ASCII.GetBytes(
                    string.Join(
                        ',',
                        key.Scopes.Select(scope => $"{scope.Keyspace}:{Convert.ToHexString(scope.Prefix)}")
                            .Order(StringComparer.Ordinal)
                    )
                )
            );

    /// <summary>Null if this node requires no keys.</summary>
    public static Caller? Of(HttpContext context) => context.Features.Get<Caller>();

    /// <summary>Names the caller as the writer of a version.</summary>
    public KeyWrite Sign(KeyWrite write) => write with { Writer = _id };

    public TransactRequest Sign(TransactRequest request) =>
        request with
        {
            Writes = request.Writes is PackedWrites packed
                ? packed with
                {
                    Writer = _id,
                }
                : request.Writes.Select(each => each with { Write = Sign(each.Write) }).ToArray(),
            Owner = key.Id,
        };

    /// <summary>Whether the caller may learn that a keyspace exists.</summary>
    public bool Sees(string keyspace) => key.Scopes is null || HasScopeIn(key.Scopes, keyspace);

    /// <summary>Whether the caller can use every key that begins with <paramref name="prefix"/>.</summary>
    public bool Covers(string keyspace, ReadOnlySpan<byte> prefix)
    {
        if (key.Scopes is not { } scopes)
            return true;
        for (var i = 0; i < scopes.Count; i++)
        {
            if (scopes[i].Keyspace == keyspace && prefix.StartsWith(scopes[i].Prefix))
                return true;
        }

        return false;
    }

    /// <summary>Requires that the caller can use some keys of a keyspace.</summary>
    public void RequireKeyspace(string keyspace)
    {
        if (keyspace.StartsWith("system.", StringComparison.Ordinal))
            throw BadInput.Of(ErrorCode.Forbidden, "System keyspaces are closed to all API keys.");
        if (!Sees(keyspace))
            throw OutOfScope();
    }

    /// <summary>Requires that the caller can use a key, and so all keys that begin with it.</summary>
    public void Require(string keyspace, ReadOnlySpan<byte> prefix, bool write)
    {
        if (write && key.Role < Role.Writer)
            throw BadInput.Of(ErrorCode.Forbidden, "A write needs an API key with the role writer.");
        RequireKeyspace(keyspace);
        if (!Covers(keyspace, prefix))
            throw OutOfScope();
    }

    /// <summary>Requires that one scope contains the whole interval of a scan.</summary>
    public void Require(string keyspace, ScanQuery scan)
    {
        RequireKeyspace(keyspace);
        if (key.Scopes?.Any(scope => scope.Keyspace == keyspace && Contains(scope.Prefix, scan)) == false)
            throw OutOfScope();
    }

    public void Require(TransactRequest request)
    {
        for (var i = 0; i < request.Checks.Count; i++)
            RequireStep("checks", i, request.Checks[i].Keyspace, request.Checks[i].Key.Span, write: false);

        // A key or a prefix: the route has no other intervals.
        for (var i = 0; i < request.Reads.Count; i++)
            RequireStep("reads", i, request.Reads[i].Keyspace, request.Reads[i].Start.Span, write: false);
        if (request.Writes is PackedWrites packed)
        {
            Require(packed);
            return;
        }

        for (var i = 0; i < request.Writes.Count; i++)
            RequireStep("writes", i, request.Writes[i].Keyspace, request.Writes[i].Write.Key.Span, write: true);
    }

    /// <summary>
    /// Removes the keys outside the scopes from a conflict. A scan of a hash-partitioned keyspace conflicts with every
    /// key that it passed, whatever its prefix.
    /// </summary>
    public Failure HideSplitLeftovers(Failure failure) =>
        failure.Keys.Count == 0
            ? failure
            : failure with
            {
                Keys = [.. failure.Keys.Where(named => Covers(named.Keyspace, named.Key.Span))],
            };

    /// <summary>Counts a request. Returns the refusal if the key has had too many.</summary>
    public Failure? TakeFromRate() =>
        Rate?.TryTake() == false
            ? Failure.NotApplied(
                ErrorCode.RateLimited,
                $"The limit of this API key is {key.RequestsPerSecond} requests per second at each node."
            )
            : null;

    /// <summary>The same for a renewal or an end of a lease. These have a rate of their own.</summary>
    public Failure? TakeFromLeaseRate() =>
        _leaseRate?.TryTake() == false
            ? Failure.NotApplied(
                ErrorCode.RateLimited,
                $"The limit of this API key is {key.RequestsPerSecond * LeaseRateFactor} renewals and ends of leases "
                    + "per second at each node. Hold fewer leases, or give them a longer ttl."
            )
            : null;

    public bool Owns(TransactionId transaction) => keys.Owns(key.Id, transaction);

    public void RequireOwn(TransactionId transaction)
    {
        if (!transaction.IsNone && !Owns(transaction))
            throw BadInput.Of(ErrorCode.Forbidden, "Only the API key that began a transaction can use it.");
    }

    public static GrainDbException OutOfScope() =>
        BadInput.Of(
            ErrorCode.Forbidden,
            "The request reaches outside the keyspaces and prefixes of its API key. "
                + "A scan or a feed must stay within one prefix."
        );

    private void Require(PackedWrites rows)
    {
        for (var i = 0; i < rows.Count; i++)
        {
            if (!Covers(rows.Keyspace, rows.KeyAt(i).Span))
                throw BadInput.Of(
                    ErrorCode.Forbidden,
                    $"Row {i} is outside the keyspaces and prefixes of the API key."
                );
        }

        Require(rows.Keyspace, rows.KeyAt(0).Span, write: true);
    }

    /// <summary>The refusal begins with the step's place in the body, by which clients find its key.</summary>
    private void RequireStep(string list, int index, string keyspace, ReadOnlySpan<byte> prefix, bool write)
    {
        if (!Covers(keyspace, prefix))
            throw BadInput.Of(
                ErrorCode.Forbidden,
                $"$.{list}[{index}] is outside the keyspaces and prefixes of the API key."
            );
        Require(keyspace, prefix, write);
    }

    private static bool HasScopeIn(IReadOnlyList<KeyScope> scopes, string keyspace) =>
        scopes.Any(scope => scope.Keyspace == keyspace);

    private static bool Contains(byte[] prefix, ScanQuery scan) =>
        scan.Start.Span.StartsWith(prefix)
        && (
            ScanQuery.EndOfPrefix(prefix) is not { } limit
            || (scan.End is { } end && end.Span.SequenceCompareTo(limit.Span) <= 0)
        );
}
