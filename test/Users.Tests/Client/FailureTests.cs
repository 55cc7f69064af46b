using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using GrainDb.Client.Http;

namespace GrainDb.Client.Tests;

/// <summary>
/// Nothing is lost, counted twice or repeated when answers get lost, streams break and nodes die. A client that makes a
/// mistake is noticed.
/// </summary>
public sealed class FailureTests(ClusterFixture fixture)
{
    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_lost_answer_counts_once_because_of_the_idempotency_key(bool sendsKeys)
    {
        const int Count = 20;
        var losses = new AnswerLosingHandler(sendsKeys);
        using var client = Connect(losses);
        var numbers = client.Keyspace<long>("default", ShopJson.Default);
        var key = $"lost/{sendsKeys}";

        for (var i = 0; i < Count; i++)
            await numbers.IncrementAsync(key, cancellationToken: Ending);

        var counted = (await fixture.Client.Keyspace<long>("default", ShopJson.Default).GetAsync(key, Ending))!.Value;
        if (sendsKeys)
            Assert.Equal(Count, counted);
        else
            // An attempt that failed by itself may have counted too.
            Assert.InRange(counted, 2L * Count, losses.Requests);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_broken_stream_continues_after_its_last_change_because_of_the_cursor(bool sendsCursors)
    {
        const int Count = 30;
        var prefix = $"broken/{sendsCursors}/";
        var texts = fixture.Client.Keyspace("default");
        var from = await texts.PutAsync($"{prefix}before", "", cancellationToken: Ending);
        var written = new List<string>();
        for (var i = 0; i < Count; i++)
            written.Add(await texts.PutAsync($"{prefix}{i}", new string('x', i * 10), cancellationToken: Ending));

        var breaks = new StreamBreakingHandler(sendsCursors ? null : from);
        using var client = Connect(breaks);
        var seen = await client
            .Keyspace("default")
            .WatchAsync(prefix, from, Ending)
            .Take(Count)
            .Select(change => change.Version)
            .ToListAsync(Ending);

        Assert.True(breaks.Count > 1, "no stream broke, so this proves nothing");
        Assert.Equal(sendsCursors, written.SequenceEqual(seen));
    }

    [Fact]
    public async Task The_death_of_the_node_in_use_loses_no_write_counts_none_twice_and_leaves_no_gap_in_a_watch()
    {
        const int Writers = 8;
        var roundsBefore = 100;
        await using var cluster = await GrainDbCluster.StartAsync();
        using var client = new GrainDbClient(ClusterFixture.OptionsFor(cluster));
        var texts = client.Keyspace("default");
        var from = await texts.PutAsync("begin", "", cancellationToken: Ending);
        var written = new ConcurrentDictionary<string, string>();
        var counted = new StrongBox<long>();
        var (isWarm, isKilled) = (
            new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously),
            new StrongBox<bool>()
        );
        var left = 200; // rounds after the death

        var seen = new List<(string Key, string Version)>();
        var watch = Task.Run(
            async () =>
            {
                await foreach (var change in texts.WatchAsync("load/", from, Ending))
                {
                    if (change.Key == "load/end")
                        break;
                    seen.Add((change.Key.ToString(), change.Version));
                }
            },
            Ending
        );
        var writers = Enumerable
            .Range(0, Writers)
            .Select(writer =>
                Task.Run(
                    async () =>
                    {
                        for (var i = 0; !Volatile.Read(ref isKilled.Value) || Interlocked.Decrement(ref left) >= 0; i++)
                        {
                            var key = $"load/{writer}/{i}";
                            written[key] = await texts.PutAsync(key, "value", cancellationToken: Ending);
                            await texts.IncrementAsync("count", cancellationToken: Ending);
                            await client.TransactAsync(
                                async txn =>
                                {
                                    var count = long.Parse(
                                        (await txn.GetAsync(texts, $"count/{writer}", Ending))?.Value.Text ?? "0"
                                    );
                                    await txn.PutAsync(
                                        texts,
                                        $"count/{writer}",
                                        $"{count + 1}",
                                        cancellationToken: Ending
                                    );
                                },
                                new TransactionOptions { RetryFor = Hanging.Limit },
                                Ending
                            );
                            if (Interlocked.Increment(ref counted.Value) == roundsBefore)
                                isWarm.SetResult();
                        }
                    },
                    Ending
                )
            )
            .ToList();

        await await Task.WhenAny(isWarm.Task, Task.WhenAll(writers), watch); // a writer that fails must fail the test
        await cluster.KillAsync(cluster.Nodes[0]); // the first endpoint, which the client uses
        Volatile.Write(ref isKilled.Value, value: true);
        await Task.WhenAll(writers);
        await texts.PutAsync("load/end", "", cancellationToken: Ending);
        await watch;

        Assert.Equal($"{counted.Value}", (await texts.GetAsync("count", Ending))!.Value.Text);
        Assert.Equal(
            counted.Value,
            await texts
                .ScanAsync(KeyRange.Prefix("count/"))
                .Select(entry => long.Parse(entry.Value.Text))
                .SumAsync(Ending)
        );
        var stored = await texts
            .ScanAsync(KeyRange.Prefix("load/"))
            .Select(entry => (entry.Key.ToString(), entry.Version))
            .ToListAsync(Ending);
        var expected = written.Select(pair => (pair.Key, pair.Value)).Order().ToList();
        Assert.Equal(expected, stored.Where(entry => entry.Item1 != "load/end").Order());
        Assert.Equal(expected, seen.Order());
        Assert.Equal(
            seen.Select(change => change.Version).Order(StringComparer.Ordinal),
            seen.Select(change => change.Version)
        );
    }

