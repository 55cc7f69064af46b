using GrainDb.Api.Idempotency;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Keys;

/// <summary>Finds the keyspace of a request. Its family determines how to parse the rest of the request.</summary>
internal static class KeyspaceFinder
{
    /// <exception cref="GrainDbException">The keyspace does not exist, or the catalog is not available.</exception>
    public static async ValueTask<KeyspaceDescriptor> RequireAsync(
        this IKeyspaceDirectory directory,
        string name,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => await directory.FindAsync(name, timeout, cancellationToken) ?? throw Missing(name);

    /// <summary>The same for a request that may repeat a write to a keyspace that is gone.</summary>
    public static async ValueTask<KeyspaceDescriptor> RequireAsync(
        this IKeyspaceDirectory directory,
        string name,
        HttpContext context
    )
    {
        var headers = context.Request.Headers;
        if (await directory.FindAsync(name, KeyRequest.ReadTimeout(headers), context.RequestAborted) is { } keyspace)
            return keyspace;
        throw IdempotencyKey.FollowsUnanswered(headers) && directory.FindLostKeys(name) is { } lost
            ? new GrainDbException(lost)
            : Missing(name);
    }

    /// <summary>The name of a conflict policy in the API.</summary>
    public static string NameOf(Interfaces.Eventual.ConflictPolicy policy) =>
        policy switch
        {
            Interfaces.Eventual.ConflictPolicy.Siblings => "siblings",
            Interfaces.Eventual.ConflictPolicy.LastWriterWins => "lww",
            Interfaces.Eventual.ConflictPolicy.Counter => "crdt:counter",
            Interfaces.Eventual.ConflictPolicy.ObservedRemoveSet => "crdt:orset",
            Interfaces.Eventual.ConflictPolicy.LastWriterWinsMap => "crdt:lwwmap",
            Interfaces.Eventual.ConflictPolicy.Register => "crdt:register",
            _ => throw new ArgumentOutOfRangeException(nameof(policy), policy, "Unknown policy."),
        };

    private static GrainDbException Missing(string name) =>
        BadInput.Of(ErrorCode.KeyspaceNotFound, $"There is no keyspace '{name}'.");
}
