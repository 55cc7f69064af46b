using GrainDb.Client.Http;
using GrainDb.Updates;

namespace GrainDb.Client.Tests;

public abstract class UpdateTests(ClusterFixture fixture)
{
    private readonly Keyspace<long> _numbers = fixture.Client.Keyspace("default", ShopJson.Default.Int64);

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    private ClusterFixture Fixture => fixture;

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
    public async Task A_class_that_was_written_before_the_skip_can_skip()
    {
        IKeyspace<long> numbers = new Forwarding(_numbers);

        Assert.Null(await numbers.UpdateOrSkipAsync("skipped", _ => Update.Skip, null, Ending));
        var stored = await numbers.UpdateOrSkipAsync("skipped", found => found is null ? 7 : Update.Skip, null, Ending);

        Assert.Equal(7, stored!.Value);
        Assert.Equal(stored, await numbers.UpdateOrSkipAsync("skipped", _ => Update.Skip, null, Ending));
        Assert.Equal(stored, await _numbers.GetAsync("skipped", Ending));
    }

    [Fact]
    public async Task Null_is_a_value_and_no_skip()
    {
        var texts = fixture.Client.Keyspace<string?>("default");

        await texts.UpdateOrSkipAsync("nulled", found => found is null ? (string?)null : Update.Skip, null, Ending);

        Assert.True(await texts.ExistsAsync("nulled", Ending));
    }

    private static long Increment(Entry<long>? entry) => (entry?.Value ?? 0) + 1;

    /// <summary>Has only the members of 0.5.0.</summary>
    private sealed class Forwarding(Keyspace<long> real) : IKeyspace<long>
    {
        public string Name => real.Name;

        public Task<Entry<long>> UpdateAsync(
            Key key,
            Func<Entry<long>?, long> change,
            TimeSpan? ttl = null,
            CancellationToken cancellationToken = default
        ) => real.UpdateAsync(key, change, ttl, cancellationToken);

        public Task<Entry<long>?> GetAsync(Key key, CancellationToken cancellationToken = default) =>
            real.GetAsync(key, cancellationToken);

        public Task<IReadOnlyList<Entry<long>?>> GetManyAsync(
            IReadOnlyList<Key> keys,
            CancellationToken cancellationToken = default
        ) => real.GetManyAsync(keys, cancellationToken);

        public Task<bool> ExistsAsync(Key key, CancellationToken cancellationToken = default) =>
            real.ExistsAsync(key, cancellationToken);

        public Task<string> PutAsync(
            Key key,
            long value,
            TimeSpan? ttl = null,
            CancellationToken cancellationToken = default
        ) => real.PutAsync(key, value, ttl, cancellationToken);

        public Task<string?> TryAddAsync(
            Key key,
            long value,
            TimeSpan? ttl = null,
            CancellationToken cancellationToken = default
        ) => real.TryAddAsync(key, value, ttl, cancellationToken);

        public Task<string?> TryUpdateAsync(
            Key key,
            long value,
            string version,
            TimeSpan? ttl = null,
            CancellationToken cancellationToken = default
        ) => real.TryUpdateAsync(key, value, version, ttl, cancellationToken);

        public Task DeleteAsync(Key key, CancellationToken cancellationToken = default) =>
            real.DeleteAsync(key, cancellationToken);

        public Task<bool> DeleteIfExistsAsync(Key key, CancellationToken cancellationToken = default) =>
            real.DeleteIfExistsAsync(key, cancellationToken);

        public Task<bool> TryDeleteAsync(Key key, string version, CancellationToken cancellationToken = default) =>
            real.TryDeleteAsync(key, version, cancellationToken);

        public Task<Page<long>> ScanPageAsync(
            KeyRange range,
            int limit,
            string? cursor = null,
            CancellationToken cancellationToken = default
        ) => real.ScanPageAsync(range, limit, cursor, cancellationToken);
    }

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

    [Collection(nameof(SiloFixture))]
    public sealed class InSilo(SiloFixture silos) : UpdateTests(silos);

    public sealed class OverHttp(ClusterFixture cluster) : UpdateTests(cluster)
    {
        [Fact]
        public async Task The_function_does_not_run_again_after_an_unknown_outcome()
        {
            await _numbers.PutAsync("uncertain", 1, cancellationToken: Ending);
            using var handler = new FirstPutLost(
                () => _numbers.PutAsync("uncertain", 10, cancellationToken: Ending),
                storesRefusals: false
            );
            using var client = new GrainDbClient(
                new Transport(ClusterFixture.OptionsFor(Fixture.Cluster), handler, TimeProvider.System)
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
                new Transport(ClusterFixture.OptionsFor(Fixture.Cluster), handler, TimeProvider.System)
            );

            var stored = await client
                .Keyspace<long>("default")
                .UpdateAsync("settled", Increment, cancellationToken: Ending);

            Assert.Equal(11, stored.Value);
        }
    }
}
