using System.Collections.Concurrent;
using System.Text;
using GrainDb.Client.Http;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Client.Tests;

/// <summary>Scans and queries give a program the same from frames of rows as from the JSON of earlier nodes.</summary>
public sealed class RowPagesTests(ClusterFixture fixture)
{
    private static readonly byte[] TwoRows = RowsText.Write(
        """{"readTimestamp":"0000000000000001"}""",
        new FramedRow([0x61], [0x31]),
        new FramedRow([0x62], [0x32])
    );

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Fact, OnlyInCi]
    public async Task Every_scan_and_query_gives_the_same_entries_in_both_forms()
    {
        var (blobs, orders) = (fixture.Client.Keyspace("default"), fixture.Client.Keyspace<Order>("default"));
        await using var lease = await fixture.Client.GrantLeaseAsync(TimeSpan.FromMinutes(5), Ending);
        await orders.PutAsync("forms/o/1", new("ada", 1), TimeSpan.FromHours(1), Ending);
        await orders.With(lease).PutAsync("forms/o/2", new("Zoë", 2), cancellationToken: Ending);
        byte[] marked = [.. Encoding.UTF8.Preamble, .. """{"customer":"bob","apples":3}"""u8];
        await blobs.PutAsync("forms/o/3", new Blob(marked, "application/json"), cancellationToken: Ending);
        await blobs.PutAsync(new((byte[])[.. "forms/x"u8, 0xFF, 0]), new byte[] { 0xFF }, cancellationToken: Ending);
        await blobs.PutAsync("forms/y", new Blob(default, "Text/Odd; a=b"), cancellationToken: Ending);

        var (fromRows, fromJson) = (await ReadAllAsync(knowsRows: true), await ReadAllAsync(knowsRows: false));

        Assert.Equal(fromJson, fromRows);
        Assert.Contains(await orders.GetAsync("forms/o/2", Ending), fromRows);
        Assert.Contains(fromRows, found => found is Entry<Order> { ExpiresAt: not null, LeaseDigest: null });
        Assert.Contains(fromRows, found => found is Entry<Order> { LeaseDigest: not null });
        Assert.Contains(fromRows, found => found is Entry<Blob> { Version: "" });
    }

    [Fact]
    public async Task A_stored_value_with_the_media_type_of_frames_is_no_frame()
    {
        var (blobs, value) = (fixture.Client.Keyspace("default"), new Blob(new byte[] { 1 }, RowsText.MediaType));
        await blobs.PutAsync("no-frame", value, cancellationToken: Ending);

        Assert.Equal(value, (await blobs.GetAsync("no-frame", Ending))!.Value);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_cut_page_is_asked_for_again_at_another_endpoint(bool isAnnouncedWhole)
    {
        // The cut is between the two rows. A proxy may give the rest a length of its own.
        var cut = TwoRows[..^(4 + 26 + "application/json".Length + 2)];
        await using var bad = await ServeAsync(cut, isAnnouncedWhole ? TwoRows.Length : cut.Length);
        await using var good = await ServeAsync(TwoRows, TwoRows.Length);
        using var client = new GrainDbClient(
            new GrainDbClientOptions { Endpoints = [bad.Urls.Single(), good.Urls.Single()], PreferNearest = false }
        );

        var entries = await client.Keyspace<long>("default").ScanAsync().ToListAsync(Ending);

        Assert.Equal([1, 2], entries.Select(entry => entry.Value));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(10)]
    public async Task A_page_in_pooled_memory_is_whole_or_no_answer(int missingBytes)
    {
        using var response = new HttpResponseMessage { Content = new ByteArrayContent(TwoRows[..^missingBytes]) };
        response.Content.Headers.ContentLength = TwoRows.Length;

        var reading = Answer.RentAsync(response, Ending);

        if (missingBytes == 0)
            Assert.Equal(TwoRows, (await reading).Body.ToArray());
        else
            Assert.True(Transport.IsNoAnswer(await Assert.ThrowsAnyAsync<Exception>(() => reading), Ending));
    }

    [Fact]
    public async Task A_page_that_stays_damaged_is_an_error_and_gives_no_entry()
    {
        byte[] damaged = [.. TwoRows[..^5], (byte)'3', .. TwoRows[^4..]];
        await using var server = await ServeAsync(damaged, damaged.Length);
        var time = new FakeTimeProvider();
        var options = new GrainDbClientOptions { Endpoints = [server.Urls.Single()] };
        using var client = new GrainDbClient(
            new Transport(options, new SocketsHttpHandler(), time)
            {
                Delay = (_, _) =>
                {
                    time.Advance(options.Timeout);
                    return Task.CompletedTask;
                },
            }
        );
        var numbers = client.Keyspace<long>("default");

        Func<Task>[] reads =
        [
            async () => await numbers.ScanAsync().FirstAsync(Ending),
            async () => await numbers.ScanKeysAsync(KeyRange.All, Ending).FirstAsync(Ending),
            () => numbers.ScanPageAsync(KeyRange.All, 2, cancellationToken: Ending),
            () => numbers.Query().PageAsync(2, cancellationToken: Ending),
        ];

        foreach (var read in reads)
        {
            var failure = await Assert.ThrowsAsync<GrainDbException>(read);
            Assert.Equal(("no_answer", Outcome.NotApplied), (failure.Code, failure.Outcome));
            Assert.Contains("damaged or cut off", failure.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Behind_a_gateway_that_takes_bodies_for_text_pages_come_as_JSON()
    {
        var value = new Blob(new byte[] { 0xFF, 0xFE }, "application/octet-stream");
        await fixture.Client.Keyspace("default").PutAsync("gateway/blob", value, cancellationToken: Ending);
        await fixture.Client.Keyspace<Order>("default").PutAsync("gateway-order", new("Zoë", 2), null, Ending);
        using var handler = new WatchedHandler();
        handler.Around = async (_, send) =>
        {
            var response = await send();
            var type = response.Content.Headers.ContentType;
            var text = Encoding.UTF8.GetString(await response.Content.ReadAsByteArrayAsync(Ending));
            response.Content = new StringContent(text, Encoding.UTF8, type);
            return response;
        };
        using var client = new GrainDbClient(
            new Transport(ClusterFixture.OptionsFor(fixture.Cluster), handler, TimeProvider.System)
        );
        var (blobs, range) = (client.Keyspace("default"), KeyRange.Prefix("gateway/"));

        Assert.Equal(value, Assert.Single(await blobs.ScanAsync(range).ToListAsync(Ending)).Value);
        Assert.Equal(value, Assert.Single((await blobs.ScanPageAsync(range, 2, null, Ending)).Items).Value);
        var matches = await client.Keyspace<Order>("default").Query("gateway-").PageAsync(2, cancellationToken: Ending);
        Assert.Equal("Zoë", Assert.Single(matches.Items).Value.Customer);
    }

    private static Task<WebApplication> ServeAsync(byte[] body, int announced) =>
        StubServer.StartAsync(async context =>
        {
            (context.Response.ContentType, context.Response.ContentLength) = (RowsText.MediaType, announced);
            await context.Response.Body.WriteAsync(body, context.RequestAborted);
        });

    /// <param name="knowsRows">False to hide the header, which a node before 0.6.0 ignores.</param>
    private async Task<List<object?>> ReadAllAsync(bool knowsRows)
    {
        var frames = new ConcurrentQueue<Uri>();
        using var handler = new WatchedHandler();
        handler.Around = async (request, send) =>
        {
            if (!knowsRows)
                request.Headers.Accept.Clear();
            var response = await send();
            if (response.Content.Headers.ContentType?.MediaType == RowsText.MediaType)
                frames.Enqueue(request.RequestUri!);
            return response;
        };
        var options = ClusterFixture.OptionsFor(fixture.Cluster);
        using var client = new GrainDbClient(new Transport(options, handler, TimeProvider.System));
        var (blobs, orders, all) = (
            client.Keyspace("default"),
            client.Keyspace<Order>("default"),
            KeyRange.Prefix("forms/")
        );
        var query = orders.Query("forms/o/").Where(order => order.Apples > 0);

        var first = await blobs.ScanPageAsync(all.Reversed(), 2, cancellationToken: Ending);
        var second = await blobs.ScanPageAsync(all.Reversed(), 9, first.Cursor, Ending);
        var matches = await query.PageAsync(2, cancellationToken: Ending);
        List<object?> found =
        [
            .. first.Items,
            .. second.Items,
            .. matches.Items,
            matches.Examined,
            .. (await query.PageAsync(2, matches.Cursor, Ending)).Items,
            await query.CountAsync(Ending),
            .. await orders.ScanAsync(KeyRange.Prefix("forms/o/")).ToListAsync(Ending),
            .. await blobs.ScanKeysAsync(all, Ending).ToListAsync(Ending),
            (
                await Assert.ThrowsAsync<ValueFormatException>(async () =>
                    await orders.ScanAsync(all).ToListAsync(Ending)
                )
            ).Key,
            .. await client.TransactAsync(
                async txn =>
                {
                    await txn.PutAsync(blobs, "forms-own", "mine", cancellationToken: Ending);
                    return await txn.ScanAsync(blobs, KeyRange.Prefix("forms-own")).ToListAsync(Ending);
                },
                cancellationToken: Ending
            ),
        ];

        Assert.Equal((first.ReadTimestamp, null), (second.ReadTimestamp, second.Cursor));
        Assert.InRange(frames.Count, knowsRows ? 8 : 0, knowsRows ? int.MaxValue : 0);
        return found;
    }
}
