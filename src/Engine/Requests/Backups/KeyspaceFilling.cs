using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Records;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;

namespace GrainDb.Engine.Backups;

/// <summary>
/// Reserves room for a hidden keyspace, and fills it from its parts in a chain (docs/protocols/backups.md).
/// </summary>
internal sealed class KeyspaceFilling(
    KeyspaceTransfer transfer,
    INodes nodes,
    CopyRoom room,
    HybridLogicalClock clock,
    IStorageSettings storage,
    INodeSettings node
)
{
    /// <summary>Parts up to this size are read twice without a thought.</summary>
    private const long SmallBytes = 64 << 20;

    /// <summary>Splits leave halves. With less than this part of a full range on average, many are empty.</summary>
    private const int SparsePart = 4;

    /// <summary>Smaller buffers mean more requests to the store.</summary>
    private long MergeBytes => Math.Clamp(storage.MemoryBudgetBytes / 4, 16 << 20, 256 << 20);

    /// <summary>
    /// Returns the first keys of the saved ranges, without the splits that would be empty. That costs a download, so
    /// parts that are large enough to fill their ranges keep all.
    /// </summary>
    public async Task<IReadOnlyList<byte[]>> FindStartsAsync(
        BackupProgress progress,
        SavedKeyspace saved,
        KeyspaceDescriptor target,
        RestorePlan plan
    )
    {
        byte[][] starts = [.. saved.Part.Starts];
        if (target.Family != KeyspaceFamily.Strong || SystemNames.HasOwnData(target.Name))
            return starts;
        var isKept = Array.ConvertAll(starts, start => MergeRules.IsFixedStart(target, start));
        var splits = isKept.Count(isFixed => !isFixed);
        if (splits == 0 || BytesOf(saved) / splits > Math.Max(SmallBytes / splits, node.MaxRangeBytes / SparsePart))
            return starts;

        using var merge = new PartMerge(saved, MergeBytes);
        await ForEachAsync(progress, merge, merge.ReadBetween(FloorOf(saved, target, plan), plan.At), block =>
        {
            foreach (var row in block)
            {
                var place = Array.BinarySearch(starts, row.Key.ToArray(), RuleCuts.KeyOrder);
                isKept[place >= 0 ? place : ~place - 1] = true;
            }

            return Task.CompletedTask;
        });
        return [.. starts.Where((_, place) => isKept[place])];
    }

    /// <returns>Whether a version names a lease.</returns>
    public async Task<bool> RunAsync(
        BackupProgress progress,
        KeyspaceMap map,
        SavedKeyspace saved,
        RestorePlan plan,
        RestoredSagas sagas
    )
    {
        var floor = FloorOf(saved, map.Keyspace, plan);
        var (isStrong, hasLeasedKeys) = (map.Keyspace.Family == KeyspaceFamily.Strong, false);
        using var merge = new PartMerge(saved, MergeBytes);
        var blocks = isStrong ? merge.ReadBetween(floor, plan.At) : saved.ReadBlocks();
        var sizes = await MeasureAsync(progress, map, saved, blocks);
        await ReserveAsync(progress, map, sizes, releases: false);
        await ForEachAsync(
            progress,
            merge,
            SystemKeyspaces.HasSagas(map.Keyspace.Name) ? sagas.Rewind(blocks) : blocks,
            block =>
            {
                hasLeasedKeys |=
                    isStrong && block.Any(row => StoredValue.ReadLease(row.Version.Value.Span) is not null);
                return transfer.WriteAsync(progress, map, block);
            }
        );
        if (isStrong)
            await transfer.SealAsync(progress, map, floor);
        await ReserveAsync(progress, map, sizes, releases: true);
        return hasLeasedKeys;
    }

    /// <summary>
    /// The oldest moment that is restored. A chain has all versions since its full backup, which may be far more than
    /// the cluster ever held. A keyspace without history has its floor at the backup's own moment.
    /// </summary>
    private static Timestamp FloorOf(SavedKeyspace saved, KeyspaceDescriptor target, RestorePlan plan) =>
        Timestamp.Later(saved.Part.HistoryFrom, plan.At.Add(-target.Retention));

    private static long BytesOf(SavedKeyspace saved) => saved.Parts.Sum(each => each.Part.Blocks.Length);

    /// <summary>A damaged version can be refused before its block is checked. The error must name the file.</summary>
    private static async Task ForEachAsync(
        BackupProgress progress,
        PartMerge merge,
        IEnumerable<IReadOnlyList<MvccRow>> blocks,
        Func<IReadOnlyList<MvccRow>, Task> take
    )
    {
        try
        {
            foreach (var block in blocks)
            {
                await progress.ContinueAsync();
                await take(block);
            }
        }
        catch (Exception exception)
            when (exception
                    is not (
                        IOException
                        or OperationCanceledException
                        or GrainDbException { Failure.Code: not ErrorCode.InvalidRequest }
                    )
            )
        {
            merge.CheckReturned();
            throw;
        }
    }

    public async Task<RestoredSagas> ReadDefinitionsAsync(BackupProgress progress, RestorePlan plan)
    {
        var sagas = new RestoredSagas(plan.At, clock.Now());
        foreach (var (saved, _) in plan.Keyspaces.Where(pair => pair.Target.Name == SystemKeyspaces.Sagas))
        {
            using var merge = new PartMerge(saved, MergeBytes);
            await ForEachAsync(progress, merge, merge.ReadBetween(saved.Part.HistoryFrom, plan.At), block =>
            {
                sagas.NoteDefinitions(block);
                return Task.CompletedTask;
            });
        }

        return sagas;
    }

    /// <summary>
    /// Tells what each range gets. The size of the parts says little, because keys are not spread evenly, and old
    /// versions are left out. But if each node has room for all parts beside equal shares, those do, and spare a
    /// download.
    /// </summary>
    private async Task<long[]> MeasureAsync(
        BackupProgress progress,
        KeyspaceMap map,
        SavedKeyspace saved,
        IEnumerable<IReadOnlyList<MvccRow>> blocks
    )
    {
        var (sizes, total) = (new long[map.Ranges.Count], BytesOf(saved));
        if (total == 0 || await HaveRoomAsync(map, 2 * total))
        {
            Array.Fill(sizes, total / sizes.Length);
            return sizes;
        }

        var isStrong = map.Keyspace.Family == KeyspaceFamily.Strong;
        foreach (var block in blocks)
        {
            await progress.ContinueAsync();
            foreach (var (key, version) in block)
                sizes[map.IndexOf((isStrong ? key : map.RoutingKeyOf(key)).Span)] += key.Length + version.Value.Length;
        }

        return sizes;
    }

    private async Task<bool> HaveRoomAsync(KeyspaceMap map, long bytes)
    {
        var replicas = map.Ranges.SelectMany(range => range.Nodes, (range, node) => (Node: node, range.Id));
        foreach (var (node, range) in replicas.DistinctBy(replica => replica.Node, StringComparer.Ordinal))
        {
            var refusal = await TryReserveAsync(node, new(range, bytes, Waiting: range));
            await TryReserveAsync(node, new(range, Bytes: 0, Waiting: range));
            if (refusal is not null)
                return false;
        }

        return true;
    }

    private async Task ReserveAsync(BackupProgress progress, KeyspaceMap map, long[] sizes, bool releases)
    {
        foreach (var (range, bytes) in map.Ranges.Zip(sizes).Where(sized => sized.Second > 0))
        {
            await progress.ContinueAsync();
            var request = new RoomRequest(range.Id, releases ? 0 : bytes, Waiting: range.Id);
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
            return nodes.IsUp(name) ? await room.ReserveAsync(name, request) : null;
        }
        catch (Exception exception) when (nodes.IsCallFailure(exception))
        {
            return null;
        }
    }
}
