using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using GrainDb.OrleansApp;
using Xunit;

namespace GrainDb.Faults.Providers;

/// <summary>Three silos that hold their own nodes and their membership, with no other process.</summary>
public sealed class SilosUnderFaultsTests(ITestOutputHelper output) : IAsyncDisposable
{
    private const int Grains = 1000;
    private const int Callers = 24;

    private static readonly TimeSpan Duration = TimeSpan.FromMinutes(5);
    private static readonly int[] Reminded = [.. Enumerable.Range(0, Grains).Where(grain => grain % 25 == 0)];

    private readonly TemporaryDirectory _data = new();
    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(40) };
    private readonly List<AppSilo> _silos = [];
    private readonly ConcurrentBag<(int Grain, long Operation, int Count)> _acknowledged = [];
    private readonly ConcurrentDictionary<string, int> _failures = new();
    private readonly int _databasePort = TestPorts.Take();
    private long _operations;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task Counts_events_and_reminders_survive_kills_pauses_and_restarts()
    {
        await StartAsync();
        foreach (var grain in Reminded)
            (
                await _http.PostAsync($"{_silos[0].Url}/counters/{grain}/reminder", null, Token)
            ).EnsureSuccessStatusCode();

        using var enough = CancellationTokenSource.CreateLinkedTokenSource(Token);
        var load = Task.WhenAll(Enumerable.Range(0, Callers).Select(caller => CountAsync(caller, enough.Token)));
        try
        {
            var clock = Stopwatch.StartNew();
            for (var turn = 0; turn < 3 || clock.Elapsed < Duration; turn++)
            {
                await DisturbAsync(_silos[turn % 3], _silos[(turn + 1) % 3], fault: (turn + (turn / 3)) % 3);
                output.WriteLine($"{DateTime.Now:T}: {turn + 1} faults, {_acknowledged.Count} writes");
            }
        }
        finally
        {
            await enough.CancelAsync();
            await load;
        }

        foreach (var silo in _silos)
            await silo.DisposeAsync();
        await StartAllAsync();
        await RemindersFireAsync(_silos[0]);
        await CheckAsync();
        output.WriteLine($"failed calls: {string.Join(", ", _failures)}");
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var silo in _silos)
        {
            await silo.DisposeAsync();
            if (TestContext.Current.TestState?.Result == TestResult.Failed)
                TestContext.Current.AddAttachment($"{silo.Name}.log", silo.Log);
        }

        _http.Dispose();
        _data.Dispose();
    }

    private static bool Publishes(int grain) => grain % 2 == 1;

    private async Task StartAsync()
    {
        await using (var init = GrainDbProcess.Start(_data.Path, "init", "--data", _data["a"]))
            await init.EndsWellAsync(Token);

        int[] ports = [TestPorts.Take(), TestPorts.Take(), TestPorts.Take()];
        foreach (var (port, name) in ports.Zip(["a", "b", "c"]))
            _silos.Add(
                new(
                    name,
                    "Provider=own",
                    $"DataDirectory={_data[name]}",
                    $"ClusterPort={port}",
                    $"HttpPort={(name == "a" ? _databasePort : TestPorts.Take())}",
                    $"Join:0={string.Join(',', ports.Select(each => $"127.0.0.1:{each}"))}",
                    $"TokenFile={_data["a"]}/join.token"
                )
            );
        await StartAllAsync();

        // A new database begins on its first node alone.
        await UntilAsync(async () =>
            (await GetAsync<JsonNode>($"http://127.0.0.1:{_databasePort}/v1/ranges"))["ranges"]!
                .AsArray()
                .All(range =>
                    range!["replicas"]!.AsArray().Count(replica => (string?)replica!["state"] is "member" or "idle")
                    == 3
                )
        );
    }

    private async Task StartAllAsync()
    {
        foreach (var silo in _silos)
            await silo.StartAsync();
        await Task.WhenAll(_silos.Select(silo => silo.ReadyAsync()));
    }

    private async Task DisturbAsync(AppSilo silo, AppSilo other, int fault)
    {
        // Long enough for its ranges to get other leaders, and too short for its death.
        silo.Process.Pause();
        await Task.Delay(TimeSpan.FromSeconds(2), Token);
        silo.Process.Resume();
        await ProgressAsync(silo);

        Action[] faults = [silo.Process.Kill, silo.Process.Pause, silo.Process.Terminate];
        faults[fault]();
        if (fault == 2)
            await silo.Process.EndsWellAsync(Token);

        await UntilAsync(async () => !(await GetAsync<string[]>($"{other.Url}/silos")).Contains(silo.Name));
        await ProgressAsync(other);
        if (fault == 1)
        {
            // Its grains run on until it learns of its death, beside their successors.
            silo.Process.Resume();
            await silo.Process.ExitAsync(Token);
        }

        await silo.StartAsync();
        await silo.ReadyAsync();
    }

    private async Task ProgressAsync(AppSilo through)
    {
        var wanted = _acknowledged.Count + 500;
        await RemindersFireAsync(through);
        await UntilAsync(() => Task.FromResult(_acknowledged.Count >= wanted));
    }

    private Task RemindersFireAsync(AppSilo through) =>
        Task.WhenAll(
            Reminded.Select(async grain =>
            {
                var url = $"{through.Url}/counters/{grain}";
                var before = (await GetAsync<Tally>(url)).Reminders;
                await UntilAsync(
                    async () => (await GetAsync<Tally>(url)).Reminders > before,
                    $"the reminder of {grain}"
                );
            })
        );

    /// <summary>Each operation is sent once. Callers keep a pace, so that the listeners can follow.</summary>
    private async Task CountAsync(int caller, CancellationToken enough)
    {
        var random = new Random(Effort.FirstSeed + caller);
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        while (!enough.IsCancellationRequested && await pace.WaitForNextTickAsync(Token))
        {
            var (grain, operation) = (random.Next(Grains), Interlocked.Increment(ref _operations));
            try
            {
                using var answer = await _http.PostAsync(
                    $"{_silos[caller % 3].Url}/counters/{grain}/{operation}?publish={Publishes(grain)}",
                    null,
                    enough
                );
                var text = await answer.Content.ReadAsStringAsync(Token);
                if (answer.IsSuccessStatusCode)
                    _acknowledged.Add((grain, operation, int.Parse(text)));
                else
                    _failures.AddOrUpdate(text, 1, (_, count) => count + 1);
            }
            catch (Exception exception) when (IsSilence(exception))
            {
                _failures.AddOrUpdate("no answer", 1, (_, count) => count + 1);
            }
        }
    }

    private async Task CheckAsync()
    {
        var acknowledged = _acknowledged.ToLookup(write => write.Grain);
        await Parallel.ForAsync(0, Grains, Token, async (grain, _) =>
        {
            var stored = (await GetAsync<Tally>($"{_silos[0].Url}/counters/{grain}")).Operations;
            Assert.Distinct(stored);
            Assert.All(acknowledged[grain], write =>
                Assert.Equal(write.Operation, stored.ElementAtOrDefault(write.Count - 1))
            );
            if (!Publishes(grain))
                return;

            // This event comes after all others, also after one that has no state.
            var last = Interlocked.Increment(ref _operations);
            (
                await _http.PostAsync($"{_silos[0].Url}/counters/{grain}/{last}?publish=true", null, Token)
            ).EnsureSuccessStatusCode();
        });
        await Parallel.ForEachAsync(Enumerable.Range(0, Grains).Where(Publishes), Token, async (grain, _) =>
        {
            var stored = (await GetAsync<Tally>($"{_silos[0].Url}/counters/{grain}")).Operations;
            List<long> heard = [];
            await UntilAsync(async () =>
                (heard = (await GetAsync<Tally>($"{_silos[0].Url}/listeners/{grain}")).Operations).Contains(stored[^1])
            );
            Assert.Equal(stored, heard);
        });
        Assert.All(_silos, silo => Assert.DoesNotContain(Counter.Alarm, silo.Log, StringComparison.Ordinal));
    }

    private static bool IsSilence(Exception exception) =>
        exception is HttpRequestException or IOException or SocketException or OperationCanceledException;

    /// <summary>Orleans fails the calls to a silo that is down, so a reader repeats them.</summary>
    private async Task<T> GetAsync<T>(string url)
        where T : class
    {
        T? found = null;
        await UntilAsync(
            async () =>
            {
                try
                {
                    return (found = await _http.GetFromJsonAsync<T>(url, Token)) is not null;
                }
                catch (Exception exception) when (IsSilence(exception))
                {
                    return false;
                }
            },
            url
        );
        return found!;
    }

    private static async Task UntilAsync(
        Func<Task<bool>> isDone,
        [CallerArgumentExpression(nameof(isDone))] string what = ""
    )
    {
        var clock = Stopwatch.StartNew();
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(500));
        while (!await isDone() && await timer.WaitForNextTickAsync(Token))
            Assert.True(clock.Elapsed < Hanging.Limit, $"waited in vain for {what}");
    }
}
