using GrainDb.Engine.Catalog;
using GrainDb.Engine.Filters;
using GrainDb.Engine.Routing;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Keys;

/// <summary>Reads many keys at a timestamp, with one call for each range, and in bounded memory.</summary>
internal sealed class KeyLookups(RangeRouter router, IRangeScans ranges)
{
    /// <summary>Each range returns at least one value, however large that is.</summary>
    private const int MaxRanges = 32;

    private const int MaxKeys = 2_000;

    /// <summary>Returns the rows of the first keys, at least of one. A missing key has null.</summary>
    /// <exception cref="GrainDbException">They cannot be read.</exception>
    public async ValueTask<ScanItem?[]> ReadSomeAsync(
        string keyspace,
        IEnumerable<ReadOnlyMemory<byte>> keys,
        Timestamp at,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var first = keys.Take(MaxKeys).ToArray();
        var found = await router.RunAsync(
            consistency.LocalOnly ? RequestKind.ReplicaRead : RequestKind.Read,
            view =>
                view.FindActive(keyspace) is { } map
                    ? ReadAsync(map, first, at, consistency, patience: timeout / 2)
                    : new(Found.Failed(KeyRoute.NoKeyspace(keyspace))),
            timeout,
            cancellationToken
        );
        return found.OrThrow().Rows;
    }

    private async ValueTask<Found> ReadAsync(
        KeyspaceMap map,
        ReadOnlyMemory<byte>[] keys,
        Timestamp at,
        ReadConsistency consistency,
        TimeSpan patience
    )
    {
        var routed = Array.ConvertAll(keys, map.RoutingKeyOf);
        var groups = Enumerable.Range(0, keys.Length).GroupBy(place => map.IndexOf(routed[place].Span)).ToList();
        var count = groups.Count > MaxRanges ? groups[MaxRanges].First() : keys.Length;
        var asked = groups
            .Take(MaxRanges)
            .Select(group => (Range: map.Ranges[group.Key], Places: group.Where(place => place < count).ToArray()))
            .ToList();
        var pages = await Task.WhenAll(asked.Select(each => ScanAsync(each.Range, each.Places)));

        var rows = new ScanItem?[count];
        foreach (var ((_, places), page) in asked.Zip(pages))
        {
            if (page.Failure is { } failure)
                return Found.Failed(failure);
            if (page.Figures.Keys < places.Length)
                count = Math.Min(count, places[page.Figures.Keys]);
            var next = 0;
            foreach (var place in places)
            {
                if (next < page.Items.Count && page.Items[next].Key.Span.SequenceEqual(routed[place].Span))
                    rows[place] = page.Items[next++] with { Key = keys[place] };
            }
        }

        return new(rows[..count], Failure: null);

        async Task<ScanResult> ScanAsync(RangeDescriptor range, int[] places)
        {
            var wanted = Array.ConvertAll(places, place => routed[place].ToArray());
            var scan = new RangeScan(
                wanted.Min(ByteOrder.Instance)!,
                range.End,
                at,
                wanted.Length,
                Reverse: false,
                KeysOnly: false,
                KeyLimits.MaxScanPageBytes / asked.Count,
                Filter: null,
                range.Generation
            );
            return await ranges.ScanAsync(
                range,
                scan with
                {
                    Keys = wanted,
                    Consistency = consistency,
                    Patience = patience,
                },
                at
            );
        }
    }

    private sealed record Found(ScanItem?[] Rows, Failure? Failure) : IFailable<Found>
    {
        public static Found Failed(Failure failure) => new([], failure);
    }
}
