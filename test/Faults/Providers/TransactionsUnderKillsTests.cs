using GrainDb.OrleansApp;
using static GrainDb.Faults.Providers.OwnNodeSilos;

namespace GrainDb.Faults.Providers;

/// <summary>
/// Orleans' own transactions move money within pairs of grains, with each of Orleans' serializers. A kill leaves some
/// of them committed at one grain and only prepared at the other, and Orleans must finish those from the storage.
/// </summary>
public sealed class TransactionsUnderKillsTests(ITestOutputHelper output) : IAsyncDisposable
{
    private const int PairsOfEachKind = 6;

    private readonly OwnNodeSilos _cluster = new();
    private readonly Pair[] _pairs =
    [
        .. Purse.Kinds.SelectMany(kind =>
            Enumerable.Range(0, PairsOfEachKind).Select(number => new Pair(kind, number))
        ),
    ];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task Each_pair_keeps_its_sum_and_its_confirmed_transfers()
    {
        await _cluster.StartAsync("Transactions=true");
        using var enough = CancellationTokenSource.CreateLinkedTokenSource(Token);
        var load = Task.WhenAll(_pairs.Select(pair => TransferAsync(pair, enough.Token)));
        try
        {
            await ProgressAsync();
            foreach (var silo in _cluster.Silos)
            {
                await silo.DisposeAsync();
                await silo.StartAsync();
                await silo.ReadyAsync();
                await ProgressAsync();
            }
        }
        finally
        {
            await enough.CancelAsync();
            await load;
        }

        var wrong = new List<string>();
        foreach (var pair in _pairs)
        {
            var balances = await _cluster.GetAsync<long[]>(UrlOf(pair, amount: 0));
            var (paid, received) = (-balances[0], balances[1]);
            var line = $"{pair}: {paid} paid, {received} received";
            output.WriteLine(line);
            if (paid != received || paid < pair.Confirmed || paid > pair.Sent)
                wrong.Add(line);
        }

        Assert.Empty(wrong);
        Assert.All(_cluster.Silos, silo => Assert.DoesNotMatch(@"\[970[34]\]", silo.Log));
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    private string UrlOf(Pair pair, int amount) =>
        $"{_cluster.Silos[pair.Number % _cluster.Silos.Count].Url}/transfers/{pair.Kind}/{pair.Number}/{amount}";

    private Task ProgressAsync() =>
        Task.WhenAll(
            _pairs.Select(pair =>
            {
                var wanted = pair.Confirmed + 10;
                return UntilAsync(
                    () => Task.FromResult(pair.Confirmed >= wanted),
                    $"transfers of {pair.Kind} {pair.Number}"
                );
            })
        );

    private async Task TransferAsync(Pair pair, CancellationToken enough)
    {
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        while (!enough.IsCancellationRequested && await pace.WaitForNextTickAsync(Token))
        {
            pair.Sent++;
            try
            {
                using var answer = await _cluster.Http.PostAsync(UrlOf(pair, amount: 1), null, Token);
                if (answer.IsSuccessStatusCode)
                    pair.Confirmed++;
            }
            catch (Exception exception) when (IsSilence(exception))
            {
                // It may be committed or not.
            }
        }
    }

    private sealed record Pair(string Kind, int Number)
    {
        public int Sent { get; set; }

        public int Confirmed { get; set; }
    }
}
