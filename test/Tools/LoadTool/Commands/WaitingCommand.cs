using System.Diagnostics;
using System.Text.Json;
using GrainDb.LoadTool.Http;
using GrainDb.LoadTool.Orders;

namespace GrainDb.LoadTool.Commands;

/// <summary>
/// <c>loadtool waiting</c>: measures what many waiting sagas cost a list of stuck sagas, and a timer.
/// </summary>
internal static class WaitingCommand
{
    private const int FewSagas = 1_000;
    private const int Timers = 50;

    /// <summary>Longer than a saga stays in memory to wait, so that the supervisor must wake it.</summary>
    private const int TimerSeconds = 35;

    /// <summary>The account does not exist, so a saga that reaches this step ends as undone.</summary>
    private const string Step = """
        "name":"one","service":"payment","action":"charge","compensation":"refund","waitFor":"never",
        "input":{"account":"absent","amount":"1.00"}
        """;

    private static readonly string[] Options = ["endpoints", "clients", "sagas", "timer"];

    /// <summary>Runs it.</summary>
    public static async Task<int> RunAsync(string[] args, CancellationToken cancellationToken)
    {
        var arguments = Arguments.Parse(args, Options, []);
        string[] endpoints =
        [
            .. Endpoint
                .ParseAll(arguments.List("endpoints"))
                .Select(endpoint => endpoint.Address.GetLeftPart(UriPartial.Authority)),
        ];
        var clients = arguments.Integer("clients", 128, 1, 1024);
        var sagas = arguments.Integer("sagas", 100_000, FewSagas, 10_000_000);
        var timer =
            arguments.Choice("timer", "after", "after", "deadline") == "after"
                ? $$"""{"steps":[{{{Step}},"after":"{{TimerSeconds}}s"}]}"""
                : $$"""{"steps":[{{{Step}}}],"deadline":"{{TimerSeconds}}s"}""";

        using var http = new HttpClient();
        var nodes = endpoints.Select((_, first) => new OrderClient(http, endpoints, first)).ToArray();
        var name = $"r{DateTimeOffset.UtcNow.ToUnixTimeMilliseconds():x}";
        await DefineAsync($"{name}-waits", $$"""{"steps":[{{{Step}}}],"deadline":"30d"}""");
        await DefineAsync($"{name}-timer", timer);

        await FillAsync(0, FewSagas);
        var few = await MeasureListAsync(nodes, cancellationToken);
        Console.WriteLine($"an empty list of stuck sagas beside {FewSagas} waiting ones: p50 {few:0.00} ms");
        var filling = Stopwatch.StartNew();
        await FillAsync(FewSagas, sagas);
        Console.WriteLine($"started {sagas - FewSagas} more in {filling.Elapsed.TotalSeconds:0} s");
        var many = await MeasureListAsync(nodes, cancellationToken);
        Console.WriteLine($"the same list beside {sagas}: p50 {many:0.00} ms, {many / few:0.00} times as long");
        var late = await MeasureTimersAsync(nodes[0], $"{name}-timer", cancellationToken);
        Console.WriteLine(
            $"{Timers} timers of {TimerSeconds} s: p50 {late[Timers / 2]:0} ms late, max {late[^1]:0} ms"
        );
        return 0;

        Task DefineAsync(string definition, string json) =>
            nodes[0].SetAsync($"/v1/saga-definitions/{definition}/1", JsonElement.Parse(json), cancellationToken);

        Task FillAsync(int from, int to) =>
            Parallel.ForAsync(
                from,
                to,
                new ParallelOptions { MaxDegreeOfParallelism = clients, CancellationToken = cancellationToken },
                async (n, token) => await nodes[n % nodes.Length].StartSagaAsync($"{name}-waits", $"{name}-{n}", token)
            );
    }

    /// <returns>The median of the milliseconds for all pages. The first ten of fifteen seconds only warm up.</returns>
    private static async Task<double> MeasureListAsync(OrderClient[] nodes, CancellationToken cancellationToken)
    {
        var times = new List<double>();
        var running = Stopwatch.StartNew();
        for (var n = 0; times.Count < nodes.Length || running.Elapsed.TotalSeconds < 15; n++)
        {
            var began = running.Elapsed;
            for (var cursor = ""; cursor is not null; )
            {
                var path = $"/v1/sagas?status=stuck&cursor={cursor}";
                var page = (await nodes[n % nodes.Length].GetAsync(path, cancellationToken))!.Value;
                if (page.GetProperty("items").GetArrayLength() > 0)
                    throw new InvalidDataException("the database has stuck sagas, so their list is not empty");
                cursor = page.TryGetProperty("cursor", out var next) ? next.GetString() : null;
            }

            if (began.TotalSeconds >= 10)
                times.Add((running.Elapsed - began).TotalMilliseconds);
        }

        return times.Order().ElementAt(times.Count / 2);
    }

    /// <returns>How many milliseconds each timer fired late by its saga's history, in ascending order.</returns>
    private static async Task<List<double>> MeasureTimersAsync(
        OrderClient node,
        string definition,
        CancellationToken cancellationToken
    )
    {
        // They are spread over several rounds of the supervisor.
        for (var n = 0; n < Timers; n++)
        {
            await node.StartSagaAsync(definition, $"{definition}-{n}", cancellationToken);
            await Task.Delay(TimeSpan.FromMilliseconds(100), cancellationToken);
        }

        await Task.Delay(TimeSpan.FromSeconds(TimerSeconds), cancellationToken);
        var late = new List<double>();
        for (var n = 0; n < Timers; n++)
        {
            // A request that waits for the saga would wake it, so this one does not.
            var path = $"/v1/sagas/{definition}-{n}/history";
            JsonElement events;
            while (
                (events = (await node.GetAsync(path, cancellationToken))!.Value.GetProperty("events")).GetArrayLength()
                < 2
            )
            {
                if (DateTimeOffset.UtcNow - TimeOf(events[0]) > TimeSpan.FromSeconds(2 * TimerSeconds))
                    throw new InvalidDataException($"the timer of saga {definition}-{n} has not fired");
                await Task.Delay(TimeSpan.FromMilliseconds(200), cancellationToken);
            }

            late.Add((TimeOf(events[1]) - TimeOf(events[0]).AddSeconds(TimerSeconds)).TotalMilliseconds);
        }

        return [.. late.Order()];
    }

    private static DateTimeOffset TimeOf(JsonElement row) => row.GetProperty("at").GetDateTimeOffset();
}
