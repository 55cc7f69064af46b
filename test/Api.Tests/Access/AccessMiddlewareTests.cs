using System.Net;
using GrainDb.Api.Access;
using GrainDb.Api.Health;
using GrainDb.Api.Tests.Fakes;
using GrainDb.Api.Tests.Serving;
using GrainDb.Interfaces.Access;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Api.Tests.Access;

/// <summary>What depends on time or on an outage. <c>Silo.Tests</c> checks roles and scopes on a real server.</summary>
public sealed class AccessMiddlewareTests : IAsyncLifetime
{
    private const string Path = "/v1/keyspaces";

    private readonly FakeTimeProvider _time = new();
    private ApiServer _server = null!;
    private WebApplication _application = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private FakeAccess Keys => (FakeAccess)_server.Services.GetRequiredService<IApiKeyStore>();

    public async ValueTask InitializeAsync() =>
        _server = await ApiServer.StartAsync(
            new ApiOptions { RequiresKeys = true, HasOpenProbes = true },
            builder => builder.Services.AddSingleton<TimeProvider>(_time).AddSingleton<NodeReadiness>(),
            application =>
            {
                _application = application;
                application.MapHealth();
                application.MapGet("/forgotten", () => "open");
            }
        );

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task A_route_without_a_role_prevents_the_start_and_admits_no_key()
    {
        Assert.EndsWith(
            "with Needs: HTTP: GET /forgotten",
            Assert.Throws<InvalidOperationException>(_application.RequirePermissions).Message,
            StringComparison.Ordinal
        );
        await Problems.AssertIsAsync(await GetAsync("/forgotten", await AddAsync(key => key)), ErrorCode.Forbidden);
    }

    [Fact]
    public async Task A_key_gets_its_requests_per_second_and_saves_up_no_more()
    {
        var (limited, other) = (
            await AddAsync(key => key with { RequestsPerSecond = 4 }),
            await AddAsync(key => key with { RequestsPerSecond = 4 })
        );
        foreach (var (pause, admitted) in new[] { (0, 4), (0.5, 2), (10, 4) })
        {
            _time.Advance(TimeSpan.FromSeconds(pause));
            for (var i = 0; i < admitted; i++)
                Assert.Equal(HttpStatusCode.OK, (await GetAsync(Path, limited)).StatusCode);
            var refused = await GetAsync(Path, limited);
            await Problems.AssertIsAsync(refused, ErrorCode.RateLimited);
            Assert.Equal(TimeSpan.FromSeconds(1), refused.Headers.RetryAfter?.Delta);
            Assert.Equal(HttpStatusCode.OK, (await GetAsync(Path, other)).StatusCode);
        }
    }

    [Fact]
    public async Task A_write_names_its_key()
    {
        var secret = await AddAsync(key => key);
        _server.Client.DefaultRequestHeaders.Authorization = new("Bearer", secret);

        (
            await _server.SendAsync(HttpMethod.Put, "/v1/kv/default/a", request =>
                request.Content = new StringContent("1")
            )
        ).EnsureSuccessStatusCode();

        Assert.Equal(Convert.ToUInt64(ApiKeySecret.IdOf(secret), 16), _server.Store.LastWrite!.Writer);
    }

    [Fact]
    public async Task Renewals_and_ends_of_leases_have_a_rate_of_their_own()
    {
        var secret = await AddAsync(key => key with { RequestsPerSecond = 1 });
        _server.Client.DefaultRequestHeaders.Authorization = new("Bearer", secret);
        Assert.Equal(HttpStatusCode.OK, (await GetAsync(Path, secret)).StatusCode);
        await Problems.AssertIsAsync(await GetAsync(Path, secret), ErrorCode.RateLimited);

        for (var i = 0; i < 4; i++)
        {
            await Problems.AssertIsAsync(await RenewAsync(), ErrorCode.LeaseEnded);
            (await _server.SendAsync(HttpMethod.Delete, "/v1/leases/a")).EnsureSuccessStatusCode();
        }

        // An operator's end passes the rate too, and only its digest is refused.
        var byDigest = await _server.SendAsync(HttpMethod.Delete, "/v1/admin/leases/a");
        await Problems.AssertIsAsync(byDigest, ErrorCode.InvalidRequest);
        await Problems.AssertIsAsync(await RenewAsync(), ErrorCode.LeaseEnded);
        await Problems.AssertIsAsync(await RenewAsync(), ErrorCode.RateLimited);

        Task<HttpResponseMessage> RenewAsync() => _server.SendAsync(HttpMethod.Post, "/v1/leases/a/renew");
    }

