using System.Diagnostics;
using GrainDb.Client;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Nodes;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Benchmarks.Server;

/// <summary>
/// Compares linearizable gets and puts from grains with those over HTTP at the same node. Three silos and the HTTP
/// client share this process. The ways take turns in short rounds, so that other work on the machine slows them
/// all.
/// </summary>
internal static class GrainFigures
{
    private const int Readers = 64;
    private const int ValueBytes = 100;
    private const int GetsPerLongCall = 50;
    private const int PutsPerLongCall = 5;
    private const int WarmUpRounds = 25;
    private const int Rounds = 15;

    private static readonly TimeSpan Round = TimeSpan.FromMilliseconds(200);
    private static readonly string[] Keys = [.. Enumerable.Range(0, Readers).Select(reader => $"key-{reader}")];

    public static async Task RunAsync(TextWriter output)
    {
        // All keys keep one leader.
        await using var silos = await Silos.StartAsync(node =>
            (node.SplitAboveCores, node.BalanceAfter) = (0, TimeSpan.FromHours(1))
        );
        var first = silos[Silos.Nodes[0]];
        await Task.WhenAll(
            Keys.Select(key =>
                first.GetRequiredService<GrainDbClient>().Keyspace("default").PutAsync(key, new byte[ValueBytes])
            )
        );

        output.WriteLine(
            $"{Silos.Nodes.Length} silos, {Readers} readers, values of {ValueBytes} bytes, "
                + $"medians of {Rounds} rounds of {Round.TotalMilliseconds} ms"
        );
        var leader = await FindLeaderAsync(first);
        output.WriteLine("at the silo that leads the range:");
        await CompareAsync(silos[leader], output);
        output.WriteLine("at another silo:");
        await CompareAsync(silos[Silos.Nodes.First(name => name != leader)], output);
        if (await FindLeaderAsync(first) != leader)
            output.WriteLine("the leader has changed, so these figures are void");
    }

    private static async Task<string> FindLeaderAsync(IServiceProvider node) =>
        (
            await node.GetRequiredService<IClusterView>()
                .LocateAsync("default", "key"u8.ToArray(), Silos.Nodes.Length, CancellationToken.None)
        ).Leader
        ?? throw new InvalidOperationException("the range has no leader");

    private static async Task CompareAsync(IServiceProvider silo, TextWriter output)
    {
        var node = silo.GetRequiredService<NodeOptions>();
        using var client = new GrainDbClient(node.HttpEndpoint!);
        var overHttp = client.Keyspace("default");
        var grains = Array.ConvertAll(Keys, key =>
            silo.GetRequiredService<IGrainFactory>().GetGrain<IReaderGrain>($"{node.Name}/{key}")
        );
        var value = new byte[ValueBytes];
        await CompareAsync(
            "get",
            GetsPerLongCall,
            reader => overHttp.GetAsync(Keys[reader]),
            (reader, times) => grains[reader].ReadAsync(Keys[reader], times),
            output
        );
        await CompareAsync(
            "put",
            PutsPerLongCall,
            reader => overHttp.PutAsync(Keys[reader], value),
            (reader, times) => grains[reader].WriteAsync(Keys[reader], ValueBytes, times),
            output
        );
    }

    private static async Task CompareAsync(
        string operation,
        int perLongCall,
        Func<int, Task> overHttp,
        Func<int, int, Task> inGrain,
        TextWriter output
    )
    {
        var rates = new List<(double Http, double Inside, double Called)>();
        for (var round = -WarmUpRounds; round < Rounds; round++)
        {
            var http = await MeasureAsync(overHttp);
            var inside = perLongCall * await MeasureAsync(reader => inGrain(reader, perLongCall));
            var called = await MeasureAsync(reader => inGrain(reader, 1));
            if (round >= 0)
                rates.Add((http, inside, called));
        }

        Print("over HTTP", rate => rate.Http);
        Print($"from grains, {perLongCall} {operation}s a grain call", rate => rate.Inside);
        Print($"from grains, 1 {operation} a grain call", rate => rate.Called);

        void Print(string way, Func<(double Http, double Inside, double Called), double> of) =>
            output.WriteLine(
                $"  {way, -36}{Median(rates.Select(of)), 10:0} "
                    + $"{operation}s/s{Median(rates.Select(rate => of(rate) / rate.Http)), 7:0.0} times"
            );
    }

    private static double Median(IEnumerable<double> rounds) => rounds.Order().ElementAt(Rounds / 2);

    /// <returns>Calls a second.</returns>
    private static async Task<double> MeasureAsync(Func<int, Task> call)
    {
        var clock = Stopwatch.StartNew();
        var counts = await Task.WhenAll(
            Enumerable
                .Range(0, Readers)
                .Select(async reader =>
                {
                    var count = 0;
                    for (; count == 0 || clock.Elapsed < Round; count++)
                        await call(reader);
                    return count;
                })
        );
        return counts.Sum() / clock.Elapsed.TotalSeconds;
    }
}
