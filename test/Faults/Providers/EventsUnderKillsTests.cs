using System.Collections.Concurrent;
using GrainDb.OrleansApp;
using static GrainDb.Faults.Providers.OwnNodeSilos;

namespace GrainDb.Faults.Providers;

/// <summary>
/// Three silos hold the database, and the silo of another cluster calls them over HTTP. So each journaled grain has two
/// activations, and a kill takes grains, leaders and answers at once. Each confirmed event must be stored once,
/// together with the other events of its call.
/// </summary>
public sealed class EventsUnderKillsTests(ITestOutputHelper output) : IAsyncDisposable
{
    private const int Grains = 12;
    private const int Together = 3;

    private static readonly string[] Settings = ["Events=true", "SnapshotEvery=20"];

    private readonly OwnNodeSilos _cluster = new();
    private readonly ConcurrentBag<(AppSilo Through, int Grain, long Amount, int Last)> _confirmed = [];
    private long _sent;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task Each_confirmed_event_is_stored_once_and_with_those_of_its_call()
    {
        await _cluster.StartAsync(Settings);
        await using var remote = new AppSilo(
            "remote",
            ["Provider=graindb", $"Connection={_cluster.Connection}", "Orleans:ClusterId=remote", .. Settings]
        );
        await remote.StartAsync();
        await remote.ReadyAsync();
        AppSilo[] silos = [.. _cluster.Silos, remote];

        using var enough = CancellationTokenSource.CreateLinkedTokenSource(Token);
        var load = Task.WhenAll(
            Enumerable.Range(0, 8).Select(caller => DepositAsync(silos[caller % silos.Length], caller, enough.Token))
        );
        try
        {
            await ProgressAsync(silos);
            foreach (var silo in silos)
            {
                await silo.DisposeAsync();
                await silo.StartAsync();
                await silo.ReadyAsync();
                await ProgressAsync(silos);
            }
        }
        finally
        {
            await enough.CancelAsync();
            await load;
        }

        await CheckAsync(silos[0]);
        await CheckAsync(remote);
        output.WriteLine($"{_confirmed.Count} of {_sent} calls were confirmed");

        // No grain has given up, or found a snapshot that does not fit its events.
        Assert.Empty(silos.SelectMany(silo => silo.Log.Split('\n')).Where(IsAlarm).Take(1));

        static bool IsAlarm(string line) =>
            line.Contains("[9721]", StringComparison.Ordinal) || line.Contains("[9723]", StringComparison.Ordinal);
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    private Task ProgressAsync(AppSilo[] silos) =>
        Task.WhenAll(
            silos.Select(silo =>
            {
                var wanted = _confirmed.Count(call => call.Through == silo) + 30;
                return UntilAsync(
                    () => Task.FromResult(_confirmed.Count(call => call.Through == silo) >= wanted),
                    $"deposits through {silo.Name}"
                );
            })
        );

    /// <summary>Each amount is sent once.</summary>
    private async Task DepositAsync(AppSilo silo, int caller, CancellationToken enough)
    {
        var random = new Random(Effort.FirstSeed + caller);
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        while (!enough.IsCancellationRequested && await pace.WaitForNextTickAsync(Token))
        {
            var (grain, amount) = (random.Next(Grains), Interlocked.Increment(ref _sent));
            try
            {
                using var answer = await _cluster.Http.PostAsync(
                    $"{silo.Url}/accounts/{grain}/{amount}?times={Together}",
                    null,
                    enough
                );
                if (answer.IsSuccessStatusCode)
                    _confirmed.Add((silo, grain, amount, int.Parse(await answer.Content.ReadAsStringAsync(Token))));
            }
            catch (Exception exception) when (IsSilence(exception))
            {
                // Its events may be stored or not.
            }
        }
    }

    private async Task CheckAsync(AppSilo through)
    {
        for (var grain = 0; grain < Grains; grain++)
        {
            var (sum, amounts) = await _cluster.GetAsync<Statement>($"{through.Url}/accounts/{grain}");
            Assert.Equal(amounts.Sum(), sum);
            Assert.Equal(amounts.Distinct().SelectMany(amount => Enumerable.Repeat(amount, Together)), amounts);
            Assert.All(_confirmed.Where(call => call.Grain == grain), call =>
                Assert.Equal(call.Amount, amounts.ElementAtOrDefault(call.Last - 1))
            );
        }
    }
}
