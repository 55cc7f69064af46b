using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Simulation.Hosting;

internal static class WholeScans
{
    /// <summary>
    /// All rows of a keyspace at one snapshot. A page can end early, also without a row, when ranges answer slowly.
    /// </summary>
    /// <exception cref="GrainDbException">A page has failed.</exception>
    public static async Task<ScanResult> ScanAllAsync(
        this NodeProcess node,
        string keyspace,
        TimeSpan timeout,
        Timestamp asOf = default
    )
    {
        var query = new ScanQuery(default, null, asOf, KeyLimits.MaxScanLimit, Reverse: false, KeysOnly: false, null);
        for (var rows = new List<ScanItem>(); ; )
        {
            var page = await node.Requests.Keys.ScanAsync(keyspace, query, default, timeout, CancellationToken.None);
            rows.AddRange(page.OrThrow().Items);
            if (page.ResumeKey is null)
                return page with { Items = rows };
            node.Trace($"a page of {keyspace} ends early, after {rows.Count} rows");
            query = query with { AsOf = page.ReadTimestamp, ResumeKey = page.ResumeKey };
        }
    }
}
