using System.Diagnostics;
using System.Text.Json;
using GrainDb.Faults.Clusters;

namespace GrainDb.Faults.Eventual;

/// <summary>
/// What the nodes say of the partitions of a keyspace and of their repair. To look repairs nothing, which a read would.
/// </summary>
internal static class Partitions
{
    /// <summary>Waits until the replicas of every partition hold the same.</summary>
    /// <param name="calls">How to ask.</param>
    /// <param name="cluster">Whom. All its nodes are meant to run.</param>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="keys">Keys that all partitions together must have at least.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <returns>Bytes of one copy of the keyspace; null when the time was up first.</returns>
    public static async Task<long?> AgreeAsync(
        EventualCalls calls,
        FaultCluster cluster,
        string keyspace,
        int keys,
        CancellationToken cancellationToken
    )
    {
        var waited = Stopwatch.StartNew();
        while (true)
        {
            cluster.RequireAllRunning();
            var answer = await calls.SendAsync(HttpMethod.Get, cluster.Nodes[0], $"ranges?keyspace={keyspace}");
            if (answer.IsDone && BytesOf(answer, keys) is { } bytes)
                return bytes;
            if (waited.Elapsed > Hanging.Limit)
                return null;
            await Task.Delay(50, cancellationToken); // between two questions to other processes
        }
    }

    /// <returns>Null of a replica that is not in memory, or whose node does not answer.</returns>
    private static string? RootOf(JsonElement replica) =>
        replica.TryGetProperty("eventual", out var eventual) && eventual.ValueKind == JsonValueKind.Object
            ? eventual.GetProperty("root").GetString()
            : null;

    private static long? BytesOf(EventualAnswer answer, int keys)
    {
        var (found, bytes) = (0L, 0L);
        foreach (var range in answer.Json.GetProperty("ranges").EnumerateArray())
        {
            var roots = range.GetProperty("replicas").EnumerateArray().Select(RootOf).Distinct().ToList();

            // A replica that has never had a key stays closed. If all do, their partition has no figures.
            var count = range.GetProperty("keys").Deserialize<long?>() ?? 0;
            if (roots is not [{ }] && (count > 0 || roots.OfType<string>().Count() > 1))
                return null;
            found += count;
            bytes += range.GetProperty("bytes").Deserialize<long?>() ?? 0;
        }

        return found >= keys ? bytes : null;
    }
}
