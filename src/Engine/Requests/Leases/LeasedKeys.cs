using GrainDb.Engine.Catalog;
using GrainDb.Engine.Records;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Leases;

/// <summary>Asks the leader of a range for its leased keys. The other keys and all values stay on its node.</summary>
internal sealed class LeasedKeys(RangeRouter router) : ILeasedKeys
{
    private const int KeysPerPage = 1_000;

    public ValueTask<ScanResult> ScanAsync(
        string keyspace,
        byte[] start,
        byte[]? end,
        TimeBudget budget,
        CancellationToken cancellationToken
    ) =>
        router.RunAsync(
            RequestKind.Read,
            snapshot =>
                snapshot.FindActive(keyspace) is { } map
                    ? ScanRangeAsync(map, start, end)
                    : new ValueTask<ScanResult>(
                        ScanResult.Failed(
                            Failure.NotApplied(ErrorCode.KeyspaceNotFound, $"there is no keyspace '{keyspace}'")
                        )
                    ),
            budget.Left,
            cancellationToken,
            snapshot => [snapshot.FindActive(keyspace)?.Find(start)]
        );

    private async ValueTask<ScanResult> ScanRangeAsync(KeyspaceMap map, byte[] start, byte[]? end)
    {
        var range = map.Find(start);
        var scan = new RangeScan(
            start,
            end,
            Timestamp.Zero,
            KeysPerPage,
            Reverse: false,
            KeysOnly: false,
            KeyLimits.MaxScanPageBytes,
            Filter: null,
            range.Generation
        )
        {
            LeasedOnly = true,
        };
        var page = await router.Leader(range.Id).ScanAsync(scan);
        var partitioning = map.Keyspace.Partitioning;
        var isSplit = range.End is not null && (end is null || range.End.AsSpan().SequenceCompareTo(end) < 0);
        return page with
        {
            Items = [.. page.Items.Select(row => row with { Key = RoutingKey.ToUserKey(partitioning, row.Key) })],
            ResumeKey = page.ResumeKey ?? (isSplit ? range.End : null),
        };
    }
}
