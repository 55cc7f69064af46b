using GrainDb.Engine.Records;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Transactions;

/// <summary>Scans the snapshot of a transaction, range by range, together with the transaction's own writes.</summary>
internal sealed partial class TransactionCoordinator
{
    /// <summary>
    /// Returns a page of the snapshot, with the transaction's own writes. It may have fewer rows than the limit,
    /// although more follow.
    /// </summary>
    /// <param name="keyspace">Name of the keyspace.</param>
    /// <param name="query">The scan. Its snapshot is ignored.</param>
    /// <param name="timeout">The time for the request.</param>
    /// <param name="cancellationToken">Ends the request.</param>
    public async ValueTask<ScanResult> ScanAsync(
        string keyspace,
        ScanQuery query,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = _context.Budget(timeout);
        if (Use() is { } over)
            return ScanResult.Failed(over);
        if (query.Limit is < 1 or > KeyLimits.MaxScanLimit)
            return ScanResult.Failed(Invalid($"limit is {query.Limit}; it must be 1 to {KeyLimits.MaxScanLimit}"));
        var (routes, failure) = await FindAsync(keyspace, budget, cancellationToken);
        if (failure is not null)
            return ScanResult.Failed(failure);
        return await ScanAsync(routes!.Keyspace, query, budget, cancellationToken);
    }

    private async ValueTask<ScanResult> ScanAsync(
        KeyspaceDescriptor keyspace,
        ScanQuery query,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var hashed = keyspace.Partitioning == KeyspacePartitioning.Hash;
        var filter =
            hashed && (!query.Start.IsEmpty || query.End is not null) ? new KeyInterval(query.Start, query.End) : null;
        var (start, end) = ScanBounds.Of(query, keyspace.Partitioning);
        var items = new List<ScanItem>();
        var bytes = KeyLimits.MaxScanPageBytes;
        ServedBy? servedBy = null;
        while (end is null || start.AsSpan().SequenceCompareTo(end) < 0)
        {
            var scan = new RangeScan(
                start,
                end,
                Timestamp.Zero,
                query.Limit - items.Count,
                query.Reverse,
                query.KeysOnly,
                bytes,
                filter,
                Generation: 0
            );
            var page = After(await _reads.ScanAsync(keyspace.Name, scan, budget, cancellationToken));
            if (page.Failure is not null)
                return page;
            servedBy = page.ServedBy;
            foreach (var row in Merge(keyspace, scan, page))
            {
                if (items.Count == query.Limit || bytes <= 0)
                    return Page(query.Reverse ? [.. row.Key.Span, 0] : row.Key.ToArray());
                bytes -= row.Key.Length + row.Value.Length;
                items.Add(row with { Key = RoutingKey.ToUserKey(keyspace.Partitioning, row.Key) });
            }

            if (page.ResumeKey is not { } resume)
                break;
            var isLate = budget.Elapsed >= budget.Left;
            if (items.Count == query.Limit || bytes <= 0 || isLate || (page.Items.Count == 0 && filter is not null))
                return Page(resume);
            (start, end) = query.Reverse ? (start, resume) : (resume, end);
        }

        return Page(null);

        ScanResult Page(byte[]? resume) =>
            new()
            {
                Items = items,
                ResumeKey = resume,
                ReadTimestamp = ReadTimestamp,
                ServedBy = servedBy,
            };
    }

    private IReadOnlyList<ScanItem> Merge(KeyspaceDescriptor keyspace, RangeScan scan, ScanResult page)
    {
        lock (_gate)
            return _writes.Overlay(
                keyspace.Name,
                TransactionReads.Covered(scan, page.ResumeKey),
                page.Items,
                scan.Reverse,
                scan.KeysOnly,
                Passes
            );

        bool Passes(ReadOnlyMemory<byte> routingKey) =>
            scan.Filter is not { } filter
            || filter.Contains(RoutingKey.ToUserKey(keyspace.Partitioning, routingKey).Span);
    }
}
