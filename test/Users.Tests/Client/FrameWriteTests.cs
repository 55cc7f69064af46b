using System.Collections.Concurrent;
using System.Net;
using System.Text;
using GrainDb.Client.Http;

namespace GrainDb.Client.Tests;

/// <summary><c>PutManyAsync</c> sends frames of writes, which it cuts at the bounds of ranges.</summary>
public sealed class FrameWriteTests(ClusterFixture fixture) : IAsyncLifetime
{
    private const string FrameType = "application/vnd.graindb.writes";

    /// <summary>More than one transaction of JSON has, and less than a frame.</summary>
    private const int Rows = 1500;

    private readonly string _name = $"frames-{Guid.NewGuid():N}";
    private readonly WatchedHandler _network = new();

    /// <summary>The media type and the body of each write, as it begins.</summary>
    private readonly ConcurrentQueue<(string? Type, string Body)> _writes = new();

    private GrainDbClient _watched = null!;

    private delegate Task<HttpResponseMessage> Network(string body, Func<Task<HttpResponseMessage>> send);

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    private Keyspace<long> Direct => fixture.Client.Keyspace<long>(_name);

    private Keyspace<long> Watched => _watched.Keyspace<long>(_name);

    /// <summary>The keys begin with a, m and z in turn, so the last row belongs to the last range.</summary>
    private static IEnumerable<(Key Key, long Value)> Scattered =>
        Enumerable.Range(0, Rows).Select(row => ((Key)$"{"amz"[row % 3]}/key-{row}", (long)row));

    public ValueTask InitializeAsync()
    {
        var options = ClusterFixture.OptionsFor(fixture.Cluster);
        options.ShareRequests = false;
        _watched = new(new Transport(options, _network, TimeProvider.System));
        OnFrame((_, send) => send());
        return ValueTask.CompletedTask;
    }

