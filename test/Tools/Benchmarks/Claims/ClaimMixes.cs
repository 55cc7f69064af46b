using System.Net;
using GrainDb.Client;
using GrainDb.Server;
using GrainDb.Simulation.Claims;
using GrainDb.Support;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace GrainDb.Benchmarks.Claims;

/// <summary>
/// Runs each <see cref="CallerMix"/> with claims and without, in turn, and prints what each kind of caller gets. A key
/// that has not counted its commits ends the program.
/// </summary>
/// <param name="mixes">Their names; empty for all.</param>
/// <param name="rounds">How often each runs in each way.</param>
/// <param name="round">How long.</param>
/// <param name="output">Gets the table.</param>
internal sealed class ClaimMixes(string[] mixes, int rounds, TimeSpan round, TextWriter output)
{
    /// <summary>Its callers use most of the code, so it runs first to have that compiled.</summary>
    private static readonly CallerMix WarmUp = new(
        "warm-up",
        [
            .. CallerMix.All.Single(mix => mix.Name == "updates").Kinds,
            new("puts", 1, CallerWork.Put, new MixKey("accounts", "busy")),
        ]
    );

    /// <returns>Whether no kind is much worse off with claims.</returns>
    public async Task<bool> RunOnClientAsync(string endpoints)
    {
        var clients = CallerMix
            .All.Select(mix => mix.Connections)
            .Distinct()
            .ToDictionary(
                most => most,
                most => new GrainDbClient(
                    new GrainDbClientOptions
                    {
                        Endpoints = [.. endpoints.Split(',')],
                        ConfigureHandler = handler => handler.MaxConnectionsPerServer = most,
                    }
                )
            );
        foreach (var keyspace in CallerMix.Keyspaces)
            await clients[WarmUp.Connections].CreateKeyspaceAsync(keyspace);
        var isFair = await RunAsync((mix, usesClaims) => new ClientProgram(clients[mix.Connections], usesClaims));
        foreach (var client in clients.Values)
            client.Dispose();
        return isFair;
    }

    /// <inheritdoc cref="RunOnClientAsync"/>
    public async Task<bool> RunInSiloAsync()
    {
        using var data = new TemporaryDirectory();
        var (builder, port) = (Host.CreateEmptyApplicationBuilder(settings: null), TestPorts.Take());
        builder.UseOrleans(silo =>
            silo.UseLocalhostClustering(port, gatewayPort: 0, new IPEndPoint(IPAddress.Loopback, port))
                .AddGrainDb(options =>
                    (options.Node, options.DataDirectory, options.Bootstrap) = ("a", data.Path, ["a"])
                )
        );
        using var host = builder.Build();
        await host.StartAsync();
        var database = host.Services.GetRequiredService<GrainDbClient>();
        foreach (var keyspace in CallerMix.Keyspaces)
            await database.CreateKeyspaceAsync(keyspace);
        var isFair = await RunAsync((_, usesClaims) => new ClientProgram(database, usesClaims));
        await host.StopAsync();
        return isFair;
    }

    private async Task<bool> RunAsync(Func<CallerMix, bool, IMixProgram> programFor)
    {
        foreach (var usesClaims in (bool[])[true, false, true])
            await RoundAsync(WarmUp, programFor(WarmUp, usesClaims));
        Print("mix", "kind", "callers", "a second", "without", "ratio", "slowest", "without", "");
        var isFair = true;
        foreach (var mix in CallerMix.All.Where(mix => mixes is [] || mixes.Contains(mix.Name)))
        {
            var (with, without) = (new List<MixRound>(), new List<MixRound>());
            for (var number = 0; number < 2 * rounds; number++)
            {
                var usesClaims = number % 4 is 1 or 2; // neither way always comes first
                (usesClaims ? with : without).Add(await RoundAsync(mix, programFor(mix, usesClaims)));
            }

            foreach (var kind in mix.Kinds)
            {
                var harm = mix.FindWorseOff(kind, each => CommitsOf(each, with), each => CommitsOf(each, without));
                var seconds = rounds * round.TotalSeconds * (kind.During.Until - kind.During.From);
                Print(
                    mix.Name,
                    kind.Name,
                    kind.Patience is null ? $"{kind.Callers}" : "-",
                    $"{CommitsOf(kind, with) / seconds:0.0}",
                    $"{CommitsOf(kind, without) / seconds:0.0}",
                    CommitsOf(kind, without) == 0
                        ? "-"
                        : $"{(double)CommitsOf(kind, with) / CommitsOf(kind, without):0.00}",
                    $"{with.Max(each => each.SlowestOf(kind)).TotalMilliseconds:0} ms",
                    $"{without.Max(each => each.SlowestOf(kind)).TotalMilliseconds:0} ms",
                    harm ?? ""
                );
                isFair &= harm is null;
            }
        }

        return isFair;

        static long CommitsOf(CallerKind kind, List<MixRound> all) => all.Sum(each => each.CommitsOf(kind));
    }

    private async Task<MixRound> RoundAsync(CallerMix mix, IMixProgram program)
    {
        var run = new MixRound(mix, program, $"{Guid.NewGuid():N}/", TimeProvider.System);
        await run.RunAsync(round);
        return await run.FindWrongCountAsync() is { } wrong ? throw new InvalidOperationException(wrong) : run;
    }

    private void Print(params object[] cells) =>
        output.WriteLine(
            string.Format(null, "{0,-16} {1,-10} {2,7} {3,9} {4,9} {5,7} {6,9} {7,9}  {8}", cells).TrimEnd()
        );
}
