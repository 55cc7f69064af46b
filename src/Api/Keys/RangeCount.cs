using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Api.Keys;

/// <summary>Counts the keys of an interval in one snapshot. Each step does a bounded part of that work.</summary>
internal sealed class RangeCount(IKeyValueStore store, string keyspace, ScanQuery interval, ReadConsistency consistency)
{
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

        // The keys that find the snapshot may have to be read twice, so they are few.
        query = query with { Limit = KeyLimits.MaxScanLimit, CountOnly = true };
        var page = await store.ScanAsync(keyspace, query, consistency, timeout, cancellationToken);
        if (page.Failure is not null)
            throw new GrainDbException(GoneCursor.Of(page.Failure, keyspace, continues: cursor is not null));
        var next = page.ResumeKey is { } resume ? new ScanCursor(hash, page.ReadTimestamp, resume).Format() : null;
        return (page.Counted, page.ReadTimestamp, next);
    }
}
