using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using GrainDb.Client;
using GrainDb.Faults.Clusters;
using GrainDb.Faults.Scenarios;

namespace GrainDb.Faults.Keys;

/// <summary>No call of <see cref="GrainDbClient"/> that said <c>NotApplied</c> or "no" has an effect.</summary>
public sealed class ClientOutcomesTests : IDisposable
{
    private const int LeastKills = 15;

    private readonly ConcurrentBag<(ClientWrite Write, string Name, Said Said)> _calls = [];
    private readonly ConcurrentDictionary<int, Task> _preparations = [];
    private readonly SemaphoreSlim _ended = new(0);
    private volatile Task _restart = Task.CompletedTask;
    private volatile bool _stops;

    private enum Said
    {
        Yes,
        No,
        NotApplied,
        Unknown,
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _ended.Dispose();

    [LongFact]
    public async Task Through_kills_of_the_server_under_every_kind_of_write()
    {
        using var directory = new TemporaryDirectory();
        var url = $"http://127.0.0.1:{TestPorts.Take()}";
        var environment = ClientWrites.NewEnvironment();
        var server = Start();
        try
        {
            await ReadyAsync();

            // One client gives up while the server is down, and the other repeats its calls at the next one.
            using var hasty = new GrainDbClient(
                new GrainDbClientOptions { Endpoints = [url], Timeout = TimeSpan.FromMilliseconds(400) }
            );
            using var steady = new GrainDbClient($"{url};Timeout=60");
            var writes = (await ClientWrites.CreateAsync(url, steady, Token)).All().ToList();
            var workers = writes.Select((write, index) => WorkAsync(write, index, [hasty, hasty, steady])).ToList();
            var kills = 0;
            for (var clock = Stopwatch.StartNew(); kills < LeastKills || clock.Elapsed < FaultRun.Duration; kills++)
            {
                // Workers end early only by failing.
                await await Task.WhenAny([.. workers, CallsEndAsync(2 * writes.Count)]).WaitAsync(Hanging.Limit, Token);
                var restart = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                _restart = restart.Task;
                await server.DisposeAsync(); // kill -9
                server = Start();
                await ReadyAsync();

                // Quick calls decide when the next kill comes, so a slow preparation could be cut off each time.
                await Task.WhenAll(_preparations.Values);
                restart.SetResult();
                if (kills % 10 == 9)
                    Report.Say($"{kills + 1} kills, {_calls.Count} calls");
            }

            _stops = true;
            await Task.WhenAll(workers);
            var (broken, doubted) = (
                await WithEffectAsync(Said.No, Said.NotApplied),
                await WithEffectAsync(Said.Unknown)
            );
            Report.Say(
                $"{kills} kills, {writes.Count} kinds of writes: "
                    + string.Join(", ", _calls.CountBy(call => call.Said).Select(said => $"{said.Value} {said.Key}"))
                    + $"; of the unknown, {doubted.Count} of {doubted.CountBy(call => call.Kind).Count()} kinds applied"
            );
            Assert.True(broken.Count == 0, string.Join('\n', broken));
            Assert.NotEmpty(doubted); // else no kill came between an effect and its answer
            Assert.Contains(_calls, call => call.Said == Said.NotApplied);
            Assert.Empty(writes.Except(_calls.Where(call => call.Said <= Said.No).Select(call => call.Write)));
            foreach (var (write, name, _) in _calls.Where(call => call.Said == Said.Yes).DistinctBy(call => call.Write))
                Assert.True(write.UndoesItself || await write.HasEffect(name), $"{write.Kind} shows no effect");
        }
        finally
        {
            _stops = true;
            await server.DisposeAsync();
        }

        GrainDbProcess Start() =>
            GrainDbProcess.Start(
                directory.Path,
                environment,
                "--nodes",
                "1",
                "--data",
                directory["data"],
                "--http",
                url
            );

        Task ReadyAsync() => server.AnswersAsync($"{url}/health/ready", HttpStatusCode.OK, Token);
    }

    [LongFact]
    public async Task When_a_paused_node_goes_on_with_the_first_attempts()
    {
        await using var cluster = await FaultCluster.StartAsync(3, new LoopbackNetwork(), null, Token);
        var paused = cluster.Nodes[0];
        using var steady = new GrainDbClient($"{cluster.Nodes[1].Url};Timeout=60");
        var writes = (await ClientWrites.CreateAsync(cluster.Nodes[1].Url, steady, Token)).Refused().ToList();
        var names = writes.Select((_, index) => $"paused-{index}").ToList();
        await Task.WhenAll(writes.Zip(names, (write, name) => write.Prepare(name)));

        // A client each, so that every call begins at the node that hangs.
        var clients = writes.ConvertAll(_ => new GrainDbClient(
            $"{paused.Url},{cluster.Nodes[1].Url};PreferNearest=false"
        ));
        try
        {
            await Task.WhenAll(clients.Select(client => client.ListKeyspacesAsync(Token)));
            paused.Pause();
            await Task.WhenAll(writes.Select((write, index) => CallAsync(write, names[index], clients[index])));
        }
        finally
        {
            paused.Resume();
            clients.ForEach(client => client.Dispose());
        }

        // A node that stops answers its requests first, so none is left afterwards.
        await paused.ReadyAsync(Token);
        await paused.StopAsync(Token);

        Assert.Empty(await WithEffectAsync(Said.No, Said.NotApplied));
        Assert.Contains(_calls, call => call.Said == Said.No);
    }

    /// <summary>Waits until so many more calls have been answered.</summary>
    private async Task CallsEndAsync(int calls)
    {
        for (var left = _ended.CurrentCount + calls; left > 0; left--)
            await _ended.WaitAsync(Token);
    }

    private async Task WorkAsync(ClientWrite write, int index, GrainDbClient[] clients)
    {
        for (var round = 0; !_stops; round++)
        {
            var name = $"w{index}-{round}";
            await (_preparations[index] = write.Prepare(name));
            await CallAsync(write, name, clients[(index + round) % clients.Length]);

            // Calls that find no server prove little, and would slow its start.
            await _restart;
        }
    }

    private async Task CallAsync(ClientWrite write, string name, GrainDbClient client)
    {
        Said said;
        try
        {
            said = await write.Call(client, name) ? Said.Yes : Said.No;
        }
        catch (GrainDbException failed)
        {
            said = failed.Outcome == Outcome.NotApplied ? Said.NotApplied : Said.Unknown;
        }

        _calls.Add((write, name, said));
        if (said is Said.Yes or Said.No)
            _ended.Release();
        if (said is Said.No or Said.NotApplied)
            await write.Tempt(name);
    }

    private async Task<List<(string Kind, string Name, Said Said)>> WithEffectAsync(params Said[] answers)
    {
        var found = new List<(string, string, Said)>();
        foreach (var (write, name, said) in _calls.Where(call => answers.Contains(call.Said)))
        {
            if (await write.HasEffect(name))
                found.Add((write.Kind, name, said));
        }

        return found;
    }
}
