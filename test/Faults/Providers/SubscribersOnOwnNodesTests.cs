using GrainDb.OrleansApp;

namespace GrainDb.Faults.Providers;

/// <summary>Events wait while the only silo with their subscribers' class restarts.</summary>
public sealed class SubscribersOnOwnNodesTests : IAsyncDisposable
{
    private const int Streams = 32;

    private readonly OwnNodeSilos _cluster = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task Events_wait_while_the_only_silo_with_their_class_restarts()
    {
        await _cluster.StartAsync("Subscribers=true");
        var (first, home) = (_cluster.Silos[0], _cluster.Silos.Single(silo => silo.Name == Auditor.Home));
        home.Process.Terminate();
        await home.Process.ExitAsync(Token);

        await PublishAsync(1);
        await home.StartAsync();
        await home.ReadyAsync();
        await PublishAsync(2);

        for (var stream = 0; stream < Streams; stream++)
        {
            long[] heard = [];
            await OwnNodeSilos.UntilAsync(async () =>
                (heard = await _cluster.GetAsync<long[]>($"{home.Url}/auditors/{stream}")).Contains(2)
            );
            Assert.Equal([1, 2], heard);
        }

        async Task PublishAsync(int number)
        {
            for (var stream = 0; stream < Streams; stream++)
                await OwnNodeSilos.UntilAsync(async () =>
                {
                    using var answer = await _cluster.Http.PostAsync(
                        $"{first.Url}/numbers/{stream}/{number}",
                        null,
                        Token
                    );
                    return answer.IsSuccessStatusCode;
                });
        }
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();
}
