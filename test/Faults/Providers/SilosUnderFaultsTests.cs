using System.Collections.Concurrent;
using System.Diagnostics;
using GrainDb.Faults.Scenarios;
using GrainDb.OrleansApp;
using static GrainDb.Faults.Providers.OwnNodeSilos;

namespace GrainDb.Faults.Providers;

/// <summary>
/// Three silos that hold their own nodes and their membership, with no other process. They are killed, paused and
/// restarted in turn. No acknowledged write of a grain is lost or doubled, each state that publishes has its event, and
/// reminders go on firing.
/// </summary>
public sealed class SilosUnderFaultsTests(ITestOutputHelper output) : IAsyncDisposable
{
    private const int Grains = 1000;
    private const int Callers = 24;

    private static readonly int[] Reminded = [.. Enumerable.Range(0, Grains).Where(grain => grain % 25 == 0)];

    private readonly OwnNodeSilos _cluster = new();
    private readonly ConcurrentBag<(int Grain, long Operation, int Count)> _acknowledged = [];
    private readonly ConcurrentDictionary<string, int> _failures = new();
    private long _operations;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task Counts_events_and_reminders_survive_kills_pauses_and_restarts()
    {
        await _cluster.StartAsync();
        foreach (var grain in Reminded)
            (
                await _cluster.Http.PostAsync($"{_cluster.Silos[0].Url}/counters/{grain}/reminder", null, Token)
            ).EnsureSuccessStatusCode();

        using var enough = CancellationTokenSource.CreateLinkedTokenSource(Token);
        var load = Task.WhenAll(Enumerable.Range(0, Callers).Select(caller => CountAsync(caller, enough.Token)));
        try
        {
            var clock = Stopwatch.StartNew();
            for (var turn = 0; turn < 3 || clock.Elapsed < FaultRun.Duration; turn++)
            {
                await DisturbAsync(
                    _cluster.Silos[turn % 3],
                    _cluster.Silos[(turn + 1) % 3],
                    fault: (turn + (turn / 3)) % 3
                );
                output.WriteLine($"{DateTime.Now:T}: {turn + 1} faults, {_acknowledged.Count} writes");
            }
        }
        finally
        {
            await enough.CancelAsync();
            await load;
        }

        foreach (var silo in _cluster.Silos)
            await silo.DisposeAsync();
        await _cluster.StartAllAsync();
        await RemindersFireAsync(_cluster.Silos[0]);
        await CheckAsync();
        output.WriteLine($"failed calls: {string.Join(", ", _failures)}");
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    private static bool Publishes(int grain) => grain % 2 == 1;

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

        await UntilAsync(async () => !(await _cluster.GetAsync<string[]>($"{other.Url}/silos")).Contains(silo.Name));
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
                var before = (await _cluster.GetAsync<Tally>(url)).Reminders;
                await UntilAsync(
                    async () => (await _cluster.GetAsync<Tally>(url)).Reminders > before,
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
                using var answer = await _cluster.Http.PostAsync(
                    $"{_cluster.Silos[caller % 3].Url}/counters/{grain}/{operation}?publish={Publishes(grain)}",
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
            var stored = (await _cluster.GetAsync<Tally>($"{_cluster.Silos[0].Url}/counters/{grain}")).Operations;
            Assert.Distinct(stored);
            Assert.All(acknowledged[grain], write =>
                Assert.Equal(write.Operation, stored.ElementAtOrDefault(write.Count - 1))
            );
            if (!Publishes(grain))
                return;

            // This event comes after all others, also after one that has no state.
            var last = Interlocked.Increment(ref _operations);
            (
                await _cluster.Http.PostAsync(
                    $"{_cluster.Silos[0].Url}/counters/{grain}/{last}?publish=true",
                    null,
                    Token
                )
            ).EnsureSuccessStatusCode();
        });
        await Parallel.ForEachAsync(Enumerable.Range(0, Grains).Where(Publishes), Token, async (grain, _) =>
        {
            var stored = (await _cluster.GetAsync<Tally>($"{_cluster.Silos[0].Url}/counters/{grain}")).Operations;
            List<long> heard = [];
            await UntilAsync(async () =>
                (
                    heard = (await _cluster.GetAsync<Tally>($"{_cluster.Silos[0].Url}/listeners/{grain}")).Operations
                ).Contains(stored[^1])
            );
            Assert.Equal(stored, heard);
        });
        Assert.All(_cluster.Silos, silo => Assert.DoesNotContain(Counter.Alarm, silo.Log, StringComparison.Ordinal));
    }
}
