using System.Collections.Concurrent;
using GrainDb.Engine.Replication;
using GrainDb.Interfaces.Replicas;
using GrainDb.Membership.Files;

namespace GrainDb.Membership.Wire;

/// <summary>Carries the messages between the replicas of the group's value.</summary>
internal sealed class GroupTransport(ClusterClient client, AddressBook addresses) : IReplicaTransport
{
    private readonly ConcurrentDictionary<string, Task> _releases = new(StringComparer.Ordinal);

    /// <summary>Completes when the last notices of a leader that stops have arrived or failed.</summary>
    public Task Released => Task.WhenAll(_releases.Values);

    public Task<PromiseAnswer?> PromiseAsync(ReplicaDescriptor to, PromiseRequest request) =>
        CallAsync(to, Calls.Promise, request);

    public Task<AppendAnswer?> AppendAsync(ReplicaDescriptor to, AppendRequest request) =>
        CallAsync(to, Calls.Append, request);

    public Task<FetchAnswer?> FetchAsync(ReplicaDescriptor to, FetchRequest request) =>
        CallAsync(to, Calls.Fetch, request);

    public Task<SnapshotAnswer?> SnapshotAsync(ReplicaDescriptor to, SnapshotChunk chunk) =>
        CallAsync(to, Calls.Snapshot, chunk);

    public void Release(ReplicaDescriptor to, ReleaseNotice notice) =>
        _releases[to.Node] = CallAsync(to, Calls.Release, notice);

    private async Task<TAnswer?> CallAsync<TRequest, TAnswer>(
        ReplicaDescriptor to,
        Call<TRequest, TAnswer> call,
        TRequest request
    )
        where TAnswer : class =>
        addresses.Find(to.Node) is { } address
            ? (await client.TryAsync(address, call, request, CancellationToken.None)).Answer
            : null;
}
