using System.Diagnostics;
using System.Text;
using GrainDb.Faults.Clusters;

namespace GrainDb.Faults.Regions;

/// <summary>What one client waits for in each region, and on which disks its data lies.</summary>
internal static class Distances
{
    private const string Secret = "only for us and its reader";

    private static readonly int Requests = Promised.IsMeasured ? 150 : 6;

    public static async Task MeasureAsync(RegionRun regions)
    {
        var (inUs, everywhere) = (
            $"kv/{FaultCluster.Keyspace}/{RegionRun.InUs}timed",
            $"kv/{FaultCluster.Keyspace}/{RegionRun.Everywhere}timed"
        );
        var (us, eu, roundTrip) = (regions.In("us"), regions.In("eu"), 2 * RegionRun.OneWay.TotalMilliseconds);
        await regions.DoAsync(HttpMethod.Put, us[0], inUs, Secret);
        await regions.DoAsync(HttpMethod.Put, us[0], everywhere, "for all");
        await regions.ReadsAtHomeAsync(eu[0], inUs["kv/".Length..]);
        await regions.LeaderAsync(RegionRun.Everywhere, "us");

        await TimeAsync("a write at home", HttpMethod.Put, us, inUs, 10);
        await TimeAsync("a linearizable read at home", HttpMethod.Get, us, inUs, 5);
        await TimeAsync(
            "a bounded read in the region of a reader",
            HttpMethod.Get,
            eu,
            $"{inUs}?consistency=bounded;max-staleness-ms=5000",
            5
        );

        // The wire makes these two lower bounds, on any machine.
        Assert.True(
            await TimeAsync("a write at home that survives a region", HttpMethod.Put, us, everywhere, 1.25 * roundTrip)
                >= roundTrip
        );
        Assert.True(
            await TimeAsync("a write from another region", HttpMethod.Put, eu, inUs, 1.25 * roundTrip) >= roundTrip
        );

        // No write waits for the batch before it.
        await Task.WhenAll(
            Enumerable
                .Range(1, 4)
                .Select(client =>
                    TimeAsync(
                        $"a write that survives a region, client {client} of 4",
                        HttpMethod.Put,
                        us,
                        everywhere,
                        1.25 * roundTrip
                    )
                )
        );

        // Through the nodes of the region in turn, so two of three requests are passed on.
        async Task<double> TimeAsync(
            string what,
            HttpMethod method,
            IReadOnlyList<ClusterNode> nodes,
            string path,
            double promised
        )
        {
            var times = new List<double>();
            for (var request = 0; request < Requests; request++)
            {
                var began = Stopwatch.GetTimestamp();
                await regions.DoAsync(
                    method,
                    nodes[request % nodes.Count],
                    path,
                    method == HttpMethod.Put ? (path == inUs ? Secret : "for all") : null
                );
                times.Add(Stopwatch.GetElapsedTime(began).TotalMilliseconds);
            }

            times.Sort();
            var median = times[times.Count / 2];
            Report.Say(
                $"{what}: {median:0.0} ms at the median, {times[times.Count * 99 / 100]:0.0} ms at the 99th percentile"
            );
            Promised.That(median < promised, $"{what} takes {median:0.0} ms, promised are {promised}");
            return median;
        }
    }

    /// <summary>
    /// The value that <see cref="MeasureAsync"/> wrote is in files of all nodes of us, of one in eu, and of none in ap.
    /// </summary>
    public static void AssertFiles(RegionRun regions)
    {
        var holders = RegionRun
            .Names.Select(region => (Region: region, Nodes: regions.In(region).Count(Holds)))
            .ToList();
        Report.Say($"nodes with a value of {RegionRun.InUs} in their files: {string.Join(", ", holders)}");
        Assert.Equal([("eu", 1), ("us", 3), ("ap", 0)], holders);
    }

    private static bool Holds(ClusterNode node) =>
        Directory.EnumerateFiles(node.DataRoot, "*", SearchOption.AllDirectories).Any(Holds);

    private static bool Holds(string path)
    {
        try
        {
            using var file = new FileStream(
                path,
                FileMode.Open,
                FileAccess.Read,
                FileShare.ReadWrite | FileShare.Delete
            );
            using var bytes = new MemoryStream();
            file.CopyTo(bytes);
            return bytes.GetBuffer().AsSpan(0, (int)bytes.Length).IndexOf(Encoding.UTF8.GetBytes(Secret)) >= 0;
        }
        catch (IOException exception)
            when (exception is FileNotFoundException or DirectoryNotFoundException
                || Path.GetFileName(path).Contains("lock", StringComparison.OrdinalIgnoreCase)
            )
        {
            return false;
        }
    }
}
