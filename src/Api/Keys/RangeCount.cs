using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Api.Keys;

/// <summary>Counts the keys of an interval in one snapshot. Each step does a bounded part of that work.</summary>
internal sealed class RangeCount(IKeyValueStore store, string keyspace, ScanQuery interval, ReadConsistency consistency)
{
    public const int MaxKeys = 100_000;

    /// <param name="cursor">That of the step before; null for the first.</param>
    /// <param name="timeout">For the whole step.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    /// <returns>The cursor is null if all keys are counted.</returns>
    /// <exception cref="GrainDbException">It failed.</exception>
    public async Task<(int Count, Timestamp Snapshot, string? Cursor)> StepAsync(
        string? cursor,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var hash = ScanCursor.Hash(keyspace, interval);
        var query = cursor is null ? interval : ScanCursor.Parse(cursor, hash).Continue(interval, keepsSnapshot: true);
        using var deadline = Deadline.Start(timeout, cancellationToken);
        var count = 0;

        // In a hash-partitioned keyspace a page can be empty, so the time bounds the work too.
        do
        {
            // The page that finds the snapshot may have to be read twice, so it is short.
            var limit = query.AsOf.IsZero ? KeyLimits.MaxScanLimit : MaxKeys - count;
            query = query with { Limit = limit, CountOnly = true };
            var page = await store.ScanAsync(keyspace, query, consistency, deadline.Left, cancellationToken);
            if (page.Failure is not null)
                throw new GrainDbException(
                    GoneCursor.Of(page.Failure, keyspace, continues: query.ResumeKey is not null)
                );
            count += page.Counted + page.Items.Count;
            query = query with { AsOf = page.ReadTimestamp, ResumeKey = page.ResumeKey };
        } while (query.ResumeKey is not null && count < MaxKeys && deadline.Left > timeout / 2);

        var next = query.ResumeKey is { } resume ? new ScanCursor(hash, query.AsOf, resume).Format() : null;
        return (count, query.AsOf, next);
    }
}
