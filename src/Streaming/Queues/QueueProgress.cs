using GrainDb.Providers.Batches;
using GrainDb.Providers.Rows;

namespace GrainDb.Providers.Queues;

/// <summary>
/// Stores how far the subscribers of waiting streams have come, so that the next holder of the queue continues there.
/// A stream whose rows are deleted soon costs no write (docs/protocols/providers.md).
/// </summary>
/// <remarks>
/// It is no part of the transaction that deletes rows, because a full database refuses puts and must still get its
/// deletions.
/// </remarks>
internal sealed class QueueProgress(HeldQueue queue)
{
    private const int RowsOfOneCommit = 250;

    /// <summary>A larger row is written alone, so that the limit of a value can refuse only that one.</summary>
    private const int MaxSharedBytes = 16 << 10;

    /// <summary>The keys that may have a row.</summary>
    private readonly HashSet<string> _stored = new(StringComparer.Ordinal);

    private RowTable Table => queue.Provider.Rows.Table;

    /// <summary>A row that it cannot read counts as no progress.</summary>
    public async Task<Dictionary<string, StoredProgress?>> ReadAsync(CancellationToken cancellationToken) =>
        (await Table.ListAsync(queue.ProgressPrefix, cancellationToken)).ToDictionary(
            row => row.Key,
            Decode,
            StringComparer.Ordinal
        );

    /// <summary>
    /// Takes over the rows of earlier holders, once the backlogs have said which of them still count.
    /// </summary>
    public void Adopt(IEnumerable<string> keys) => _stored.UnionWith(keys);

    /// <summary>For the streams that still have a row which they had in the last round.</summary>
    public Task StoreWaitingAsync(CancellationToken cancellationToken) =>
        StoreAsync([.. queue.Backlogs.Where(backlog => backlog.HasWaitedForRound())], cancellationToken);

    /// <summary>For all streams that have rows, when the holder stops.</summary>
    public async Task StoreAllAsync(CancellationToken limit)
    {
        try
        {
            await StoreAsync([.. queue.Backlogs], limit);
        }
        catch (OperationCanceledException)
        {
            if (queue.Backlogs.Count(backlog => backlog.HasNewProgress) is > 0 and var streams)
                queue.Log.ProgressCutOff(queue.Prefix, streams);
        }
    }

    private StoredProgress? Decode(Row row)
    {
        try
        {
            return row.Read<StoredProgress>() is { Addressed.Row: not null, Behind: not null, Taken: not null } stored
                ? stored
                : throw new OrleansException($"The row '{row.Key}' lacks a member.");
        }
        catch (OrleansException exception)
        {
            queue.Log.Trouble("read the progress of subscribers", exception);
            return null;
        }
    }

    /// <summary>
    /// A failure ends the round. A full database refuses these writes, and they must not keep deletions from the claim.
    /// </summary>
    private async Task StoreAsync(List<StreamBacklog> waiting, CancellationToken cancellationToken)
    {
        try
        {
            foreach (var some in waiting.FindAll(backlog => backlog.HasNewProgress).Chunk(RowsOfOneCommit))
                await PutAsync(some, cancellationToken);

            var needless = _stored.Except(waiting.Select(backlog => backlog.ProgressKey), StringComparer.Ordinal);
            foreach (var keys in needless.ToList().Chunk(RowsOfOneCommit))
            {
                if (await queue.Claim.CommitAsync(keys.Select(key => Table.Delete(key)), cancellationToken))
                    _stored.ExceptWith(keys);
            }
        }
        catch (GrainDbStorageException exception)
        {
            queue.Log.Trouble("store the progress of subscribers", exception);
        }
    }

    private async Task PutAsync(StreamBacklog[] backlogs, CancellationToken cancellationToken)
    {
        var writes = new List<RowWrite>();
        foreach (var backlog in backlogs)
        {
            backlog.HasNewProgress = false;
            if (backlog.DescribeProgress() is { } progress)
                writes.Add(Table.Put(backlog.ProgressKey, RowJson.Write(progress)));
        }

        _stored.UnionWith(writes.Select(write => write.Key));
        try
        {
            foreach (var together in writes.GroupBy(write => IsLarge(write) ? write.Key : "", StringComparer.Ordinal))
                await CommitAsync(together, cancellationToken);
        }
        catch
        {
            Array.ForEach(backlogs, backlog => backlog.HasNewProgress = true);
            throw;
        }

        static bool IsLarge(RowWrite write) => write.Value!.Value.Bytes.Length > MaxSharedBytes;
    }

    private async Task CommitAsync(IEnumerable<RowWrite> writes, CancellationToken cancellationToken)
    {
        try
        {
            await queue.Claim.CommitAsync(writes, cancellationToken);
        }
        catch (GrainDbStorageException exception) when (exception.IsTooLarge)
        {
            queue.Log.Trouble("store the progress of subscribers", exception);
        }
    }
}
