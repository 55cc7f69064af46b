using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Storage;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Ring;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Maintenance;

/// <summary>
/// Makes this node a member of the database, in a round that it can repeat at any point: (1) Fetch the view. If there
/// is no database yet, the first bootstrap node forms the catalog and creates it. (2) Refuse a database other than the
/// one in the data directory. (3) Write the node's row.
/// </summary>
internal sealed partial class NodeRegistration(
    INodeSettings node,
    INodes nodes,
    NodeStorage storage,
    NodeReplicas replicas,
    ReplicaHost strong,
    CatalogCache catalog,
    MetaFormation formation,
    LeaderRoutes routes,
    ILogger<NodeRegistration> logger
)
{
    /// <param name="settingsFor">Returns the settings for the node's row. Gets the row that is stored.</param>
    /// <param name="hasHints">Whether the node keeps hints for others, and so is not empty.</param>
    /// <param name="cancellationToken">Ends the round.</param>
    /// <returns>Why the node is no member; null if it is.</returns>
    public async Task<string?> JoinAsync(
        Func<NodeRow?, IReadOnlyDictionary<string, string>?> settingsFor,
        Func<bool> hasHints,
        CancellationToken cancellationToken
    )
    {
        if (!await storage.Admission.WaitAsync(cancellationToken))
            return "the node has not started";
        if (catalog.IsSuperseded)
        {
            await Task.WhenAll(storage.KnownRanges().Select(range => replicas.HostOf(range).RetireAsync(range)));
            return CatalogCache.Superseded;
        }

        var snapshot = await FetchOrCreateAsync(cancellationToken);
        if (storage.Identity.DatabaseId is not { } joined)
            storage.JoinDatabase(snapshot.Catalog.DatabaseId);
        else if (joined != snapshot.Catalog.DatabaseId)
            return $"the data directory belongs to database {NodeIdentity.NameOf(joined)}, "
                + $"but this cluster has database {NodeIdentity.NameOf(snapshot.Catalog.DatabaseId)}; "
                + "start the node with the right directory or cluster";
        snapshot = await RegisterAsync(snapshot, settingsFor, hasHints, cancellationToken);
        if (snapshot.FindNode(node.Name) is { State: NodeState.Removed })
            return "this node was removed from the cluster and can be stopped; "
                + "to join again, start it with an empty data directory";
        return null;
    }

    /// <summary>Deletes the files of deleted ranges, and the routes to them.</summary>
    public async Task ForgetDeletedAsync(CatalogSnapshot snapshot)
    {
        routes.ForgetAll(range => snapshot.FindRange(range) is null);
        foreach (var range in storage.KnownRanges())
        {
            // The replica of a replaced range lists its lost writes first.
            if (
                snapshot.IsDeleted(range)
                && (snapshot.FindSuccession(range) is null || storage.FindReplica(range) is null)
            )
                await ForgetAsync(range);
        }
    }

    private async Task<CatalogSnapshot> FetchOrCreateAsync(CancellationToken cancellationToken)
    {
        var notFormed = await formation.FormAsync(cancellationToken);
        try
        {
            return await catalog.RefreshAsync(cancellationToken);
        }
        catch (GrainDbException) when (formation.MayCreateDatabase)
        {
            // The condition of the write ensures that only one database is created. If there already is one, the write
            // is refused.
            var keyspace = SystemKeyspaces.MetaKeyspace with
            {
                ReplicationFactor = catalog.MetaRange.Replicas.Length,
            };
            await catalog.TryCreateAsync(
                new CatalogRow(nodes.NewId(), CatalogRow.FirstRangeId, RingVersion: 0)
                {
                    Regions = [node.Region],
                    AwaitedNodes = node.AwaitedNodes,
                },
                [
                    MetaChange.Put(
                        MetaRows.KeyspaceKey(SystemKeyspaces.Meta),
                        new KeyspaceRow(keyspace, KeyspaceState.Active)
                    ),
                    MetaChange.Put(MetaRows.RangeKey(RangeId.Meta), catalog.MetaRange),
                ],
                cancellationToken
            );
            return await catalog.RefreshAsync(cancellationToken);
        }
        catch (Exception exception) when (exception is not OperationCanceledException)
        {
            await formation.LearnAsync(cancellationToken);
            if (notFormed is not null)
                throw new GrainDbException(Failure.NotApplied(ErrorCode.Unavailable, notFormed));
            throw;
        }
    }

    /// <summary>
    /// Writes the node's row if it is new or lacks current facts about the node. Weight and state stay as the row has
    /// them.
    /// </summary>
    private async Task<CatalogSnapshot> RegisterAsync(
        CatalogSnapshot snapshot,
        Func<NodeRow?, IReadOnlyDictionary<string, string>?> settingsFor,
        Func<bool> hasHints,
        CancellationToken cancellationToken
    )
    {
        while (true)
        {
            var known = snapshot.FindNode(node.Name);
            if (known is { State: NodeState.Removed } && known.Incarnation == storage.Identity.Incarnation)
                return snapshot;
            if (known is { State: NodeState.Removed })
                known = null; // its name is free for a node with another data directory
            var row = (
                known
                ?? new NodeRow(
                    node.Name,
                    storage.Identity.Incarnation,
                    node.Region,
                    node.Weight,
                    NodeState.Active,
                    node.HttpEndpoint
                )
                {
                    IsWitness = node.IsWitness,
                }
            ) with
            {
                Incarnation = storage.Identity.Incarnation,
                Http = node.HttpEndpoint,
                RecordFormat = NodeRow.CurrentRecordFormat,
                Settings = settingsFor(known),
                IsEmpty =
                    known is { State: NodeState.Draining }
                    && !storage.Replicas.Any(replica =>
                        replica.Value.IsOpened && !IsKeptForOperator(snapshot, new(replica.Key))
                    )
                    && !hasHints(),
            };

            // A recovery, or a node of the last release, may have removed the last older node.
            if (
                row == known
                && snapshot.Catalog.Regions?.Contains(row.Region, StringComparer.Ordinal) == true
                && ClusterFormat.RaiseWith(snapshot, snapshot.Catalog, []) is null
            )
                return snapshot;
            var catalogRow = snapshot.Catalog with
            {
                RingVersion = snapshot.Catalog.RingVersion + (known is null ? 1 : 0),
                Regions = [.. snapshot.Regions.Union([row.Region], StringComparer.Ordinal)],
            };
            await catalog.TryChangeAsync(
                snapshot,
                catalogRow,
                [MetaChange.Put(MetaRows.NodeKey(node.Name), row)],
                cancellationToken
            );
            snapshot = catalog.Current!;
        }
    }

    /// <summary>Whether a recovery has left a replica that no node will use or delete.</summary>
    private bool IsKeptForOperator(CatalogSnapshot snapshot, RangeId range) =>
        snapshot.Catalog.HasSkipped(range)
        || (snapshot.FindSuccession(range) is { KeptUpTo: not null } && strong.FindSlot(range)?.Broken is not null);

    private async Task ForgetAsync(RangeId range)
    {
        try
        {
            await replicas.HostOf(range).ForgetRangeAsync(range);
        }
        catch (IOException exception)
        {
            NotForgotten(logger, exception, range);
        }
    }

    [LoggerMessage(
        1202,
        LogLevel.Error,
        "range {Range} was deleted, but its files could not be. Check the disk and the permissions"
    )]
    private static partial void NotForgotten(ILogger logger, Exception exception, RangeId range);
}
