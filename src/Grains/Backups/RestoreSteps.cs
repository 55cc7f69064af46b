using GrainDb.Engine.Backups;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Jobs.Keyspaces;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Records;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Sagas;
using GrainDb.Engine.Transactions;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;

namespace GrainDb.Grains.Backups;

/// <summary>
/// Carries out a restore: (1) verifies the files; (2) deletes the empty keyspaces of a new cluster; (3) creates hidden
/// keyspaces, reserves room and fills them; (4) shows all of them and ends the job, in one write. After a crash before
/// (4), <see cref="BackupCleanUp"/> deletes the hidden keyspaces.
/// </summary>
internal sealed class RestoreSteps(
    KeyspaceTransfer transfer,
    KeyspaceCatalog catalog,
    CatalogCache meta,
    LiveNodes live,
    CopyRoom room,
    CoordinatorContext context,
    IGrainFactory grains,
    IEnumerable<SagaDefinition> builtIn
)
{
    public async Task RunAsync(JobRun run, RestorePlan plan)
    {
        foreach (var _ in plan.Chain.SelectMany(file => file.ReadBlocks()))
            await run.ContinueAsync();
        await MakeRoomAsync(run, plan.Replaced);
        var before = meta.Current!;
        var (filled, withLeasedKeys) = (new List<KeyspaceMap>(), new List<string>());
        foreach (var (saved, target) in plan.Keyspaces)
        {
            var map = await CreateAsync(run, target, saved.Part.Starts);
            if (await FillAsync(run, map, saved, plan))
                withLeasedKeys.Add(target.Name);
            filled.Add(map);
        }

        await run.FinishAsync(snapshot =>
            InState(snapshot, filled, KeyspaceState.Active)
                .Concat(PlaceAgain(before, snapshot, filled))
                .Concat(SweepRow.AfterRestore(run.Job.Id, withLeasedKeys))
        );
    }

    /// <summary>
    /// The balancer skips hidden keyspaces, and plans once for each change of the nodes. An empty basis makes it plan
    /// again.
    /// </summary>
    internal static IEnumerable<MetaChange> PlaceAgain(
        CatalogSnapshot before,
        CatalogSnapshot now,
        IEnumerable<KeyspaceMap> filled
    )
    {
        var isStale =
            before.Catalog.RingVersion != now.Catalog.RingVersion
            || PlacementPlanner.BasisOf(before.Nodes, before.Lost) != PlacementPlanner.BasisOf(now.Nodes, now.Lost)
            || filled.SelectMany(map => map.Ranges).SelectMany(range => range.Nodes).Any(now.IsGone);
        return isStale && now.Balancer is { } balancer
            ? [MetaChange.Put(MetaRows.BalancerKey, balancer with { Basis = "" })]
            : [];
    }

    private static IEnumerable<MetaChange> InState(
        CatalogSnapshot snapshot,
        IEnumerable<KeyspaceMap> maps,
        KeyspaceState state
    ) => maps.Select(map => MetaChange.Put(KeyspaceTransfer.Find(snapshot, map).Keyspace, state));

    private async Task MakeRoomAsync(JobRun run, IReadOnlyList<KeyspaceMap> replaced)
    {
        if (replaced.Count == 0)
            return;

        // The first check spares the clients of a database in use the fence. Only the second one is certain.
        await RequireEmptyAsync(run, replaced);
        await run.SetFenceAsync(FenceState.Raised);
        await run.ConfirmAsync();
        await run.RetryAsync(RefreshAllViewsAsync);
        await RequireEmptyAsync(run, replaced);

        // An attempt without an answer may have hidden them already.
        await run.RetryAsync(() =>
            run.ChangeAsync(snapshot =>
                InState(
                    snapshot,
                    replaced.Where(map => snapshot.FindActive(map.Keyspace.Name) is not null),
                    KeyspaceState.Deleting
                )
            )
        );
        foreach (var map in replaced)
            await run.RetryAsync(() => catalog.FinishDeletingAsync(map, run.Stopping));
        await run.SetFenceAsync(FenceState.Lifted);
    }

    private async Task RequireEmptyAsync(JobRun run, IReadOnlyList<KeyspaceMap> replaced)
    {
        foreach (var map in replaced)
        {
            var now = await PresentSnapshot.SettleAsync(context, run.Stopping);
            await foreach (var page in transfer.ReadEveryWriteAsync(run, map, now))
            {
                if (VersionBlock.Decode(page.Versions).Any(row => IsData(map.Keyspace, row)))
                    throw RestorePlan.InTheWay(map, "has keys or their history");
            }
        }
    }

    /// <summary>
    /// A node that seems to be down must answer too, until it counts as lost. It may only be cut off, and still take
    /// eventual writes.
    /// </summary>
    private Task RefreshAllViewsAsync()
    {
        var snapshot = meta.Current!;
        return Task.WhenAll(
            snapshot
                .Members.Where(node => !snapshot.Lost.Contains(node.Name))
                .Select(node =>
                    grains
                        .GetGrain<INodeGrain>(node.Name)
                        .RefreshViewAsync()
                        .OrThrowAsync(
                            Failure.NotApplied(
                                ErrorCode.Unavailable,
                                $"node {node.Name} does not answer, and a restore of everything needs all nodes"
                            )
                        )
                )
        );
    }

    private bool IsData(KeyspaceDescriptor keyspace, MvccRow row) =>
        keyspace.Name != SystemKeyspaces.Sagas
        || !builtIn.Any(definition =>
            row.Key.Span.SequenceEqual(SagaKeys.Definition(definition.Name, definition.Version))
        );

    private async Task<KeyspaceMap> CreateAsync(JobRun run, KeyspaceDescriptor target, IReadOnlyList<byte[]> starts)
    {
        // One write creates all ranges. Of more than it can hold, neighbours become one range, which splits again
        // later.
        byte[][] kept =
        [
            .. starts
                .Chunk(((starts.Count - 1) / KeyspaceLimits.MaxPartitions) + 1)
                .Select(neighbours => neighbours[0]),
        ];
        await run.RetryAsync(() => catalog.CreateHiddenAsync(target, kept, run.Stopping));

        // Only a view in which this job runs proves that the keyspace is not that of a later job.
        var snapshot = meta.Current!;
        return
            snapshot.RunningJob?.Job.Id == run.Job.Id
            && snapshot.FindKeyspace(target.Name) is { State: KeyspaceState.Restoring } map
            ? map
            : throw BackupFailures.Of(
                ErrorCode.BackupConflict,
                $"keyspace '{target.Name}' was created or deleted meanwhile, or the job has ended"
            );
    }

    /// <summary>
    /// Reads the versions once more to tell what each range gets: the size of the files says little, because keys are
    /// not spread evenly, and old versions are left out.
    /// </summary>
    private async Task ReserveAsync(JobRun run, KeyspaceMap map, IEnumerable<IReadOnlyList<MvccRow>> blocks)
    {
        var (sizes, isStrong) = (new long[map.Ranges.Count], map.Keyspace.Family == KeyspaceFamily.Strong);
        foreach (var block in blocks)
        {
            await run.ContinueAsync();
            foreach (var (key, version) in block)
                sizes[map.IndexOf((isStrong ? key : map.RoutingKeyOf(key)).Span)] += key.Length + version.Value.Length;
        }

        foreach (var (range, bytes) in map.Ranges.Zip(sizes).Where(sized => sized.Second > 0))
        {
            await run.ContinueAsync();
            var request = new RoomRequest(range.Id, bytes, Waiting: range.Id);
            var refusals = await Task.WhenAll(range.Nodes.Select(name => TryReserveAsync(name, request)));
            if (refusals.OfType<Failure>().FirstOrDefault() is { } refused)
                throw BackupFailures.Of(
                    refused.Code,
                    $"keyspace '{map.Keyspace.Name}' is not restored: {refused.Detail}"
                );
        }
    }

    /// <summary>A restore goes on without a node that does not answer.</summary>
    private async Task<Failure?> TryReserveAsync(string name, RoomRequest request)
    {
        try
        {
            return live.Find(name) is null ? null : await room.ReserveAsync(name, request);
        }
        catch (Exception exception) when (GrainCalls.IsCallFailure(exception))
        {
            return null;
        }
    }

    /// <returns>Whether a version names a lease.</returns>
    private async Task<bool> FillAsync(JobRun run, KeyspaceMap map, SavedKeyspace saved, RestorePlan plan)
    {
        var at = plan.At;

        // A chain has all versions since its full backup, which may be far more than the cluster ever held in memory.
        var floor = Timestamp.Later(saved.Part.HistoryFrom, at.Add(-map.Keyspace.Retention));
        var blocks = RestorePlan.NeedsHistory(map.Keyspace) ? saved.ReadBetween(floor, at) : saved.ReadBlocks();
        await ReserveAsync(run, map, blocks);
        if (SystemKeyspaces.HasSagas(map.Keyspace.Name))
        {
            var sagas = new RestoredSagas(at, context.Clock.Now());
            foreach (
                var block in plan
                    .Keyspaces.Where(pair => pair.Target.Name == SystemKeyspaces.Sagas)
                    .SelectMany(pair => pair.Saved.ReadBlocks())
            )
            {
                sagas.NoteDefinitions(block);
                await run.ContinueAsync();
            }

            blocks = sagas.Rewind(blocks);
        }

        var (isStrong, hasLeasedKeys) = (map.Keyspace.Family == KeyspaceFamily.Strong, false);
        foreach (var block in blocks)
        {
            await run.ContinueAsync();
            hasLeasedKeys |= isStrong && block.Any(row => StoredValue.ReadLease(row.Version.Value.Span) is not null);
            await transfer.WriteAsync(run, map, block);
        }

        if (isStrong)
            await transfer.SealAsync(run, map, floor);
        return hasLeasedKeys;
    }
}
