using System.Net;
using GrainDb.Client.Caching;
using GrainDb.Client.Http;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Client.Tests;

public sealed class CacheTests : IDisposable
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly FakeTimeProvider _time = new();
    private readonly string _prefix = $"{Guid.NewGuid():N}/";
    private readonly ServiceProvider _services;
    private readonly IDistributedCache _cache;
    private readonly EventualKeyspace<Blob> _stored;
    private readonly HttpClient _http;
    private readonly GrainDbClientOptions _options;

    public CacheTests(ClusterFixture fixture)
    {
        _services = new ServiceCollection()
            .AddSingleton(fixture.Client)
            .AddSingleton<TimeProvider>(_time)
            .AddGrainDbCache(options => (options.Prefix, options.Timeout) = (_prefix, TimeSpan.FromSeconds(60)))
            .BuildServiceProvider();
        _cache = _services.GetRequiredService<IDistributedCache>();
        _stored = fixture.Client.EventualKeyspace("cache");
        _http = fixture.Cluster.Nodes[0].Http;
        _options = ClusterFixture.OptionsFor(fixture.Cluster);
    }

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    private long Now => _time.GetUtcNow().ToUnixTimeMilliseconds();

    public void Dispose() => _services.Dispose();

    [Fact]
    public void A_value_is_stored_replaced_and_removed()
    {
        _cache.Remove("key");
        _cache.Refresh("key");
        Assert.Null(_cache.Get("key"));
        _cache.Set("key", [0, 255]);
        Assert.Equal([0, 255], _cache.Get("key"));
        _cache.Set("key", [], new() { SlidingExpiration = TimeSpan.MaxValue });
        Assert.Equal(0, _cache.Get("key")?.Length);
        _cache.Remove("key");
        Assert.Null(_cache.Get("key"));
    }

    [Fact]
    public async Task An_entry_ends_at_its_absolute_expiration_and_the_database_will_drop_it()
    {
        await SetAsync("value", new() { AbsoluteExpiration = _time.GetUtcNow() + Hour });

        using var stored = await _http.GetAsync(new Uri($"/v1/kv/cache/{_prefix}key", UriKind.Relative), Ending);
        Assert.True(stored.Headers.Contains("GrainDb-Expires-At"));
        Assert.Equal("value", await GetAfterAsync(59));
        Assert.Null(await GetAfterAsync(1));
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() =>
            SetAsync("late", new() { AbsoluteExpiration = _time.GetUtcNow() })
        );
    }

    [Fact]
    public async Task Reads_and_refreshes_extend_a_sliding_entry_up_to_its_absolute_expiration()
    {
        await SetAsync("value", new() { SlidingExpiration = Hour, AbsoluteExpirationRelativeToNow = 3 * Hour });

        Assert.Equal("value", await GetAfterAsync(59));
        _time.Advance(TimeSpan.FromMinutes(59));
        await _cache.RefreshAsync("key", Ending);
        Assert.Equal("value", await GetAfterAsync(59));
        Assert.Null(await GetAfterAsync(3));
    }

    [Fact]
    public async Task An_early_read_writes_nothing_and_an_unused_entry_ends()
    {
        await SetAsync("value", new() { SlidingExpiration = Hour });
        var before = await FindAsync();

        Assert.Equal("value", await GetAfterAsync(5));
        Assert.Equal(before.Values[0], (await FindAsync()).Values[0]);
        Assert.Null(await GetAfterAsync(61));
    }

    [Theory]
    [InlineData("new")]
    [InlineData(null)]
    public async Task A_late_renewal_of_another_program_does_not_bring_an_old_value_back(string? next)
    {
        await SetAsync("old", new() { SlidingExpiration = Hour });
        _time.Advance(Hour / 2);
        var seen = await FindAsync();
        var renewal = CacheEntry.Choose(seen.Values, Now)!.Renew(Now);

        await (
            next is null
                ? _cache.RemoveAsync("key", Ending)
                : SetAsync(next, new() { AbsoluteExpirationRelativeToNow = TimeSpan.FromMinutes(1) })
        );
        await _stored.PutAsync($"{_prefix}key", renewal.Encode(), seen.Context, renewal.TimeToLive(Now), Ending);

        Assert.Equal(next, await GetAfterAsync(0));
        Assert.Null(await GetAfterAsync(2));
    }

    [Fact]
    public void Successors_stay_stored_for_as_long_as_a_renewal_of_the_old_entry_could_live()
    {
        var old = CacheEntry.Create([1], new() { SlidingExpiration = Hour }, Now);
        var second = CacheEntry
            .Create([2], new() { AbsoluteExpirationRelativeToNow = Hour / 2 }, Now)
            .Replacing([old.Encode()], Now);

        Assert.Equal(
            old.Renew(Now).TimeToLive(Now),
            CacheEntry.Removed.Replacing([second.Encode()], Now).TimeToLive(Now)
        );
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(1000, 1000)]
    [InlineData(null, 7 * 24)]
    public void A_removal_stays_stored_until_a_copy_of_the_entry_would_expire_or_else_for_a_week(
        int? hours,
        int storedHours
    )
    {
        var old = CacheEntry.Create([1], new() { AbsoluteExpirationRelativeToNow = hours * Hour }, Now);

        Assert.Equal(storedHours * Hour, CacheEntry.Removed.Replacing([old.Encode()], Now).TimeToLive(Now));
    }

    [Theory]
    [InlineData("new")]
    [InlineData(null)]
    public async Task A_read_drops_an_older_sibling_that_would_outlive_the_newest(string? next)
    {
        await SetAsync("old", new());
        var copy = (await FindAsync()).Values[0];
        await (
            next is null
                ? _cache.RemoveAsync("key", Ending)
                : SetAsync(next, new() { AbsoluteExpirationRelativeToNow = Hour })
        );
        await _stored.PutAsync($"{_prefix}key", copy, context: null, cancellationToken: Ending);
        Assert.Contains(copy, (await FindAsync()).Values);

        Assert.Equal(next, await GetAfterAsync(0));
        Assert.DoesNotContain(copy, (await FindAsync()).Values);
        Assert.Equal(next, await GetAfterAsync(0));
    }

    [Fact]
    public async Task A_failed_renewal_fails_a_refresh_but_not_a_hit()
    {
        await SetAsync("value", new() { SlidingExpiration = Hour });
        _time.Advance(Hour / 2);
        using var client = new GrainDbClient(new Transport(_options, new WriteRefusingHandler(), TimeProvider.System));
        var cache = new DistributedCache(client.EventualKeyspace("cache"), _prefix, _options.Timeout, _time);

        Assert.Equal("value", await cache.GetStringAsync("key", Ending));
        await Assert.ThrowsAsync<GrainDbException>(() => cache.RefreshAsync("key", Ending));
    }

    [Fact]
    public async Task More_programs_than_a_key_has_room_for_siblings_can_set_it_at_once()
    {
        await Task.WhenAll(
            Enumerable
                .Range(0, 64)
                .Select(_ =>
                    new DistributedCache(_stored, _prefix, _options.Timeout, _time).SetStringAsync(
                        "key",
                        "value",
                        Ending
                    )
                )
        );

        Assert.Equal("value", await GetAfterAsync(0));
    }

    [Fact]
    public async Task A_value_that_the_cache_did_not_write_is_a_miss()
    {
        await _stored.PutAsync($"{_prefix}key", new string('x', 100), context: null, cancellationToken: Ending);

        Assert.Null(await GetAfterAsync(0));
    }

    private Task SetAsync(string value, DistributedCacheEntryOptions options) =>
        _cache.SetStringAsync("key", value, options, Ending);

    private Task<Siblings<Blob>> FindAsync() => _stored.GetAsync($"{_prefix}key", Ending);

    private Task<string?> GetAfterAsync(int minutes)
    {
        _time.Advance(TimeSpan.FromMinutes(minutes));
        return _cache.GetStringAsync("key", Ending);
    }

    private sealed class WriteRefusingHandler() : DelegatingHandler(new SocketsHttpHandler())
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        ) =>
            request.Method == HttpMethod.Put
                ? Task.FromResult(new HttpResponseMessage(HttpStatusCode.Forbidden))
                : base.SendAsync(request, cancellationToken);
    }
}
