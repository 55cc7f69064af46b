using GrainDb.Api.Idempotency;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Leases;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Keys;

/// <summary>The part of a PUT that differs if it names a lease.</summary>
internal sealed class LeasedPuts(ILeaseStore store)
{
    public const string Parameter = "lease";

    public const string Text =
        "The id of a lease. The key is deleted when that ends, unless it was written again without the lease. "
        + "Only for strong keyspaces, and not together with ttl.";

    /// <summary>Returns the lease of a put; null if it names none.</summary>
    /// <exception cref="Interfaces.Errors.GrainDbException">It is no id, or the put has a ttl too.</exception>
    public static string? Parse(string? lease, string? timeToLive) =>
        lease is null ? null
        : timeToLive is not null
            ? throw BadInput.Request("lease and ttl exclude each other: the key lives as long as its lease.")
        : LeaseId.IsValid(lease) ? lease
        : throw BadInput.Request($"lease is '{QueryParameters.Shorten(lease)}'; it must be the id of a lease.");

    /// <summary>Refuses what a transaction cannot give, because such a put is one.</summary>
    public static string? Read(KeyRequest request)
    {
        var lease = Parse(request.Query.Text(Parameter), request.Query.Text(KeyWrites.TimeToLiveParameter));
        return lease is not null && (request.Explain || request.Level != WriteLevel.Quorum)
            ? throw BadInput.Request("A put with a lease supports neither explain=true nor a consistency above quorum.")
            : lease;
    }

    public Task<WriteResult> WriteAsync(HttpContext context, KeyRequest request, KeyWrite put, string lease) =>
        store.PutAsync(
            lease,
            request.Keyspace,
            put,
            RequestHash.Stamp(request.KeyOfTransaction(), request.Keyspace, put, lease),
            request.Timeout,
            context.RequestAborted
        );
}
