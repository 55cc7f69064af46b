using GrainDb.Client.Http;

namespace GrainDb.Client.Tests;

public sealed class UpdateTests(ClusterFixture fixture)
{
    private readonly Keyspace<long> _numbers = fixture.Client.Keyspace("default", ShopJson.Default.Int64);

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Updates_at_the_same_time_all_count_and_keep_the_expiry_of_the_first()
    {
        var first = await _numbers.UpdateAsync("updated", Increment, TimeSpan.FromHours(1), Ending);

        var all = await Task.WhenAll(
            Enumerable.Range(0, 8).Select(_ => _numbers.UpdateAsync("updated", Increment, TimeSpan.FromDays(1), Ending))
        );

        Assert.NotNull(first.ExpiresAt);
        Assert.Equal(
            new("updated", 9, all.Max(entry => entry.Version)!, first.ExpiresAt),
            all.MaxBy(entry => entry.Value)
        );
        Assert.Equal(all.MaxBy(entry => entry.Value), await _numbers.GetAsync("updated", Ending));
    }

    [Fact]
    public async Task The_function_does_not_run_again_after_an_unknown_outcome()
    {
        await _numbers.PutAsync("uncertain", 1, cancellationToken: Ending);
        using var handler = new FirstPutLost(
            () => _numbers.PutAsync("uncertain", 10, cancellationToken: Ending),
            storesRefusals: false
        );
        using var client = new GrainDbClient(
            new Transport(ClusterFixture.OptionsFor(fixture.Cluster), handler, TimeProvider.System)
        );
        var runs = 0;

        var failure = await Assert.ThrowsAsync<GrainDbException>(() =>
            client.Keyspace<long>("default").UpdateAsync("uncertain", _ => ++runs, cancellationToken: Ending)
        );

        Assert.Equal((Outcome.Unknown, 1), (failure.Outcome, runs));
    }

    [Fact]
    public async Task The_function_runs_again_when_the_refusal_holds_for_the_lost_put_too()
    {
        await _numbers.PutAsync("settled", 1, cancellationToken: Ending);
        using var handler = new FirstPutLost(
            () => _numbers.PutAsync("settled", 10, cancellationToken: Ending),
            storesRefusals: true
        );
        using var client = new GrainDbClient(
            new Transport(ClusterFixture.OptionsFor(fixture.Cluster), handler, TimeProvider.System)
        );

        var stored = await client
            .Keyspace<long>("default")
            .UpdateAsync("settled", Increment, cancellationToken: Ending);

        Assert.Equal(11, stored.Value);
    }

    private static long Increment(Entry<long>? entry) => (entry?.Value ?? 0) + 1;

    /// <summary>Breaks the connection of the first put, while somebody else writes.</summary>
    private sealed class FirstPutLost(Func<Task> meanwhile, bool storesRefusals)
        : DelegatingHandler(new SocketsHttpHandler())
    {
        private bool _hasLost;

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            if (!storesRefusals)
                request.Headers.Remove("GrainDb-Earlier-Unanswered");
            if (request.Method != HttpMethod.Put || _hasLost)
                return await base.SendAsync(request, cancellationToken);
            _hasLost = true;
            await meanwhile();
            throw new IOException("reset");
        }
    }
}
