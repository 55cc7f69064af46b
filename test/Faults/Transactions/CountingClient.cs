using System.Globalization;
using System.Text.Json;
using GrainDb.Histories.Isolation;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Faults.Transactions;

/// <summary>
/// Looks at all accounts at one snapshot: by a scan, by an interactive transaction, or by one request that reads all
/// keys.
/// </summary>
internal sealed class CountingClient(TransactionLoad load, int number)
{
    private int _counts;

    /// <returns>Whether the node served it.</returns>
    public async Task<bool> CountAsync(int node, Random random)
    {
        var rows = (_counts++ % 3) switch
        {
            0 => await ScanAsync(node, "kv"),
            1 => await InteractivelyAsync(node),
            _ => await InOneRequestAsync(node),
        };
        if (rows is null)
            return false;
        load.Counted.Enqueue(
            new AccountsSeen(
                rows,
                Timestamp.Zero,
                string.Create(CultureInfo.InvariantCulture, $"client {number}, count {_counts}, through node {node}")
            )
        );
        return true;
    }

    private async Task<Dictionary<string, long>?> InteractivelyAsync(int node)
    {
        var begun = await load.SendAsync(HttpMethod.Post, node, "txn", """{"readOnly":true}""");
        if (!begun.IsDone)
            return null;
        var rows = await ScanAsync(node, $"txn/{begun.Text("id")}/kv");
        await load.SendAsync(HttpMethod.Post, node, $"txn/{begun.Text("id")}/rollback");
        return rows;
    }

    private async Task<Dictionary<string, long>?> InOneRequestAsync(int node)
    {
        var reads = string.Join(
            ',',
            load.Accounts.Select(account => $$"""{"keyspace":"{{TransactionLoad.Bank}}","key":"{{account}}"}""")
        );
        var answer = await load.SendAsync(HttpMethod.Post, node, "transact", $$"""{"reads":[{{reads}}]}""");
        return answer.IsDone
            ? load
                .Accounts.Zip(answer.Body.GetProperty("results").EnumerateArray())
                .Where(row => row.Second.GetProperty("found").GetBoolean())
                .ToDictionary(row => row.First, row => ToBalance(row.Second))
            : null;
    }

    /// <summary>A page that has waited for an election ends early. The next one must show the same snapshot.</summary>
    private async Task<Dictionary<string, long>?> ScanAsync(int node, string route)
    {
        var (rows, next) = (new Dictionary<string, long>(StringComparer.Ordinal), "");
        while (true)
        {
            var page = await load.SendAsync(HttpMethod.Get, node, $"{route}/{TransactionLoad.Bank}?limit=1000{next}");
            if (!page.IsDone)
                return null;
            foreach (var item in page.Body.GetProperty("items").EnumerateArray())
                rows.Add(item.GetProperty("key").GetString()!, ToBalance(item));
            if (!page.Body.TryGetProperty("cursor", out var cursor) || cursor.GetString() is not { } text)
                return rows;
            next = $"&cursor={Uri.EscapeDataString(text)}";
        }
    }

    private static long ToBalance(JsonElement row) =>
        long.Parse(row.GetProperty("value").GetString()!, CultureInfo.InvariantCulture);
}
