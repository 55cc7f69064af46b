using GrainDb.Engine.Backups;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.Sagas;
using GrainDb.Engine.Transactions;
using GrainDb.Grains.Keyspaces;
using GrainDb.Grains.Meta;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Grains.Backups;

/// <summary>
/// Carries out a restore: (1) verifies the files; (2) deletes the empty keyspaces of a new cluster; (3) creates hidden keyspaces and fills them; (4) shows all
/// of them and ends the job, in one write. After a crash before (4), <see cref="BackupJobs.CleanUpAsync"/> deletes the hidden keyspaces.
/// </summary>
internal sealed class RestoreSteps(KeyspaceTransfer transfer, KeyspaceCatalog catalog, MetaCache meta, CoordinatorContext context, IEnumerable<SagaDefinition> builtIn)
{
    public async Task RunAsync(JobRun run, RestorePlan plan)
    {
        foreach (var _ in plan.Chain.SelectMany(file => file.ReadBlocks()))
            await run.ContinueAsync();
        await MakeRoomAsync(run, plan.Replaced);
        var filled = new List<KeyspaceMap>();
        foreach (var (saved, target) in plan.Keyspaces)
        {
            var map = await CreateAsync(run, target, saved.Part.Starts);
            await FillAsync(run, map, saved, plan.At);
            filled.Add(map);
        }

        await run.FinishAsync(snapshot => InState(snapshot, filled, KeyspaceState.Active));
    }

    private static IEnumerable<MetaChange> InState(MetaSnapshot snapshot, IEnumerable<KeyspaceMap> maps, KeyspaceState state) =>
        maps.Select(map => MetaChange.Put(KeyspaceTransfer.Find(snapshot, map).Keyspace, state));

    private async Task MakeRoomAsync(JobRun run, IReadOnlyList<KeyspaceMap> replaced)
    {
        if (replaced.Count == 0)
            return;
        foreach (var map in replaced)
        {
            var now = await PresentSnapshot.SettleAsync(context, run.Stopping);
            await foreach (var page in transfer.ReadAsync(run, map, now, now, changesOnly: false))
            {
                if (VersionBlock.Decode(page.Versions).Any(row => IsData(map.Keyspace, row, now)))
                    throw RestorePlan.InTheWay(map, "has keys");
            }
        }

        await run.ChangeAsync(snapshot => InState(snapshot, replaced, KeyspaceState.Deleting));
        foreach (var map in replaced)
            await run.RetryAsync(() => catalog.FinishDeletingAsync(map, run.Stopping));
    }

    private bool IsData(KeyspaceDescriptor keyspace, MvccRow row, Timestamp now) => keyspace.Family == KeyspaceFamily.Eventual
        ? DottedSetCodec.Decode(row.Version.Value).Siblings.Any(sibling => sibling.IsVisibleAt(now))
        : keyspace.Name != SystemKeyspaces.Sagas || !builtIn.Any(definition => row.Key.Span.SequenceEqual(SagaKeys.Definition(definition.Name, definition.Version)));

    private async Task<KeyspaceMap> CreateAsync(JobRun run, KeyspaceDescriptor target, IReadOnlyList<byte[]> starts)
    {
        // One write creates all ranges. Of more than it can hold, neighbours become one range, which splits again later.
        byte[][] kept = [.. starts.Chunk(((starts.Count - 1) / KeyspaceLimits.MaxPartitions) + 1).Select(neighbours => neighbours[0])];
        await run.RetryAsync(() => catalog.CreateHiddenAsync(target, kept, run.Stopping));

        // Only a view in which this job runs proves that the keyspace is not that of a later job.
        var snapshot = meta.Current!;
        return snapshot.RunningJob?.Job.Id == run.Job.Id && snapshot.FindKeyspace(target.Name) is { State: KeyspaceState.Restoring } map
            ? map
            : throw BackupFailures.Of(ErrorCode.BackupConflict, $"keyspace '{target.Name}' was created or deleted meanwhile, or the job has ended");
    }

    private async Task FillAsync(JobRun run, KeyspaceMap map, SavedKeyspace saved, Timestamp at)
    {
        var blocks = saved.ReadBlocks();
        if (map.Keyspace.Name == SystemKeyspaces.Sagas)
        {
            var sagas = new RestoredSagas(at, context.Clock.Now());
            foreach (var block in saved.ReadBlocks())
            {
                sagas.NoteDefinitions(block);
                await run.ContinueAsync();
            }

            blocks = sagas.Rewind(blocks);
        }

        foreach (var block in blocks)
        {
            await run.ContinueAsync();
            await transfer.WriteAsync(run, map, RestorePlan.NeedsHistory(map.Keyspace) ? block.Where(row => row.Version.Timestamp <= at) : block);
        }

        if (map.Keyspace.Family == KeyspaceFamily.Strong)
            await transfer.SealAsync(run, map, saved.Part.HistoryFrom);
    }
}