    public async ValueTask DisposeAsync()
    {
        _watched.Dispose();
        await fixture.Client.DeleteKeyspaceAsync(_name, Ending);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task Each_range_commits_its_rows_alone_and_the_last_row_last(bool inSilo, bool isHashed)
    {
        await CreateAsync(isHashed);
        var keyspace = (inSilo ? fixture.InNode : fixture.Client).Keyspace<long>(_name);

        var stored = await keyspace.PutManyAsync([.. Scattered, ("a/key-0", -1)], TimeSpan.FromHours(1), Ending);

        var entries = await Direct.ScanAsync().ToListAsync(Ending);
        Assert.Equal(Rows + 1, stored);
        Assert.Equal(
            Scattered.Select(row => $"{row.Key}={(row.Value == 0 ? -1 : row.Value)}").Order(StringComparer.Ordinal),
            entries.Select(entry => $"{entry.Key}={entry.Value}").Order(StringComparer.Ordinal)
        );
        Assert.All(entries, entry => Assert.NotNull(entry.ExpiresAt));
        var versions = entries.Select(entry => entry.Version).Distinct().Order(StringComparer.Ordinal).ToList();
        Assert.InRange(versions.Count, 2, 3); // two ranges can draw the same timestamp
        Assert.Equal(versions[^1], entries.Single(entry => entry.Value == -1).Version);
    }

    [Fact]
    public async Task Values_keep_their_bytes_and_their_media_types()
    {
        await CreateAsync();
        var blobs = _watched.Keyspace(_name);

        // A stored value begins with such bytes if it has an origin, a writer or a lease.
        (Key Key, Blob Value)[] rows =
        [
            .. Enumerable
                .Range(0, 256)
                .Select(first =>
                    (
                        new Key(new[] { (byte)first }),
                        new Blob(new byte[] { (byte)first, 0, 255 }, $"image/x-{first % 200}")
                    )
                ),
        ];
        await blobs.PutManyAsync(rows, null, Ending);

        Assert.Equal([FrameType], _writes.Select(write => write.Type));
        Assert.Equal(rows, (await blobs.ScanAsync().ToListAsync(Ending)).Select(entry => (entry.Key, entry.Value)));
    }

    [Fact]
    public async Task A_batch_that_is_stored_in_part_is_not_counted_and_has_an_unknown_outcome()
    {
        await CreateAsync();
        OnFrame(
            (body, send) => body.Contains("z/key-", StringComparison.Ordinal) ? Answer(HttpStatusCode.Conflict) : send()
        );

        var failure = await Assert.ThrowsAsync<GrainDbException>(() => Watched.PutManyAsync(Scattered, null, Ending));

        Assert.Equal((Outcome.Unknown, 0), (failure.Outcome, failure.Stored));
        Assert.Equal(Rows / 3 * 2, await Direct.CountAsync(KeyRange.All, Ending));
    }

    [Fact]
    public async Task The_last_row_is_not_sent_if_another_frame_of_its_batch_fails()
    {
        await CreateAsync();
        OnFrame(
            (body, send) => body.Contains("a/key-", StringComparison.Ordinal) ? Answer(HttpStatusCode.Conflict) : send()
        );

        await Assert.ThrowsAsync<GrainDbException>(() => Watched.PutManyAsync(Scattered, null, Ending));

        Assert.DoesNotContain(_writes, write => write.Body.Contains("z/key-", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_node_that_reads_no_frames_gets_JSON_and_is_not_asked_again()
    {
        await CreateAsync();
        OnFrame((_, _) => Answer(HttpStatusCode.UnsupportedMediaType));

        await Watched.PutManyAsync(Scattered.Select(row => ((Key)$"a{row.Key}", row.Value)), null, Ending);
        await Watched.PutManyAsync([("later", 1)], null, Ending);

        Assert.Equal([FrameType, .. Enumerable.Repeat("application/json", 3)], _writes.Select(write => write.Type));
        Assert.Equal(Rows + 1, await Direct.CountAsync(KeyRange.All, Ending));
    }

    [Fact]
    public async Task A_frame_without_an_answer_is_never_sent_again_as_JSON()
    {
        await CreateAsync();
        OnFrame(
            (_, _) => _writes.Count == 1 ? throw new IOException("broken") : Answer(HttpStatusCode.UnsupportedMediaType)
        );

        var failure = await Assert.ThrowsAsync<GrainDbException>(() => Watched.PutManyAsync([("a", 1)], null, Ending));

        Assert.Equal(Outcome.Unknown, failure.Outcome);
        Assert.Equal([FrameType, FrameType], _writes.Select(write => write.Type));
    }

    [Fact]
    public async Task A_frame_whose_answer_is_lost_takes_effect_once()
    {
        await CreateAsync();
        OnFrame(
            async (_, send) =>
            {
                var response = await send();
                if (_writes.Count > 1)
                    return response;
                await Direct.PutAsync("a", 2, null, Ending);
                throw new IOException("broken");
            }
        );

        Assert.Equal(2, await Watched.PutManyAsync([("a", 1), ("b", 1)], null, Ending));

        Assert.Equal(2, (await Direct.GetAsync("a", Ending))!.Value);
    }

    [Fact]
    public async Task A_gateway_that_takes_a_frame_for_text_damages_no_value()
    {
        await CreateAsync();
        _network.Around = async (request, send) =>
        {
            if (request.Content is { } content)
            {
                var text = Encoding.ASCII.GetString(await content.ReadAsByteArrayAsync(Ending));
                request.Content = new StringContent(text, Encoding.ASCII, content.Headers.ContentType);
            }

            return await send();
        };

        await _watched.Keyspace(_name).PutManyAsync([("a", "Köln")], null, Ending);

        Assert.Equal("Köln", (await fixture.Client.Keyspace(_name).GetAsync("a", Ending))!.Value.Text);
    }

    private static Task<HttpResponseMessage> Answer(HttpStatusCode status) =>
        Task.FromResult(new HttpResponseMessage(status));

    private void OnFrame(Network network) =>
        _network.Around = async (request, send) =>
        {
            if (request.RequestUri!.AbsolutePath != "/v1/transact")
                return await send();
            var type = request.Content!.Headers.ContentType!.MediaType;
            var body = Encoding.Latin1.GetString(await request.Content.ReadAsByteArrayAsync(Ending));
            _writes.Enqueue((type, body));
            return await (type == FrameType ? network(body, send) : send());
        };

    private async Task CreateAsync(bool isHashed = false)
    {
        object settings = isHashed
            ? new { partitioning = "hash", partitions = 3 }
            : new { splitKeys = (string[])["m", "z"] };
        using var created = await fixture
            .Cluster.Nodes[0]
            .Http.PutAsJsonAsync(new Uri($"/v1/keyspaces/{_name}", UriKind.Relative), settings, Ending);
        Assert.Equal(HttpStatusCode.Created, created.StatusCode);
    }
}