    private GrainDbClient Connect(HttpMessageHandler handler) =>
        new(new Transport(ClusterFixture.OptionsFor(fixture.Cluster), handler, TimeProvider.System));

    /// <summary>
    /// Loses the first successful answer to every transaction. It can also play a client that sends no idempotency
    /// keys.
    /// </summary>
    private sealed class AnswerLosingHandler(bool sendsKeys) : DelegatingHandler(new SocketsHttpHandler())
    {
        private bool _isRepeated;

        public long Requests { get; private set; }

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            if (!sendsKeys)
            {
                request.Headers.Remove("Idempotency-Key");
                request.Headers.Remove("GrainDb-Idempotency-Lifetime");
                request.Headers.Remove("GrainDb-Earlier-Unanswered");
                request.Headers.Remove("GrainDb-Not-After");
            }

            Requests++;
            var response = await base.SendAsync(request, cancellationToken);
            if (!response.IsSuccessStatusCode)
                return response;
            _isRepeated = !_isRepeated;
            if (!_isRepeated)
                return response;
            response.Dispose();
            throw new HttpRequestException(HttpRequestError.ResponseEnded);
        }
    }

    /// <summary>
    /// Breaks every stream after some bytes, wherever that is. It can also play a client that always begins at the same
    /// place.
    /// </summary>
    private sealed class StreamBreakingHandler(string? alwaysFrom) : DelegatingHandler(new SocketsHttpHandler())
    {
        private const int Bytes = 3_000;

        public int Count { get; private set; }

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            if (alwaysFrom is not null)
                request.RequestUri = new Uri($"{request.RequestUri!.AbsoluteUri.Split("&from=")[0]}&from={alwaysFrom}");
            var response = await base.SendAsync(request, cancellationToken);
            Count++;
            response.Content = new StreamContent(
                new BreakingStream(await response.Content.ReadAsStreamAsync(cancellationToken), Bytes)
            );
            return response;
        }
    }

    /// <summary>The beginning of a stream.</summary>
    private sealed class BreakingStream(Stream inner, int left) : Stream
    {
        private int _left = left;

        public override bool CanRead => true;

        public override bool CanSeek => false;

        public override bool CanWrite => false;

        public override long Length => throw new NotSupportedException();

        public override long Position
        {
            get => throw new NotSupportedException();
            set => throw new NotSupportedException();
        }

        public override async ValueTask<int> ReadAsync(
            Memory<byte> buffer,
            CancellationToken cancellationToken = default
        )
        {
            if (_left == 0)
                throw new IOException("The connection broke.");
            var read = await inner.ReadAsync(buffer[..Math.Min(buffer.Length, _left)], cancellationToken);
            _left -= read;
            return read;
        }

        public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        public override void Flush() => throw new NotSupportedException();

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        protected override void Dispose(bool disposing)
        {
            inner.Dispose();
            base.Dispose(disposing);
        }
    }
}
