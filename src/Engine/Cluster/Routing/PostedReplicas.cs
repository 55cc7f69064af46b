using GrainDb.Engine.Replication;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Routing;

/// <summary>Sends a range's appends through the <see cref="Mailbox"/>, and all other messages as calls.</summary>
internal sealed class PostedReplicas(RangeId range, IReplicaTransport calls, Mailbox mail) : IReplicaTransport
{
    public Task<AppendAnswer?> AppendAsync(ReplicaDescriptor to, AppendRequest request) =>
        request.Records.IsEmpty
            ? calls.AppendAsync(to, request)
            : mail.To(to.Node)
                .AskReplicaAsync(range, request, (calls, to), static (way, append) =>
                    way.calls.AppendAsync(way.to, append)
                );

    public Task<PromiseAnswer?> PromiseAsync(ReplicaDescriptor to, PromiseRequest request) =>
        calls.PromiseAsync(to, request);

    public Task<FetchAnswer?> FetchAsync(ReplicaDescriptor to, FetchRequest request) => calls.FetchAsync(to, request);

    public Task<SnapshotAnswer?> SnapshotAsync(ReplicaDescriptor to, SnapshotChunk chunk) =>
        calls.SnapshotAsync(to, chunk);

    public void Release(ReplicaDescriptor to, ReleaseNotice notice) => calls.Release(to, notice);
}
