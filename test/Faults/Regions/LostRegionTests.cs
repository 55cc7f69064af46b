using System.Collections.Concurrent;
using System.Globalization;
using GrainDb.Faults.Clusters;
using GrainDb.Faults.Recording;

namespace GrainDb.Faults.Regions;

/// <summary>
/// The region us is cut off and goes on writing. An operator takes it for lost and fails it over by force. Then it
/// returns. The failover keeps exactly the transactions up to the timestamp of its preview, and the region lists the
/// others.
/// </summary>
public sealed class LostRegionTests
{
    private const string Ledger = "ledger";
    private const int Entries = 20;

    private readonly ConcurrentDictionary<int, string> _committed = new();

    [LongFact]
    public async Task A_forced_failover_loses_what_its_preview_named_and_the_returning_region_lists_it()
    {
        var keys = new WorkloadOptions { Clients = 4, Prefixes = [RegionRun.InEu, RegionRun.Everywhere] };
        await using var regions = await RegionRun.StartAsync(RegionRun.NewNetwork(), keys);
        var (run, eu, us) = (regions.Run, regions.In("eu")[0], regions.In("us")[0]);
        await regions.CreateAsync(Ledger, """{"splitKeys":["debit/"],"regions":{"home":"us","readers":["eu"]}}""");
        await BookAsync(regions, us, Entries);
        await regions.ReadsAtHomeAsync(eu, $"{Ledger}/credit/0");
        await regions.ReadsAtHomeAsync(eu, $"{Ledger}/debit/0");
        await regions.LeaderAsync(RegionRun.Everywhere, "us");

        var booking = BookAsync(regions, us, 2 * Entries);
        await run.UntilAsync(() => _committed.Count > 2 * Entries || booking.IsCompleted, "nothing is booked");
        var cut = run.History.Now;
        regions.CutOff("us");
        await run.WritesAgainAsync(
            "us is lost, survive: region",
            cut,
            regions.Outside("us"),
            TimeSpan.FromSeconds(5),
            [RegionRun.Everywhere]
        );
        await booking;
        await BookAsync(regions, us, Entries);

        var until = await FailOverAsync(regions, eu);
        var lost = _committed
            .Where(entry => string.CompareOrdinal(entry.Value, until) > 0)
            .SelectMany(entry => KeysOf(entry.Key))
            .Order(StringComparer.Ordinal)
            .ToList();
        var kept = _committed
            .Keys.SelectMany(KeysOf)
            .Except(lost, StringComparer.Ordinal)
            .Order(StringComparer.Ordinal)
            .ToList();
        Report.Say(
            $"of {_committed.Count} transactions over two ranges, "
                + $"{lost.Count / 2} lie above the timestamp of the preview"
        );
        Assert.NotEmpty(kept);
        Assert.True(lost.Count >= 2 * Entries);
        Assert.Equal(kept, await KeysAsync(regions, eu, $"kv/{Ledger}?limit=1000", "items"));
        await regions.DoAsync(HttpMethod.Put, eu, $"kv/{Ledger}/later", "in eu");

        var healed = run.History.Now;
        regions.Heal();
        await regions.UntilAsync("the lost writes are listed", async () =>
            (await KeysAsync(regions, eu, $"conflicts?keyspace={Ledger}&limit=1000", "conflicts")).Count >= lost.Count
        );
        Report.Say($"the lost writes are listed {(run.History.Now - healed).TotalMilliseconds:0} ms after the link");
        await regions.ReadsAtHomeAsync(us, $"{Ledger}/later");
        Assert.Equal(lost, await KeysAsync(regions, us, $"conflicts?keyspace={Ledger}&limit=1000", "conflicts"));
        Assert.Equal([.. kept, "later"], await KeysAsync(regions, us, $"kv/{Ledger}?limit=1000", "items"));
        await run.FinishAsync(RegionRun.Unreachable);
    }

    private static string[] KeysOf(int entry) =>
        [
            string.Create(CultureInfo.InvariantCulture, $"credit/{entry}"),
            string.Create(CultureInfo.InvariantCulture, $"debit/{entry}"),
        ];

    /// <returns>The timestamp after which writes are lost.</returns>
    private static async Task<string> FailOverAsync(RegionRun regions, ClusterNode through)
    {
        var began = regions.Run.History.Now;
        var preview = await regions.DoAsync(
            HttpMethod.Post,
            through,
            "regions/us/failover",
            """{"mode":"forced","to":"eu"}"""
        );
        Assert.True(preview.Json.GetProperty("mayStillServe").GetBoolean());
        var until = preview.Json.GetProperty("acceptLossAfter").GetString()!;
        var operation = await regions.DoAsync(
            HttpMethod.Post,
            through,
            "regions/us/failover",
            $$"""{"mode":"forced","to":"eu","acceptLossAfter":"{{until}}"}"""
        );
        await regions.UntilAsync("eu serves the ledger", async () =>
            (await regions.Calls.SendAsync(HttpMethod.Get, through, $"kv/{Ledger}?limit=1000")).IsDone
        );
        Report.Say($"the forced failover serves after {(regions.Run.History.Now - began).TotalMilliseconds:0} ms");
        await regions.Run.DoneAsync(found => found.Id == operation.Json.GetProperty("id").GetString());
        return until;
    }

    private static async Task<List<string>> KeysAsync(RegionRun regions, ClusterNode node, string path, string list) =>
        await regions.Calls.SendAsync(HttpMethod.Get, node, path) is { IsDone: true } answer
            ?
            [
                .. answer
                    .Json.GetProperty(list)
                    .EnumerateArray()
                    .Select(item => item.GetProperty("key").GetString()!)
                    .Order(StringComparer.Ordinal),
            ]
            : [];

    /// <summary>Each entry is one transaction with a key in each of two ranges.</summary>
    private async Task BookAsync(RegionRun regions, ClusterNode node, int entries)
    {
        foreach (var entry in Enumerable.Range(_committed.Count, entries))
        {
            var puts = KeysOf(entry)
                .Select(key => $$$"""{"put":{"keyspace":"{{{Ledger}}}","key":"{{{key}}}","value":"1"}}""");
            var answer = await regions.DoAsync(
                HttpMethod.Post,
                node,
                "transact",
                $$"""{"writes":[{{string.Join(',', puts)}}]}"""
            );
            _committed[entry] = answer.Json.GetProperty("commitTimestamp").GetString()!;
        }
    }
}
