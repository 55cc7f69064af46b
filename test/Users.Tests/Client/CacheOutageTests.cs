using System.Net;
using GrainDb.Client.Caching;
using GrainDb.Client.Core;
using GrainDb.Client.Http;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Client.Tests;

/// <summary>Time passes only while the client waits.</summary>
public sealed class CacheOutageTests : IDisposable
{
    private static readonly TimeSpan Limit = new GrainDbCacheOptions().Timeout;

    private readonly FakeTimeProvider _time = new();
    private readonly Database _database;
    private readonly GrainDbClient _client;
    private readonly DistributedCache _cache;

    public CacheOutageTests()
    {
        _database = new(_time);
        _client = new(
            new Transport(new() { Endpoints = ["http://one", "http://two"], PreferNearest = false }, _database, _time)
            {
                Delay = (pause, _) =>
                {
                    _time.Advance(pause);
                    return Task.CompletedTask;
                },
            }
        );
        _cache = new(_client.EventualKeyspace("cache"), "", Limit, _time);
    }

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _client.Dispose();
        _database.Dispose();
    }

    [Theory]
    [InlineData("refuses")]
    [InlineData("hangs")]
    [InlineData("is unavailable")]
    public async Task One_call_waits_for_its_limit_and_the_next_ones_do_not_until_a_trial_succeeds(string state)
    {
        _database.State = _ => state;
        var began = _time.GetUtcNow();

        await Assert.ThrowsAsync<GrainDbException>(() => _cache.SetStringAsync("key", "value", Ending));

        Assert.InRange(_time.GetUtcNow() - began, Limit / 2, Limit + TimeSpan.FromMilliseconds(300));
        var requests = _database.Requests;
        _database.State = _ => "works";
        Func<Task>[] calls =
        [
            () => _cache.GetAsync("key", Ending),
            () => _cache.RefreshAsync("key", Ending),
            () => _cache.RemoveAsync("key", Ending),
            () => _cache.SetStringAsync("key", "value", Ending),
        ];
        foreach (var call in calls)
            Assert.Equal(Outcome.NotApplied, (await Assert.ThrowsAsync<GrainDbException>(call)).Outcome);
        Assert.Equal(requests, _database.Requests);

        _time.Advance(OutageGuard.TrialInterval);
        foreach (var call in calls)
            await call();
    }

    [Fact]
    public async Task An_endpoint_that_hangs_leaves_time_for_the_next_one()
    {
        _database.State = host => host == "one" ? "hangs" : "works";

        Assert.Null(await _cache.GetAsync("key", Ending));
    }

    [Fact]
    public async Task A_request_that_had_hardly_any_time_left_begins_no_outage()
    {
        _database.State = _ =>
        {
            if (_database.Requests > 1)
                return "refuses";
            _time.Advance(Limit / 2);
            return "works";
        };
        var cache = new DistributedCache(_client.EventualKeyspace("cache"), "", Limit * 0.6, _time);
        await Assert.ThrowsAsync<GrainDbException>(() => cache.SetStringAsync("key", "value", Ending));
        _database.State = _ => "works";

        Assert.Null(await cache.GetAsync("key", Ending));
    }

    [Fact]
    public async Task A_refusal_is_no_outage()
    {
        _database.State = _ => "forbids";
        await Assert.ThrowsAsync<GrainDbException>(() => _cache.GetAsync("key", Ending));
        _database.State = _ => "works";

        Assert.Null(await _cache.GetAsync("key", Ending));
    }

    [Fact]
    public void Only_one_call_a_second_is_a_trial()
    {
        var guard = new OutageGuard(_time);
        guard.Note(Failure.Unreachable("down"));
        _time.Advance(OutageGuard.TrialInterval);

        guard.Admit();

        Assert.Throws<GrainDbException>(guard.Admit);
    }

    private sealed class Database(FakeTimeProvider time) : HttpMessageHandler
    {
        /// <summary>What the endpoint with this host does.</summary>
        public Func<string, string> State { get; set; } = _ => "works";

        public int Requests { get; private set; }

        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            Requests++;
            var state = State(request.RequestUri!.Host);
            while (state == "hangs")
            {
                time.Advance(TimeSpan.FromMilliseconds(10));
                cancellationToken.ThrowIfCancellationRequested();
            }

            return Task.FromResult(
                state switch
                {
                    "refuses" => throw new HttpRequestException(HttpRequestError.ConnectionError),
                    "is unavailable" => new(HttpStatusCode.ServiceUnavailable),
                    "forbids" => new(HttpStatusCode.Forbidden),
                    _ when request.Method == HttpMethod.Put => new HttpResponseMessage(HttpStatusCode.Created),
                    _ => new(HttpStatusCode.NotFound)
                    {
                        Content = new StringContent(
                            """{"code":"key_not_found","outcome":"notApplied"}""",
                            new System.Net.Http.Headers.MediaTypeHeaderValue("application/problem+json")
                        ),
                    },
                }
            );
        }
    }
}
