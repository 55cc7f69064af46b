using System.Net;
using GrainDb.Client.Http;
using GrainDb.Client.Remote;
using GrainDb.Shared.Bundles;

namespace GrainDb.Client.Tests;

/// <summary>Calls that share requests. A few calls hang all the time, so every further one goes in a bundle.</summary>
public sealed class BundleTests : IDisposable
{
    private readonly WatchedHandler _handler = new();
    private readonly TaskCompletionSource<HttpResponseMessage> _never = new();
    private readonly string _key = $"bundle/{Guid.NewGuid()}/../ü ";
    private readonly GrainDbClient _client;
    private readonly Keyspace<Blob> _keys;

    public BundleTests(ClusterFixture fixture)
    {
        var options = ClusterFixture.OptionsFor(fixture.Cluster);
        options.Endpoints = [options.Endpoints[0]];
        _client = new(new Transport(options, _handler, TimeProvider.System));
        _keys = _client.Keyspace("default");
        _handler.Around = (_, _) => _never.Task;
        for (var i = 0; i < Bundler.FewCalls; i++)
            _ = _keys.GetAsync("hangs", Ending);
        _handler.Around = (_, send) => send();
    }

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    /// <summary>For each request after those that hang, whether it was a bundle.</summary>
    private List<bool> Shared =>
        [.. _handler.Seen.Skip(Bundler.FewCalls).Select(uri => uri.AbsolutePath == BundlePart.Path)];

    public void Dispose() => _client.Dispose();

    [Fact]
    public void A_few_calls_leave_at_once_and_alone() =>
        Assert.Equal(
            Enumerable.Repeat("/v1/kv/default/hangs", Bundler.FewCalls),
            _handler.Seen.Select(uri => uri.AbsolutePath)
        );

    [Fact]
    public async Task Each_of_many_calls_gets_its_own_answer()
    {
        const int Calls = 3 * BundlePart.MaxCount;
        var numbers = Enumerable.Range(0, Calls).ToList();
        var values = numbers.ConvertAll(i => $"{i}".PadRight(5 * i));

        var versions = await Task.WhenAll(numbers.Select(i => _keys.PutAsync(_key + i, values[i], null, Ending)));
        var entries = await Task.WhenAll(numbers.Select(i => _keys.GetAsync(_key + i, Ending)));

        Assert.Equal(values.Zip(versions), entries.Select(entry => (entry!.Value.ToString(), entry.Version)));
        Assert.All(Shared, Assert.True);
        Assert.InRange(Shared.Count, 6, Calls);
    }

    [Fact]
    public async Task Transactions_travel_in_bundles()
    {
        await _client.TransactAsync(txn => txn.PutAsync(_keys, _key, "1"), null, Ending);
        var read = await _client.TransactAsync(txn => txn.GetAsync(_keys, _key), null, Ending);
        await Assert.ThrowsAsync<FormatException>(() =>
            _client.TransactAsync(
                async txn =>
                {
                    await txn.GetAsync(_keys, _key); // with the begin
                    await txn.GetAsync(_keys, $"{_key}2");
                    throw new FormatException();
                },
                null,
                Ending
            )
        );

        Assert.Equal("1", read!.Value.Text);
        Assert.Equal(Enumerable.Repeat(true, 7), Shared);
    }

    [Fact]
    public async Task Conditions_expiries_sessions_and_failures_stay_with_their_calls()
    {
        var session = new Session();
        var missing = _client.Keyspace("absent").PutAsync(_key, "1", null, Ending);
        var added = await Task.WhenAll(
            Enumerable.Range(0, 20).Select(_ => _keys.In(session).TryAddAsync(_key, "1", TimeSpan.FromHours(1), Ending))
        );

        var entry = await _keys.In(session).GetAsync(_key, Ending);
        Assert.Equal(Assert.Single(added, version => version is not null), entry!.Version);
        Assert.NotNull(entry.ExpiresAt);
        Assert.NotNull(session.Token);
        Assert.Equal("keyspace_not_found", (await Assert.ThrowsAsync<GrainDbException>(() => missing)).Code);
        Assert.True(await _keys.ExistsAsync(_key, Ending));
        Assert.True(await _keys.DeleteIfExistsAsync(_key, Ending));
        Assert.Null(await _keys.GetAsync(_key, Ending));
        Assert.All(Shared, Assert.True);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(30)]
    public async Task Calls_whose_answers_are_cut_off_take_effect_once(int keptBytes)
    {
        _handler.Around = async (request, send) =>
        {
            var response = await send();
            if (request.RequestUri!.AbsolutePath == BundlePart.Path)
                response.Content = new ByteArrayContent(
                    await response.Content.ReadAsByteArrayAsync(Ending),
                    0,
                    keptBytes
                )
                {
                    Headers = { ContentType = new(BundlePart.MediaType) },
                };
            return response;
        };

        var sums = await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => _keys.IncrementAsync(_key, 1, null, Ending)));

        Assert.Equal(Enumerable.Range(1, 50), sums.Select(sum => (int)sum).Order());
    }

    [Fact]
    public async Task Long_values_travel_alone()
    {
        var value = new string('v', BundlePart.MaxAnswerBytes + 1);
        await _keys.PutAsync(_key, value, null, Ending);

        Assert.Equal(value, (await _keys.GetAsync(_key, Ending))!.Value.ToString());
        Assert.Equal([false, true, false], Shared);
    }

    [Fact]
    public async Task An_endpoint_that_knows_no_bundles_gets_single_requests()
    {
        _handler.Around = (request, send) =>
            request.Method == HttpMethod.Post
                ? Task.FromResult(new HttpResponseMessage(HttpStatusCode.NotFound))
                : send();

        var version = await _keys.PutAsync(_key, "1", null, Ending);

        Assert.Equal(version, (await _keys.GetAsync(_key, Ending))!.Version);
        Assert.Equal([true, false, false], Shared);
    }

    [Fact]
    public async Task Bundles_that_hang_hold_up_no_later_call_and_each_call_ends_in_its_own_way()
    {
        using var left = new SemaphoreSlim(0);
        using var cancellation = new CancellationTokenSource();
        _handler.Around = (_, _) =>
        {
            left.Release();
            return _never.Task;
        };
        var cancelled = _keys.GetAsync(_key, cancellation.Token);
        await left.WaitAsync(Ending);
        var disposed = _keys.GetAsync(_key, Ending);
        await left.WaitAsync(Ending);
        _handler.Around = (_, send) => send();

        await _keys.PutAsync(_key, "1", null, Ending);

        _handler.Around = (_, _) => _never.Task;
        var hurried = new Keyspace<Blob>(
            new HttpBackend(_client.Transport.Within(TimeSpan.FromMilliseconds(1))),
            "default",
            _keys.Format
        );
        var late = await Assert.ThrowsAsync<GrainDbException>(() => hurried.PutAsync(_key, "2", null, Ending));
        Assert.Equal(Outcome.Unknown, late.Outcome);
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        Assert.False(disposed.IsCompleted);
        _client.Dispose();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => disposed);
    }

    [Fact]
    public async Task A_line_break_in_a_header_fails_only_its_call()
    {
        await Assert.ThrowsAsync<ArgumentException>(() => _keys.TryUpdateAsync(_key, "1", "a\nb:c", null, Ending));

        Assert.Empty(Shared);
    }
}
