using System.Net;
using GrainDb.Client.Http;
using GrainDb.Client.Remote;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Client.Tests;

/// <summary>The requests of interactive transactions: writes come with the commit, and values with a claim.</summary>
public sealed class KeptWritesTests : IDisposable
{
    private readonly WatchedHandler _handler = new();
    private readonly FakeTimeProvider _time = new();
    private readonly string _key = $"kept{Guid.NewGuid():N}";
    private readonly GrainDbClient _client;

    /// <summary>Of another client, so that only the requests of transactions are seen.</summary>
    private readonly Keyspace<Blob> _keys;

    public KeptWritesTests(ClusterFixture fixture)
    {
        _client = new(new Transport(ClusterFixture.OptionsFor(fixture.Cluster), _handler, _time));
        _keys = fixture.Client.Keyspace("default");
    }

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    private string Requests =>
        string.Join(' ', _handler.Seen.Select(uri => uri.Segments.Contains("kv/") ? "key" : uri.Segments[^1]));

    public void Dispose() => _client.Dispose();

    [Theory]
    [InlineData(false, "txn key commit txn commit")]
    [InlineData(true, "txn commit txn commit")]
    public async Task A_claim_brings_the_value_and_the_commit_still_validates_it(bool namesKey, string requests)
    {
        await _keys.PutAsync(_key, "first", null, Ending);

        await _client.TransactAsync(
            async txn =>
            {
                var read = await txn.GetAsync(_keys, _key, Ending);
                Assert.Equal(await _keys.GetAsync(_key, Ending), read);
                if (read!.Value.Text == "first")
                    await _keys.PutAsync(_key, "second", null, Ending);
                await txn.PutAsync(_keys, _key, read.Value.Text + "!", null, Ending);
            },
            new() { Claim = namesKey ? [new("missing", "k"), new("default", ""), new("default", _key)] : null },
            Ending
        );

        Assert.Equal((requests, "second!"), (Requests, await ValueAsync()));
    }

    [Fact]
    public async Task An_own_write_hides_the_claimed_value_and_keeps_the_bytes_that_it_got()
    {
        await _keys.PutAsync(_key, "old", null, Ending);
        var read = await _client.TransactAsync(
            async txn =>
            {
                var buffer = "new"u8.ToArray();
                await txn.PutAsync(_keys, _key, buffer, null, Ending);
                Array.Clear(buffer);
                return await txn.GetAsync(_keys, _key, Ending);
            },
            new() { Claim = [new("default", _key)] },
            Ending
        );

        Assert.Equal(("new", "new"), (read!.Value.Text, await ValueAsync()));
    }

    [Theory]
    [InlineData("missing", "keyspace_not_found", false)]
    [InlineData("missing", "keyspace_not_found", true)]
    [InlineData("system.meta", "forbidden", false)]
    public async Task A_refused_write_aborts_all(string keyspace, string code, bool readsIt)
    {
        var refused = await Assert.ThrowsAsync<GrainDbException>(() =>
            _client.TransactAsync(
                async txn =>
                {
                    await txn.PutAsync(_keys, _key, new byte[BufferedWrites.MaxBytes], null, Ending);
                    await txn.PutAsync(_client.Keyspace(keyspace), "k", "v", null, Ending);
                    if (readsIt)
                        await Assert.ThrowsAsync<GrainDbException>(() =>
                            txn.GetAsync(_client.Keyspace(keyspace), "k", Ending)
                        );
                },
                null,
                Ending
            )
        );
        using var http = new HttpClient();
        using var bare = await http.PostAsync(new Uri(_handler.Seen.Last(), "commit"), null, Ending);

        Assert.Equal((code, Outcome.NotApplied), (refused.Code, refused.Outcome));
        Assert.NotEqual(HttpStatusCode.OK, bare.StatusCode);
        Assert.Null(await ValueAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_commit_without_an_answer_ends_through_another_node(bool hasArrived)
    {
        _handler.Around = async (_, send) =>
        {
            if (Requests != "txn commit")
                return await send();
            using var lost = hasArrived ? await send() : null;
            throw new IOException("broken");
        };

        await _client.TransactAsync(txn => txn.PutAsync(_keys, _key, "once"), null, Ending);

        Assert.Equal(("txn commit commit", "once"), (Requests, await ValueAsync()));
    }

    [Fact]
    public async Task A_kept_write_keeps_the_transaction_alive()
    {
        await _client.TransactAsync(
            async txn =>
            {
                await txn.PutAsync(_keys, _key, "v", null, Ending);
                _time.Advance(TransactionLink.KeepAliveAfter);
            },
            null,
            Ending
        );

        Assert.Equal("txn keepalive commit", Requests);
    }

    private async Task<string?> ValueAsync() => (await _keys.GetAsync(_key, Ending))?.Value.Text;
}
