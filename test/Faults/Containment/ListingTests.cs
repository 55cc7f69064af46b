using System.Globalization;
using GrainDb.Client;
using GrainDb.Faults.Clusters;

namespace GrainDb.Faults.Containment;

/// <summary>The node that serves a listing is killed in the middle of it.</summary>
public sealed class ListingTests
{
    private const string Carts = "carts";

    private static readonly int Count = Environment.GetEnvironmentVariable("GRAINDB_FAULTS_LISTED_KEYS")
        is { Length: > 0 } count
        ? int.Parse(count, CultureInfo.InvariantCulture)
        : 200_000;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task Client_export_and_count_give_each_key_once_while_a_node_dies_and_the_export_imports()
    {
        using var directory = new TemporaryDirectory();
        await using var cluster = await FaultCluster.StartEmptyAsync(3, new LoopbackNetwork(), null, Token);
        await cluster.GrownAsync(Token);
        string[] endpoints = [.. cluster.Nodes.Select(node => node.Url)];
        using var db = new GrainDbClient(
            new GrainDbClientOptions
            {
                Endpoints = endpoints,
                Timeout = TimeSpan.FromSeconds(60),
                PreferNearest = false, // so the first node serves until it dies
            }
        );
        await db.CreateKeyspaceAsync(Carts, KeyspaceKind.Siblings, Token);
        var carts = db.EventualKeyspace<int>(Carts);
        await carts.PutManyAsync(Enumerable.Range(-1, Count + 1).Select(RowOf), cancellationToken: Token);
        await carts.DeleteIfExistsAsync(RowOf(-1).Key, Token);

        var listed = new List<int>();
        await foreach (var (key, found) in carts.ListAsync(cancellationToken: Token))
        {
            listed.Add(Assert.Single(found.Values));
            Assert.Equal(RowOf(listed[^1]).Key, key);
            if (listed.Count == Count / 3)
                await cluster.Nodes[0].KillAsync(Token);
        }

        Assert.Equal(Enumerable.Range(0, Count), listed.Order());

        // The first node misses this write, and each later majority needs that node.
        await carts.PutAsync(RowOf(7).Key, -7, context: null, cancellationToken: Token);
        cluster.Nodes[0].Start();
        await cluster.Nodes[1].MayStopAsync(Token);
        await cluster.Nodes[0].MayStopAsync(Token);
        await using (var count = Start("count", "-k", Carts))
        await using (var export = Start("export", "carts.jsonl", "-k", Carts))
        {
            await cluster.UntilAsync("the export writes", () => Task.FromResult(HasRows() || export.HasExited));
            await cluster.Nodes[1].KillAsync(Token);
            await Task.WhenAll(count.EndsWellAsync(Token), export.EndsWellAsync(Token));
            Assert.Equal($"{Count}", count.Output.Trim());
        }

        Assert.Equal(Count, await File.ReadLinesAsync(directory["carts.jsonl"], Token).CountAsync(Token));
        await using (var refused = Start("import", "carts.jsonl"))
        {
            Assert.Equal(2, await refused.ExitAsync(Token));
            Assert.Contains(
                $"'{RowOf(7).Key}' has several concurrent values",
                refused.Errors,
                StringComparison.Ordinal
            );
        }

        await carts.UpdateAsync(RowOf(7).Key, values => values.Max(), Token);
        await RunAsync("export", "carts.jsonl", "-k", Carts);
        await RunAsync("import", "carts.jsonl");
        var moved = await db.Keyspace<int>("default").ScanAsync().ToListAsync(Token);
        Assert.Equal(Enumerable.Range(0, Count).Select(RowOf), moved.Select(entry => (entry.Key, entry.Value)));

        bool HasRows() =>
            new DirectoryInfo(directory.Path).EnumerateFiles().Any(file => file is { Exists: true, Length: > 0 });

        // The second node comes first, because it dies during these commands.
        GrainDbProcess Start(params string[] arguments) =>
            GrainDbProcess.Start(
                directory.Path,
                new Dictionary<string, string>(StringComparer.Ordinal)
                {
                    ["GRAINDB_ENDPOINT"] = $"{endpoints[1]},{endpoints[0]},{endpoints[2]}",
                },
                [.. arguments, "--timeout", "60s"]
            );

        async Task RunAsync(params string[] arguments)
        {
            await using var command = Start(arguments);
            await command.EndsWellAsync(Token);
        }
    }

    private static (Key Key, int Value) RowOf(int number) =>
        (string.Create(CultureInfo.InvariantCulture, $"cart/{number:D8}"), number);
}
