using System.IO.Pipelines;
using System.Text;
using System.Text.Json;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Api.Tests.Serving;
using GrainDb.Interfaces.Keys;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace GrainDb.Api.Tests.Keys;

/// <summary>Pages as frames of rows, and the buffers in which long answers leave.</summary>
public sealed class RowAnswersTests : IAsyncLifetime
{
    private ApiServer _server = null!;

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => _server = await ApiServer.StartAsync();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task A_frame_has_the_stored_bytes_and_its_cursor_continues_in_json()
    {
        await PutAsync([0x61, 0xFF], [0xFF, 0x00], "");
        await PutAsync("b"u8.ToArray(), " {\n} "u8.ToArray(), "application/json");
        await PutAsync("c"u8.ToArray(), [], "text/plain");
        var json = await _server.GetJsonAsync("/v1/kv/default?limit=2");

        var (members, rows) = await ScanAsync("?limit=2");

        Assert.Equal(
            [
                [0x61, 0xFF],
                "b"u8.ToArray(),
            ],
            rows.Select(row => row.Key)
        );
        Assert.Equal(
            [
                [0xFF, 0x00],
                " {\n} "u8.ToArray(),
            ],
            rows.Select(row => row.Value)
        );
        Assert.Equal(["application/octet-stream", "application/json"], rows.Select(row => row.MediaType));
        Assert.Equal(
            json.GetProperty("items").EnumerateArray().Select(item => item.GetProperty("version").GetString()),
            rows.Select(row => $"{row.Version:x16}")
        );
        var cursor = json.GetProperty("cursor").GetString();
        Assert.Equal($$"""{"cursor":"{{cursor}}","readTimestamp":"{{json.GetProperty("readTimestamp")}}"}""", members);
        Assert.Equal("c"u8.ToArray(), Assert.Single((await ScanAsync($"?limit=2&cursor={cursor}")).Rows).Key);
        Assert.Empty((await ScanAsync("?prefix=none")).Rows);
        Assert.All((await ScanAsync("?keysOnly=true")).Rows, row =>
            Assert.Equal((0, ""), (row.Value.Length, row.MediaType))
        );
    }