    [Fact]
    public async Task A_feed_ends_when_its_key_expires()
    {
        var secret = await AddAsync(key => key with { ExpiresAt = _time.GetUtcNow().AddSeconds(2) });
        _server.Client.DefaultRequestHeaders.Authorization = new("Bearer", secret);
        await using var feed = await _server.Client.GetStreamAsync("/v1/watch/default", Token);

        _time.Advance(TimeSpan.FromSeconds(3));

        await Assert.ThrowsAnyAsync<IOException>(() =>
            feed.CopyToAsync(Stream.Null, Token).WaitAsync(Hanging.Limit, Token)
        );
        await Problems.AssertIsAsync(await GetAsync(Path, secret), ErrorCode.Unauthenticated);
    }

    [Fact]
    public async Task Without_the_meta_range_known_keys_work_and_others_learn_nothing()
    {
        var known = await AddAsync(key => key);
        await Keys.RefreshAsync(Token);
        var unknown = await AddAsync(key => key);
        Keys.Outage = Failure.NotApplied(ErrorCode.Unavailable, "node7 is down");

        Assert.Equal(HttpStatusCode.OK, (await GetAsync(Path, known)).StatusCode);
        Assert.DoesNotContain(
            "node7",
            (await Problems.AssertIsAsync(await GetAsync(Path, unknown), ErrorCode.Unavailable)).ToString(),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_node_that_is_cut_off_accepts_a_revoked_key_only_for_a_bounded_time()
    {
        var (revoked, kept) = (await AddAsync(key => key), await AddAsync(key => key));
        await Keys.RefreshAsync(Token);
        await Keys.RemoveAsync(ApiKeySecret.IdOf(revoked)!, Token);
        (Keys.Outage, Keys.Age) = (Failure.NotApplied(ErrorCode.Unavailable, "node7 is down"), TimeSpan.FromMinutes(5));
        Assert.Equal(HttpStatusCode.OK, (await GetAsync(Path, revoked)).StatusCode);

        Keys.Age += TimeSpan.FromSeconds(1);
        await Problems.AssertIsAsync(await GetAsync(Path, revoked), ErrorCode.Unavailable);
        await Problems.AssertIsAsync(await GetAsync(Path, kept), ErrorCode.Unavailable);
        Assert.Equal(HttpStatusCode.OK, (await GetAsync("/health/live", kept)).StatusCode);

        Keys.Outage = null;
        await Problems.AssertIsAsync(await GetAsync(Path, revoked), ErrorCode.Unauthenticated);
        Assert.Equal(HttpStatusCode.OK, (await GetAsync(Path, kept)).StatusCode);
    }

    [Fact]
    public async Task A_feed_ends_when_its_node_is_cut_off_for_too_long()
    {
        _server.Client.DefaultRequestHeaders.Authorization = new("Bearer", await AddAsync(key => key));
        await using var feed = await _server.Client.GetStreamAsync("/v1/watch/default", Token);

        Keys.Age = TimeSpan.FromMinutes(6);
        _time.Advance(TimeSpan.FromSeconds(1));

        await Assert.ThrowsAnyAsync<IOException>(() =>
            feed.CopyToAsync(Stream.Null, Token).WaitAsync(Hanging.Limit, Token)
        );
    }

    [Fact]
    public async Task Open_probes_give_the_reason_only_to_a_key_and_open_nothing_else()
    {
        Assert.Equal(HttpStatusCode.OK, (await GetAsync("/health/live", null)).StatusCode);
        var (without, with) = (
            await GetAsync("/health/startup", null),
            await GetAsync("/health/startup", await AddAsync(key => key))
        );
        Assert.DoesNotContain(
            "starting",
            (await Problems.AssertIsAsync(without, ErrorCode.Unavailable)).ToString(),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "starting",
            (await Problems.AssertIsAsync(with, ErrorCode.Unavailable)).ToString(),
            StringComparison.Ordinal
        );
        await Problems.AssertIsAsync(await GetAsync("/openapi/v1.json", null), ErrorCode.Unauthenticated);
    }

    private async Task<string> AddAsync(Func<ApiKey, ApiKey> change)
    {
        var (key, secret) = ApiKeySecret.Create("test", Role.Admin, _time);
        await Keys.TryAddAsync(change(key), _ => false, Token);
        return secret;
    }

    private Task<HttpResponseMessage> GetAsync(string path, string? secret) =>
        _server.SendAsync(HttpMethod.Get, path, request =>
            request.Headers.Authorization = secret is null ? null : new("Bearer", secret)
        );
}
