namespace GrainDb.Client.Tests;

public abstract class SagaTests(ClusterFixture fixture)
{
    private readonly SagaClient _sagas = fixture.Client.Sagas;

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_saga_that_waits_for_a_signal_can_be_undone()
    {
        var started = await StartAsync("undone", 1);
        Assert.Equal(("undone", "sale", 1, null), (started.Id, started.Definition, started.Version, started.EndedAt));

        await _sagas.CancelAsync("undone", Ending);
        var ended = await _sagas.WaitAsync("undone", Ending);

        Assert.Equal("compensated", ended.Status);
        Assert.False(ended.IsCompleted);
        Assert.Equal(ended, await _sagas.GetAsync("undone", Ending));
    }

    [Fact]
    public async Task A_signal_completes_a_saga()
    {
        await StartAsync("paid", 1);

        await _sagas.SignalAsync("paid", "paid", "by card", ShopJson.Default.String, Ending);

        Assert.True((await _sagas.WaitAsync("paid", Ending)).IsCompleted);
    }

    [Fact]
    public async Task A_saga_starts_once_for_its_id()
    {
        await StartAsync("once", 1);
        await StartAsync("once", 1);

        var exception = await Assert.ThrowsAsync<GrainDbException>(() => StartAsync("once", 2));

        Assert.Equal("idempotency_mismatch", exception.Code);
    }

    private Task<Saga> StartAsync(string id, int apples) =>
        _sagas.StartAsync("sale", id, new Basket([new("apple", apples)]), ShopJson.Default.Basket, Ending);

    [Collection(nameof(SiloFixture))]
    public sealed class InSilo(SiloFixture silos) : SagaTests(silos);

    public sealed class OverHttp(ClusterFixture cluster) : SagaTests(cluster);
}
