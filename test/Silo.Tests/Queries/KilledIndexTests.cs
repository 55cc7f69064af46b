using System.Net;
using GrainDb.Client;
using GrainDb.Silo.Tests.Telemetry;

namespace GrainDb.Silo.Tests.Queries;

public sealed class KilledIndexTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task After_a_kill_an_index_has_the_last_writes_and_its_metrics()
    {
        using var directory = new TemporaryDirectory();
        var address = $"http://127.0.0.1:{TestPorts.Take()}";
        using var client = new GrainDbClient($"{address};Timeout=60");
        var numbers = client.Keyspace<int>("default");
        await using var first = await StartAsync();
        await numbers.PutAsync("a", 1, null, Token);
        await numbers.CreateIndexAsync("values", "", [number => number], Token);
        await numbers.PutAsync("b", 2, null, Token);
        await numbers.PutAsync("a", 3, null, Token);

        first.Kill();
        await first.ExitAsync(Token);
        await using var second = await StartAsync();

        Assert.Equal(
            [2, 3],
            await numbers.Query().OrderBy(number => number).Select(each => each.Value).ToListAsync(Token)
        );
        using var http = new HttpClient();
        var metrics = await http.GetStringAsync($"{address}/metrics", Token);
        Assert.All(DocumentedMetricsTests.OfIndexes, name =>
            Assert.Matches($"(?m)^{name}{{.*index=\"values\",keyspace=\"default\"", metrics)
        );

        async Task<GrainDbProcess> StartAsync()
        {
            var node = GrainDbProcess.Start(directory.Path, $"--nodes 1 --http {address} --data data".Split(' '));
            await node.AnswersAsync($"{address}/health/ready", HttpStatusCode.OK, Token);
            return node;
        }
    }
}
