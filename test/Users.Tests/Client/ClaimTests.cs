using System.Buffers.Text;
using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Net;
using System.Text;
using System.Text.Json;
using System.Threading.Channels;
using GrainDb.Client.Http;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Client.Tests;

/// <summary>What the client claims on real nodes, and that it releases each claim however its attempt ends.</summary>
public sealed class ClaimTests : IDisposable
{
    private readonly WatchedHandler _handler = new();
    private readonly ConcurrentQueue<JsonElement> _begins = new();
    private readonly TaskCompletionSource _rolledBack = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly string _key = $"claimed{Guid.NewGuid():N}";
    private readonly ClusterFixture _fixture;
    private readonly GrainDbClient _client;

    /// <summary>Of another client, so that its requests are not seen.</summary>
    private readonly Keyspace<long> _keys;

    public ClaimTests(ClusterFixture fixture)
    {
        (_fixture, _keys) = (fixture, fixture.Client.Keyspace<long>("default"));

        // By this clock no attempt is too slow for a claim, however busy the machine is.
        var time = new FakeTimeProvider(DateTimeOffset.UtcNow) { AutoAdvanceAmount = TimeSpan.FromMicroseconds(1) };
        _client = new(new Transport(ClusterFixture.OptionsFor(fixture.Cluster), _handler, time));
        _handler.Around = async (request, send) =>
        {
            var route = request.RequestUri!.Segments[^1];
            if (route == "txn")
                _begins.Enqueue(JsonElement.Parse(await request.Content!.ReadAsStringAsync(Ending)));
            var answer = await Intercept(request, send);
            if (route == "rollback" && answer.StatusCode == HttpStatusCode.NoContent)
                _rolledBack.TrySetResult();
            return answer;
        };
    }

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    private Func<
        HttpRequestMessage,
        Func<Task<HttpResponseMessage>>,
        Task<HttpResponseMessage>
    > Intercept { get; set; } = (_, send) => send();

    private TransactionOptions Named => new() { Claim = [new("default", _key)] };

    private string Requests =>
        string.Join(' ', _handler.Seen.Select(uri => uri.Segments.Contains("kv/") ? "key" : uri.Segments[^1]));

    public void Dispose() => _client.Dispose();

    [Fact]
    public async Task An_update_that_has_lost_twice_waits_for_its_turn()
    {
        var (puts, released) = (0, new TaskCompletionSource<HttpStatusCode>());
        Intercept = async (request, send) =>
        {
            if (request.Method == HttpMethod.Put && ++puts <= 2)
                await _keys.PutAsync(_key, 10 * puts, null, Ending);
            var answer = await send();
            if (request.RequestUri!.Segments[^1] == "commit")
                released.SetResult(answer.StatusCode);
            return answer;
        };

        var stored = await _client
            .Keyspace<long>("default")
            .UpdateAsync(_key, found => (found?.Value ?? 0) + 1, null, Ending);

        Assert.Equal((21, HttpStatusCode.OK), (stored.Value, await released.Task.WaitAsync(Hanging.Limit, Ending)));
        Assert.Equal("key key key key txn key key commit", Requests);
        Assert.Equal(_key, KeyOf(_begins.Single().GetProperty("claim")[0]));
    }