    [Theory]
    [InlineData("ROWS", "ROWS")]
    [InlineData("ROWS, application/json;q=0.9", "ROWS")]
    [InlineData("application/json, application/x-ndjson, ROWS", "ROWS")]
    [InlineData("ROWS;q=0.5, application/json", "application/json")]
    [InlineData("ROWS;q=0.5, application/x-ndjson", "application/x-ndjson")]
    [InlineData("ROWS;q=0", "application/json")]
    [InlineData("*/*", "application/json")]
    public async Task Only_a_request_that_prefers_rows_gets_them(string accept, string expected)
    {
        using var response = await AskAsync("/v1/kv/default", Fill(accept));

        Assert.Equal(Fill(expected), response.Content.Headers.ContentType!.MediaType);

        static string Fill(string text) => text.Replace("ROWS", RowsText.MediaType, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Errors_and_single_keys_are_answered_as_without_the_header()
    {
        await PutAsync("a"u8.ToArray(), "value"u8.ToArray(), "text/plain");

        await Problems.AssertIsAsync(await AskAsync("/v1/kv/default?limit=0"), ErrorCode.InvalidRequest);
        using var single = await AskAsync("/v1/kv/default?key64=YQ");
        Assert.Equal("value", await single.Content.ReadAsStringAsync(Ending));
    }

    [Theory]
    [InlineData(RowsText.MediaType)]
    [InlineData("application/json")]
    public async Task The_head_of_a_long_page_has_no_body(string accept)
    {
        for (byte key = 1; key <= 3; key++)
            await PutAsync([key], new byte[50_000], "");

        var head = await _server.SendRawAsync(
            $"HEAD /v1/kv/default HTTP/1.1\r\nHost: x\r\nAccept: {accept}\r\nConnection: close\r\n\r\n"
        );

        Assert.Equal(200, head.Status);
        Assert.Empty(head.Body);
    }

    [Fact]
    public async Task Rows_of_every_size_around_that_of_the_buffer_arrive_whole()
    {
        var random = new Random(1);
        List<byte[]> values =
        [
            .. Enumerable
                .Range(ResponseBody.MaxBufferBytes - 56, 8)
                .Concat([0, 1, 70_000, 70_000, 300_000, 3])
                .Select(length => random.GetItems<byte>([0, 1, 2, 255], length)),
        ];
        foreach (var (index, value) in values.Index())
            await PutAsync([(byte)(index + 1)], value, "");

        var (_, rows) = await ScanAsync("");

        Assert.Equal(values.Select(Convert.ToBase64String), rows.Select(row => Convert.ToBase64String(row.Value)));
    }

    [Fact]
    public async Task A_row_has_its_lease_and_an_expiry_that_every_client_can_represent()
    {
        var item = new ScanItem("k"u8.ToArray(), Timestamp.Zero, "not a type", default) { LeaseDigest = "digest" };
        ScanItem[] items =
        [
            item with
            {
                ExpiresAt = Timestamp.FromParts(1234, 5),
            },
            item with
            {
                ExpiresAt = Timestamp.Max,
                LeaseDigest = null,
            },
        ];

        var parts = await ReadPartsAsync(context => RowAnswers.WriteAsync(context, items, keysOnly: false, _ => { }));

        var last = (ulong)DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();
        Assert.Equal(
            [(0UL, 1234UL, "digest", "application/octet-stream"), (0UL, last, "", "application/octet-stream")],
            RowsText.Read(parts.Single()).Rows.Select(row => (row.Version, row.ExpiresAt, row.Lease, row.MediaType))
        );
    }

    [Theory]
    [InlineData(RowsText.MediaType)]
    [InlineData("application/json")]
    public async Task A_usual_page_leaves_in_one_buffer(string accept)
    {
        var row = new ScanItem("k"u8.ToArray(), new(1), "text/plain", Encoding.ASCII.GetBytes(new string('v', 256)));
        var page = new ScanResult { Items = [.. Enumerable.Repeat(row, 100)] };

        var parts = await ReadPartsAsync(context =>
        {
            context.Request.Headers.Accept = accept;
            return ScanAnswers.WriteAsync(context, page, cursor: null, keysOnly: false, exact: false);
        });

        var body = Assert.Single(parts);
        Assert.Equal(
            100,
            accept == RowsText.MediaType
                ? RowsText.Read(body).Rows.Count
                : JsonElement.Parse(body).GetProperty("items").GetArrayLength()
        );
    }

    [Fact]
    public async Task The_largest_value_waits_for_its_reader_without_a_copy()
    {
        ScanItem[] items = [new("k"u8.ToArray(), new(1), "", new byte[KeyLimits.AbsoluteMaxValueBytes])];
        var pipe = NewPipe();
        var context = ContextOf(pipe);

        // Until it waits for the reader, all of it runs on this thread.
        var before = GC.GetAllocatedBytesForCurrentThread();
        var writing = RowAnswers.WriteAsync(context, items, keysOnly: false, _ => { });
        var (allocated, received) = (GC.GetAllocatedBytesForCurrentThread() - before, 0L);

        Assert.InRange(allocated, 0, 1 << 20);
        while (received < context.Response.ContentLength)
        {
            var waiting = (await pipe.Reader.ReadAsync(Ending)).Buffer;
            Assert.InRange(waiting.Length, 1, 2 * ResponseBody.MaxBufferBytes);
            received += waiting.Length;
            pipe.Reader.AdvanceTo(waiting.End);
        }

        await writing;
        Assert.InRange(received - KeyLimits.AbsoluteMaxValueBytes, 0, 100);
    }

    /// <summary>Like Kestrel's, it has blocks of 4 KiB and makes a writer wait from 64 KiB on.</summary>
    private static Pipe NewPipe() => new(new(useSynchronizationContext: false));

    private static DefaultHttpContext ContextOf(Pipe pipe)
    {
        var context = new DefaultHttpContext();
        context.Features.Set<IHttpResponseBodyFeature>(new PipedBody(pipe.Writer));
        return context;
    }

    /// <summary>Returns the buffers of a short answer.</summary>
    private static async Task<List<byte[]>> ReadPartsAsync(Func<HttpContext, Task> write)
    {
        var (pipe, parts) = (NewPipe(), new List<byte[]>());
        await write(ContextOf(pipe));
        foreach (var part in (await pipe.Reader.ReadAsync(Ending)).Buffer)
            parts.Add(part.ToArray());
        return parts;
    }

    private Task<HttpResponseMessage> AskAsync(string path, string accept = RowsText.MediaType) =>
        _server.SendAsync(HttpMethod.Get, path, request => request.Headers.TryAddWithoutValidation("Accept", accept));

    private async Task<(string Json, List<FramedRow> Rows)> ScanAsync(string query)
    {
        using var response = await AskAsync($"/v1/kv/default{query}");
        Assert.Equal(RowsText.MediaType, response.Content.Headers.ContentType!.MediaType);
        Assert.True(response.Headers.Contains(KeyHeaders.ReadTimestamp));
        return RowsText.Read(await response.Content.ReadAsByteArrayAsync(Ending));
    }

    private async Task PutAsync(byte[] key, byte[] value, string contentType) =>
        await _server.Store.WriteAsync(
            "default",
            new KeyWrite(key, WriteKind.Put, value, contentType, WriteCondition.None, null),
            new WriteOptions(WriteLevel.Quorum, null),
            TimeSpan.FromSeconds(1),
            CancellationToken.None
        );

    private sealed class PipedBody(PipeWriter writer) : IHttpResponseBodyFeature
    {
        public Stream Stream => writer.AsStream();

        public PipeWriter Writer => writer;

        public void DisableBuffering() { }

        public Task StartAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;

        public Task CompleteAsync() => Task.CompletedTask;

        public Task SendFileAsync(
            string path,
            long offset,
            long? count,
            CancellationToken cancellationToken = default
        ) => throw new NotSupportedException();
    }
}
