using GrainDb.Engine.Catalog;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Sagas;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Sagas.Indexing;

/// <summary>
/// Makes the rows of <see cref="SagaIndex"/> agree with the entries, in each bucket that this node leads and that has
/// no valid mark: after the upgrade from 0.7.0, a restore or a forced failover.
/// <list type="number">
/// <item>It adds the rows that the entries lack.</item>
/// <item>It deletes the rows that belong to no entry, also those that step 1 added too late.</item>
/// <item>It marks the bucket. Until then, lists and the supervisor read the entries.</item>
/// </list>
/// Sagas go on meanwhile. So each page is compared at one moment, and written only where its rows are unchanged since.
/// After a conflict or a crash the next round begins again, and finds less to write.
/// </summary>
internal sealed partial class SagaBackfill(SagaHomes homes, LocalRanges local, ILogger<SagaBackfill> logger) : IJob
{
    public RunsOn RunsOn => RunsOn.EachNode;

    public TimeSpan Interval => TimeSpan.FromSeconds(2);

    public IEnumerable<JobStep> Next(CatalogSnapshot snapshot)
    {
        if (!snapshot.AllNodesKnow(NodeRow.FormatOf080))
            return []; // a node of 0.7.0 would change entries behind the pass
        return LedBucket
            .All(homes, local)
            .Select(bucket => new JobStep(
                (bucket.Keyspace.Name, bucket.Name),
                stopping => TryIndexAsync(bucket, stopping).WaitAsync(stopping),
                reason => LogNotIndexed(logger, bucket.Range.Id, reason)
            ));
    }

    private async Task TryIndexAsync(LedBucket bucket, CancellationToken stopping)
    {
        try
        {
            if (await bucket.IsIndexedAsync() || !await AddMissingAsync(bucket, stopping))
                return;
            await DeleteStaleAsync(bucket, stopping);
            var mark = SagaIndexMark.Of(bucket.Keyspace);
            await bucket.WriteAsync([SagaRows.Put(SagaKeys.Indexed(bucket.Name), mark, ConditionKind.None)]);
        }
        catch (GrainDbException exception)
        {
            LogInterrupted(logger, bucket.Range.Id, exception.Message);
        }
    }

    /// <returns>
    /// False if the bucket gets no mark yet. An empty one needs none, so a database without sagas has no rows. And the
    /// supervisor must go on reading the entries until it has held every saga that was live at a forced failover.
    /// </returns>
    private static async Task<bool> AddMissingAsync(LedBucket bucket, CancellationToken stopping)
    {
        var hasSagas = false;
        foreach (var hasEnded in new[] { false, true })
        {
            await foreach (var page in bucket.ScanAsync(SagaKeys.IndexOf(bucket.Name, hasEnded), keysOnly: false))
            {
                stopping.ThrowIfCancellationRequested();
                var writes = new List<KeyWrite>();
                foreach (var item in page.Items)
                {
                    var entry = SagaIndexRow.Decode(item.Value.Span);
                    if (!hasEnded && entry.UpdatedAt < bucket.Keyspace.FailedOverAt.ToTime())
                        return false;
                    hasSagas = true;
                    foreach (var (key, value) in SagaIndex.RowsOf(entry, item.Value))
                    {
                        var row = await bucket.ReadAsync(key, page.ReadTimestamp);
                        if (!row.Found)
                            writes.Add(SagaRows.Put(key, value, ConditionKind.NotExists));
                        else if (!row.Value.Span.SequenceEqual(value.Span))
                            writes.Add(
                                SagaRows.Put(key, value, ConditionKind.None) with
                                {
                                    Condition = Has(row.Version),
                                }
                            );
                    }
                }

                await bucket.WriteAsync(writes);
            }
        }

        return hasSagas;
    }

    private static async Task DeleteStaleAsync(LedBucket bucket, CancellationToken stopping)
    {
        foreach (var prefix in new[] { SagaKeys.DueOf(bucket.Name), SagaKeys.ListsOf(bucket.Name) })
        {
            await foreach (var page in bucket.ScanAsync(prefix, keysOnly: true))
            {
                stopping.ThrowIfCancellationRequested();
                var writes = new List<KeyWrite>();
                foreach (var row in page.Items)
                {
                    if (!await BelongsToEntryAsync(bucket, row.Key, page.ReadTimestamp))
                        writes.Add(SagaRows.Delete(row.Key, Has(row.Version)));
                }

                await bucket.WriteAsync(writes);
            }
        }
    }

    private static async Task<bool> BelongsToEntryAsync(LedBucket bucket, ReadOnlyMemory<byte> key, Timestamp asOf)
    {
        var id = SagaKeys.TimeAndIdOf(key.Span).Id;
        var entry = await bucket.ReadAsync(SagaKeys.Index(id, hasEnded: true), asOf);
        if (!entry.Found)
            entry = await bucket.ReadAsync(SagaKeys.Index(id, hasEnded: false), asOf);
        return entry.Found
            && SagaIndex.KeysOf(SagaIndexRow.Decode(entry.Value.Span)).Any(own => key.Span.SequenceEqual(own));
    }

    private static WriteCondition Has(Timestamp version) => new(ConditionKind.VersionEquals, version);

    [LoggerMessage(
        1680,
        LogLevel.Error,
        "range {Range}: could not index its sagas, so lists and timers read all of them: {Reason} (if this repeats, "
            + "remove that cause)"
    )]
    private static partial void LogNotIndexed(ILogger logger, RangeId range, string reason);

    [LoggerMessage(1681, LogLevel.Debug, "range {Range}: the indexing of its sagas begins again: {Reason}")]
    private static partial void LogInterrupted(ILogger logger, RangeId range, string reason);
}