    [Fact]
    public async Task A_key_that_was_only_read_is_claimed_as_shared()
    {
        await LoseOnceAsync(new() { Isolation = Isolation.Serializable }, writes: $"{_key}/order");

        var claimed = Assert.Single(_begins.Last().GetProperty("claim").EnumerateArray());
        Assert.Equal((_key, true), (KeyOf(claimed), claimed.GetProperty("shared").GetBoolean()));
        Assert.EndsWith("ms", _begins.Last().GetProperty("lastDuration").GetString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Without_claims_neither_the_client_nor_its_node_queues()
    {
        await LoseOnceAsync(new() { UseClaims = false, Claim = [new("default", _key)] }, writes: _key);

        Assert.DoesNotContain(_begins, begin => begin.TryGetProperty("claim", out _));
        Assert.False(_begins.Last().GetProperty("useClaims").GetBoolean());
    }

    [Fact]
    public async Task A_named_key_that_the_delegate_does_not_touch_costs_at_most_one_attempt()
    {
        var runs = 0;

        await _client.TransactAsync(
            async txn =>
            {
                await _keys.PutAsync(_key, ++runs, null, Ending);
                await txn.PutAsync(_keys, $"{_key}/other", 1, null, Ending);
            },
            new() { Isolation = Isolation.Serializable, Claim = [new("default", _key)] },
            Ending
        );

        Assert.Equal(2, runs);
    }

    [Theory]
    [InlineData("txn")]
    [InlineData("delegate")]
    [InlineData("commit")]
    public async Task A_caller_that_is_cancelled_releases_its_claim(string during)
    {
        using var cancelling = new CancellationTokenSource();
        Intercept = async (request, send) =>
        {
            var route = request.RequestUri!.Segments[^1];
            if (route == during)
                await cancelling.CancelAsync();
            return route == "commit" ? throw new TaskCanceledException() : await send();
        };

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() =>
            _client.TransactAsync(
                async txn =>
                {
                    await txn.PutAsync(_keys, _key, 1, null, Ending);
                    if (during == "delegate")
                        await cancelling.CancelAsync();
                },
                Named,
                cancelling.Token
            )
        );

        await _rolledBack.Task.WaitAsync(Hanging.Limit, Ending);
        Assert.Single(_begins);
        Assert.Null(await _keys.GetAsync(_key, Ending));
    }

    [Fact]
    public async Task Waiters_leave_most_connections_of_a_small_pool_free()
    {
        var options = ClusterFixture.OptionsFor(_fixture.Cluster);
        using var small = new Transport(
            options,
            new SocketsHttpHandler { MaxConnectionsPerServer = 8 },
            new FakeTimeProvider()
        );
        var sent = Channel.CreateUnbounded<(int Caller, TaskCompletionSource<string> Answer)>();
        using var cancelling = new CancellationTokenSource();

        var callers = Enumerable
            .Range(0, 6)
            .Select(caller => SendAsync(caller, _key, caller == 2 ? cancelling.Token : Ending))
            .ToList();

        Assert.Equal(2, sent.Reader.Count);
        await cancelling.CancelAsync();
        await Assert.ThrowsAsync<TaskCanceledException>(() => callers[2]);
        var (_, first) = await sent.Reader.ReadAsync(Ending); // until it is answered, the others go one by one
        foreach (var expected in (int[])[1, 5, 3])
        {
            var (caller, answer) = await sent.Reader.ReadAsync(Ending).AsTask().WaitAsync(Hanging.Limit, Ending);
            Assert.Equal(expected, caller);
            answer.SetResult("begun");
        }

        // Another key gets no connection at once, but the next one that is free.
        await sent.Reader.ReadAsync(Ending).AsTask().WaitAsync(Hanging.Limit, Ending);
        _ = SendAsync(6, _key, Ending);
        Assert.Null(await SendAsync(7, "another", Ending));
        first.SetResult("begun");
        await callers[0];
        _ = SendAsync(7, "another", Ending);
        Assert.Equal((true, 7), (sent.Reader.TryRead(out var last), last.Caller));

        Task<string?> SendAsync(int caller, string key, CancellationToken cancellationToken) =>
            small.WaitingBegins.TrySendAsync(
                new("default", key),
                () =>
                {
                    var answer = new TaskCompletionSource<string>();
                    sent.Writer.TryWrite((caller, answer));
                    return answer.Task;
                },
                _ => Task.CompletedTask,
                cancellationToken
            );
    }

    [Fact]
    public async Task The_delegate_runs_again_after_a_refusal_that_has_aborted_its_commit()
    {
        var (runs, commits) = (0, 0);
        Intercept = async (request, send) =>
            (request.RequestUri!.Segments[^1] == "commit" ? ++commits : 0) switch
            {
                1 => throw new IOException("no answer"),
                2 => new(HttpStatusCode.ServiceUnavailable)
                {
                    Content = new StringContent(
                        """{"code":"unavailable","outcome":"notApplied","retryable":true,"final":true}""",
                        null,
                        "application/problem+json"
                    ),
                },
                _ => await send(),
            };

        await _client.TransactAsync(txn => txn.PutAsync(_keys, _key, ++runs), null, Ending);

        Assert.Equal(("txn commit commit txn commit", 2), (Requests, (await _keys.GetAsync(_key, Ending))!.Value));
    }

    [Fact]
    public async Task Metrics_count_claims_by_their_keyspace_and_their_end()
    {
        await _fixture.Client.CreateKeyspaceAsync("counted-claims", cancellationToken: Ending);
        var ends = new ConcurrentQueue<string>();
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Name == "graindb.txn.claims")
                listener.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>(
            (_, _, tags, _) =>
            {
                if (tags is [{ Value: "counted-claims" }, { Key: "end", Value: string end }])
                    ends.Enqueue(end);
            }
        );
        listener.Start();
        var keys = _client.Keyspace<long>("counted-claims");
        await keys.PutAsync(_key, 0, null, Ending); // now the node knows the keyspace
        var options = new TransactionOptions { Claim = [new(keys.Name, _key)] };

        await _client.TransactAsync(txn => txn.PutAsync(keys, _key, 1), options, Ending);
        await Assert.ThrowsAsync<IOException>(() =>
            _client.TransactAsync(_ => throw new IOException(), options, Ending)
        );

        // A machine that stands still for a second lets a claim lapse.
        Assert.Matches("^(released|lapsed) (abandoned|lapsed)$", string.Join(' ', ends));
    }

    private static string KeyOf(JsonElement claimed) =>
        Encoding.UTF8.GetString(Base64Url.DecodeFromChars(claimed.GetProperty("key64").GetString()));

    /// <summary>Runs a delegate that reads the key, which somebody changes during its first run.</summary>
    private async Task LoseOnceAsync(TransactionOptions options, string writes)
    {
        var runs = 0;
        await _client.TransactAsync(
            async txn =>
            {
                await txn.GetAsync(_keys, _key, Ending);
                if (++runs == 1)
                    await _keys.PutAsync(_key, 1, null, Ending);
                await txn.PutAsync(_keys, writes, 2, null, Ending);
            },
            options,
            Ending
        );
        Assert.Equal(2, runs);
    }
}
