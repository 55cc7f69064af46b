using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Jobs.Keyspaces;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Records;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Sagas;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Engine.Backups;

/// <summary>
/// Carries out a restore: (1) deletes the empty keyspaces of a new cluster; (2) takes over the lead of the backup's
/// timestamps; (3) creates hidden keyspaces and fills them, which checks the bytes that it reads; (4) shows all of them
/// and ends the job, in one write. After a crash before (4), <see cref="BackupCleanUp"/> deletes the hidden keyspaces.
/// </summary>
internal sealed class RestoreSteps(
    KeyspaceTransfer transfer,
    KeyspaceCatalog keyspaceCatalog,
    CatalogCache catalog,
    KeyspaceFilling filling,
    IKeyValueStore keys,
    TimeProvider time,
    Func<DateTimeOffset> agreedNow,
    HybridLogicalClock clock,
    Func<CancellationToken, Task<Timestamp>> settlePresent,
    INodes nodes,
    IEnumerable<SagaDefinition> builtIn
)
{
    private static readonly TimeSpan ScanTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Refuses at once what the job would refuse, as far as that is quick to tell.</summary>
    public async Task CheckAsync(RestorePlan plan, CatalogSnapshot snapshot, CancellationToken cancellationToken)
    {
        foreach (var map in plan.Replaced)
        {
            if (
                map.Keyspace
                is not { IsSystem: false, Family: KeyspaceFamily.Strong, Name: not SystemKeyspaces.Default }
            )
                continue;
            var first = await keys.ScanAsync(
                map.Keyspace.Name,
                new(default, null, Timestamp.Zero, Limit: 1, Reverse: false, KeysOnly: true, ResumeKey: null),
                ReadConsistency.Linearizable,
                ScanTimeout,
                cancellationToken
            );
            if (first is { Failure: null, Items: [_, ..] })
                throw RestorePlan.InTheWay(map, "has keys");
        }

        if (clock.TryReceive(plan.Manifest.Timestamp))
            return;

        // In a database that is in use, the leap would end keys, leases and history before their time.
        var isNew =
            plan.IsEverything
            && snapshot.KeyspaceRows.All(row =>
                row.Keyspace is { IsSystem: true } or { Name: SystemKeyspaces.Default or SystemKeyspaces.Cache }
                || plan.Replaced.Any(map => map.Keyspace.Name == row.Keyspace.Name)
            );
        var taken = plan.Manifest.Timestamp.ToTime();
        if (!isNew || taken - agreedNow() > DatabaseTime.MaxLead)
            throw BackupFailures.Invalid(
                $"the backup was taken at {taken:u}, which is ahead of this cluster's clocks. Only a restore of "
                    + $"everything into a new cluster takes over a lead, of up to {DatabaseTime.MaxLead.TotalHours} "
                    + "hours; do that, correct the clocks, or restore an earlier backup"
            );
    }

    public async Task RunAsync(BackupProgress progress, RestorePlan plan)
    {
        await MakeRoomAsync(progress, plan.Replaced);
        await TakeOverLeadAsync(progress, plan.Manifest.Timestamp);
        var sagas = await filling.ReadDefinitionsAsync(progress, plan);
        var before = catalog.Current!;
        var (filled, withLeasedKeys) = (new List<KeyspaceMap>(), new List<string>());
        foreach (var (saved, target) in plan.Keyspaces)
        {
            var map = await CreateAsync(progress, target, await filling.FindStartsAsync(progress, saved, target, plan));
            if (await filling.RunAsync(progress, map, saved, plan, sagas))
                withLeasedKeys.Add(target.Name);
            filled.Add(map);
        }

        await progress.FinishAsync(snapshot =>
            InState(snapshot, filled, KeyspaceState.Active)
                .Concat(PlaceAgain(before, snapshot, filled))
                .Concat(SweepRow.AfterRestore(progress.Job.Id, withLeasedKeys))
                .Concat(plan.IsEverything ? [RestoredFromRow.After(plan.Manifest, plan.At)] : [])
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

    private async Task MakeRoomAsync(BackupProgress progress, IReadOnlyList<KeyspaceMap> replaced)
    {
        if (replaced.Count == 0)
            return;

        // The first check spares the clients of a database in use the fence. Only the second one is certain.
        await RequireEmptyAsync(progress, replaced);
        if (!BackupFaults.RestoreWithoutFence)
            await progress.AmendAsync(row => row with { Fence = FenceState.Raised });
        await progress.ConfirmAsync();
        await progress.RetryAsync(RefreshAllViewsAsync);
        await RequireEmptyAsync(progress, replaced);

        // An attempt without an answer may have hidden them already.
        await progress.RetryAsync(() =>
            progress.ChangeAsync(snapshot =>
                InState(
                    snapshot,
                    replaced.Where(map => snapshot.FindActive(map.Keyspace.Name) is not null),
                    KeyspaceState.Deleting
                )
            )
        );
        foreach (var map in replaced)
            await progress.RetryAsync(() => keyspaceCatalog.FinishDeletingAsync(map, progress.Stopping));
        await progress.AmendAsync(row => row with { Fence = FenceState.Lifted });
    }

    /// <summary>
    /// The saved database's timestamps were ahead of its clocks, and new versions must be above the restored ones. The
    /// other nodes follow this one at their next comparison, and would refuse the versions until then.
    /// </summary>
    private async Task TakeOverLeadAsync(BackupProgress progress, Timestamp saved)
    {
        if (clock.TryReceive(saved))
            return;
        await progress.AmendAsync(row => row with { RenewedAt = saved.ToTime() }); // the leap is no silence of the job
        clock.Restore(saved);
        foreach (var name in catalog.Current!.Members.Select(node => node.Name).Except(catalog.Current.Lost))
            await progress.RetryAsync(async () =>
            {
                var behind = Failure.NotApplied(ErrorCode.Unavailable, $"node {name} lags behind the backup's time");
                var own = time.GetUtcNow();
                var other = nodes.GetMetaKnowledgeAsync(name);
                await OrThrowAsync(other, behind);
                if (own - (await other).Clock?.Timestamps > clock.MaxOffset)
                    throw new GrainDbException(behind);
            });
    }

    private async Task RequireEmptyAsync(BackupProgress progress, IReadOnlyList<KeyspaceMap> replaced)
    {
        foreach (var map in replaced)
        {
            var now = await settlePresent(progress.Stopping);
            await foreach (var page in transfer.ReadEveryWriteAsync(progress, map, now))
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
        var snapshot = catalog.Current!;
        return Task.WhenAll(
            snapshot
                .Members.Where(node => !snapshot.Lost.Contains(node.Name))
                .Select(node =>
                    OrThrowAsync(
                        nodes.RefreshViewAsync(node.Name),
                        Failure.NotApplied(
                            ErrorCode.Unavailable,
                            $"node {node.Name} does not respond, and a restore of everything needs all nodes"
                        )
                    )
                )
        );
    }

    /// <exception cref="GrainDbException">The call to another node has failed.</exception>
    private async Task OrThrowAsync(Task call, Failure unanswered)
    {
        try
        {
            await call;
        }
        catch (Exception exception) when (nodes.ToFailure(exception, unanswered) is { } failure)
        {
            throw new GrainDbException(failure);
        }
    }

    private bool IsData(KeyspaceDescriptor keyspace, MvccRow row) =>
        !SystemKeyspaces.HasSagas(keyspace.Name)
        || !(
            SagaKeys.IsDerived(row.Key.Span) // the mark of a bucket outlives its sagas
            || builtIn.Any(definition =>
                row.Key.Span.SequenceEqual(SagaKeys.Definition(definition.Name, definition.Version))
            )
        );

    private async Task<KeyspaceMap> CreateAsync(
        BackupProgress progress,
        KeyspaceDescriptor target,
        IReadOnlyList<byte[]> starts
    )
    {
        // One write creates all ranges. Of more than it can hold, neighbours become one range, which splits again
        // later.
        byte[][] kept =
        [
            .. starts
                .Chunk(((starts.Count - 1) / KeyspaceLimits.MaxPartitions) + 1)
                .Select(neighbours => neighbours[0]),
        ];
        await progress.RetryAsync(() => keyspaceCatalog.CreateHiddenAsync(target, kept, progress.Stopping));

        // Only a view in which this job runs proves that the keyspace is not that of a later job.
        var snapshot = catalog.Current!;
        return
            snapshot.RunningJob?.Job.Id == progress.Job.Id
            && snapshot.FindKeyspace(target.Name) is { State: KeyspaceState.Restoring } map
            ? map
            : throw BackupFailures.Of(
                ErrorCode.BackupConflict,
                $"keyspace '{target.Name}' was created or deleted meanwhile, or the job has ended"
            );
    }
}
