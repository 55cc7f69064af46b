using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Jobs.Keyspaces;

/// <summary>
/// What the nodes do when a keyspace comes and goes: they make its replicas, and end what leads them.
/// </summary>
internal sealed class KeyspaceReplicas(INodes nodes, TimeProvider time)
{
    /// <summary>
    /// How long a node may take to make its replicas. One that hangs is not waited for where the others are enough.
    /// </summary>
    private static readonly TimeSpan MakeTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The members that are down. This node's view of the membership may be a moment old, so none is taken for down
    /// without another look.
    /// </summary>
    public async Task<IReadOnlySet<string>> FindDownAsync(CatalogSnapshot snapshot, CancellationToken cancellationToken)
    {
        HashSet<string> Down() => [.. snapshot.Members.Select(member => member.Name).Where(name => !nodes.IsUp(name))];
        if (Down().Count > 0)
            await nodes.RefreshMembershipAsync(cancellationToken).Quietly();
        return Down();
    }

    /// <summary>
    /// Has the nodes make the replicas of a keyspace that is being created: at least as many as every range needs to
    /// serve. A call that is given up may still arrive: then the replica is there after all, as empty as all others
    /// were, or the node refuses it because another one took its place.
    /// </summary>
    public async Task MakeAsync(CatalogSnapshot snapshot, KeyspaceMap map, CancellationToken cancellationToken)
    {
        ConflictPolicy? policy = map.Keyspace.Family == KeyspaceFamily.Eventual ? map.Keyspace.Conflict : null;
        var planned = map
            .Ranges.SelectMany(
                range => range.Replicas,
                (range, replica) =>
                    (
                        replica.Node,
                        Replica: new PlannedReplica(range.Id, replica.Id, new RangeConfiguration(range.Replicas, []))
                        {
                            Conflict = policy,
                        }
                    )
            )
            .ToLookup(pair => pair.Node, pair => pair.Replica);
        var problems = (
            await Task.WhenAll(
                planned.Select(async replicas =>
                    (
                        Node: replicas.Key,
                        Problem: await MakeAsync(
                            snapshot,
                            replicas.Key,
                            [.. replicas],
                            map.Keyspace.CreatedAt,
                            cancellationToken
                        )
                    )
                )
            )
        )
            .Where(made => made.Problem is not null)
            .ToDictionary(made => made.Node, made => made.Problem!);
        if (
            map.Ranges.Any(range =>
                range.Nodes.Count(name => !problems.ContainsKey(name))
                < KeyspacePlacement.RequiredReplicas(map.Keyspace.Family, range.Replicas.Length)
            )
        )
            throw new GrainDbException(Failure.NotApplied(ErrorCode.Unavailable, string.Join("; ", problems.Values)));
    }

    /// <returns>Why they are not there; null when they are.</returns>
    private async Task<string?> MakeAsync(
        CatalogSnapshot snapshot,
        string name,
        PlannedReplica[] replicas,
        Timestamp createdAt,
        CancellationToken cancellationToken
    )
    {
        if (!nodes.IsUp(name))
            return $"node {name} is down";
        if (snapshot.FindNode(name) is not { Incarnation: var incarnation })
            return $"there is no node {name} any more";
        try
        {
            var making = nodes.CreateReplicasAsync(
                name,
                new ReplicaCreation(incarnation, replicas) { After = createdAt }
            );
            return (
                await nodes.UnlessSilentAsync(name, making).WaitAsync(MakeTimeout, time, cancellationToken)
            )?.Detail;
        }
        catch (Exception exception)
            when (exception is not OperationCanceledException || !cancellationToken.IsCancellationRequested)
        {
            return $"node {name} did not make its replicas: {exception.AsDetail()}";
        }
    }

    /// <summary>
    /// A node that is down leads nothing; when it comes back it learns from the catalog before it leads again. A
    /// silent one may lead on, so it is waited for, unless the others can deny it every majority. One that answers is
    /// never left out: its failure ends this attempt.
    /// </summary>
    public async Task RetireAsync(CatalogSnapshot snapshot, KeyspaceMap map, CancellationToken cancellationToken)
    {
        var ranges = ByNode(snapshot, map);
        var calls = ranges
            .Where(own => nodes.IsUp(own.Key))
            .ToDictionary(own => own.Key, own => nodes.RetireReplicasAsync(own.Key, [.. own]));
        await Task.WhenAll(calls.Select(call => nodes.EndsBeforeSilenceAsync(call.Key, call.Value)))
            .WaitAsync(cancellationToken);
        await Task.WhenAll(calls.Where(call => !nodes.Health[call.Key].IsSilent).Select(call => call.Value))
            .WaitAsync(cancellationToken);
        var retired = calls.Where(call => call.Value.IsCompletedSuccessfully).Select(call => call.Key).ToHashSet();
        var areEnough = map.Ranges.All(range =>
            snapshot.FindMove(range.Id) is null && range.Nodes.Count(retired.Contains) * 2 >= range.Replicas.Length
        );
        if (retired.Count == calls.Count || !areEnough)
            await Task.WhenAll(calls.Values).WaitAsync(cancellationToken);
        else if (map.Keyspace.Family == KeyspaceFamily.Strong)
            await Task.WhenAll(retired.Select(name => nodes.FreezeReplicasAsync(name, [.. ranges[name]])))
                .WaitAsync(cancellationToken);
    }

    private static ILookup<string, RangeId> ByNode(CatalogSnapshot snapshot, KeyspaceMap map) =>
        map
            .Ranges.SelectMany(
                range =>
                    range
                        .AllReplicas.Concat(snapshot.FindMove(range.Id)?.Incoming ?? [])
                        .Select(replica => replica.Node)
                        .Distinct(),
                (range, name) => (Node: name, range.Id)
            )
            .ToLookup(pair => pair.Node, pair => pair.Id);
}
