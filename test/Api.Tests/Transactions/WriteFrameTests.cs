using System.IO.Hashing;
using System.Net;
using System.Text;
using GrainDb.Api.Access;
using GrainDb.Api.Errors;
using GrainDb.Api.Tests.Serving;
using GrainDb.Api.Transactions;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Api.Tests.Transactions;

/// <summary>The frames are written here as docs/formats/writes.md says, without the product's code.</summary>
public sealed class WriteFrameTests
{
    private const int MaxValueBytes = 100;

    private static readonly byte[][] GoodRows =
    [
        Row("a/1", "{}"),
        Row("a/2", "text", mediaType: 1, ttl: 60_000),
        Row("a/3", "", flags: 1),
        Row("b", ""),
    ];

    private static readonly Dictionary<string, (byte[] Frame, ErrorCode Code, string Says)> Refused = new()
    {
        ["empty"] = ([], ErrorCode.InvalidRequest, "ends within its version"),
        ["JSON"] = ("{}"u8.ToArray(), ErrorCode.InvalidRequest, "its version is 123"),
        ["cut off"] = (Frame(GoodRows)[..^9], ErrorCode.InvalidRequest, "CRC-32"),
        ["flags"] = (Frame(GoodRows, flags: 2), ErrorCode.InvalidRequest, "its flags are 2"),
        ["no rows"] = (Frame([]), ErrorCode.InvalidRequest, "it has no rows"),
        ["fewer rows"] = (Frame(GoodRows, count: 5), ErrorCode.InvalidRequest, "row 4 has only 0"),
        ["more rows"] = (Frame(GoodRows, count: 3), ErrorCode.InvalidRequest, "9 bytes follow"),
        ["short value"] = (Frame([GoodRows[0], Row("b", "12")[..^1]]), ErrorCode.InvalidRequest, "row 1 announces 11"),
        ["unsorted"] = (Frame([GoodRows[0], Row("a/0", "")]), ErrorCode.InvalidRequest, "row 1 has a key that is not"),
        ["twice"] = (Frame([GoodRows[0], GoodRows[0]]), ErrorCode.InvalidRequest, "row 1 has a key that is not"),
        ["empty key"] = (Frame([Row("", "")]), ErrorCode.InvalidRequest, "row 0 has an empty key"),
        ["row flags"] = (Frame([GoodRows[0], Row("b", "", flags: 4)]), ErrorCode.InvalidRequest, "the flags 4"),
        ["deleted value"] = (Frame([Row("a/1", "1", flags: 1)]), ErrorCode.InvalidRequest, "a deletion with a value"),
        ["type index"] = (Frame([Row("a/1", "", mediaType: 2)]), ErrorCode.InvalidRequest, "of index 2"),
        ["type"] = (Frame(GoodRows, type: "a\r\nb"), ErrorCode.InvalidRequest, "must be a media type"),
        ["ttl"] = (Frame([Row("a/1", "", ttl: 999)]), ErrorCode.InvalidRequest, "time to live of 999 ms"),
        ["rows"] = (Frame(GoodRows, count: uint.MaxValue), ErrorCode.TransactionTooLarge, "the limit is 10000"),
        ["key"] = (
            Frame([GoodRows[0], Row(new('b', 4097), ""), Row("c", "")]),
            ErrorCode.KeyTooLarge,
            "row 1 has 4097"
        ),
        ["value"] = (
            Frame([GoodRows[0], Row("b", new('v', 101)), Row("c", "")]),
            ErrorCode.ValueTooLarge,
            "row 1 has 101"
        ),
        ["body"] = (new byte[10_001], ErrorCode.RequestTooLarge, "the limit is 10000"),
        ["system"] = (Frame(GoodRows, keyspace: "system.audit"), ErrorCode.Forbidden, "read-only"),
    };

    [Fact]
    public async Task A_frame_is_a_transaction_and_a_wrong_one_says_why_and_stores_nothing()
    {
        await using var server = await ApiServer.StartAsync(
            new() { MaxValueBytes = MaxValueBytes, MaxRequestBytes = 10_000 }
        );

        foreach (var (name, (frame, code, says)) in Refused)
        {
            var problem = await Problems.AssertIsAsync(await PostAsync(frame), code);
            Assert.True(
                problem.GetProperty("detail").GetString()!.Contains(says, StringComparison.Ordinal),
                $"{name}: {problem}"
            );
        }

        Assert.Equal(0, (await server.GetJsonAsync("/v1/kv/default")).GetProperty("items").GetArrayLength());
        var answer = await ApiServer.ReadJsonAsync(await PostAsync(Frame(GoodRows)));
        Assert.True(answer.GetProperty("committed").GetBoolean());
        using var stored = await server.SendAsync(HttpMethod.Get, "/v1/kv/default/a/2");
        Assert.Equal(
            (HttpStatusCode.OK, "text/x-own"),
            (stored.StatusCode, stored.Content.Headers.ContentType!.MediaType)
        );
        Assert.Equal("text", await stored.Content.ReadAsStringAsync(TestContext.Current.CancellationToken));

        Task<HttpResponseMessage> PostAsync(byte[] frame) =>
            server.SendAsync(HttpMethod.Post, "/v1/transact", request =>
                request.Content = new ByteArrayContent(frame)
                {
                    Headers = { ContentType = new("application/vnd.graindb.writes") },
                }
            );
    }

    [Fact]
    public void A_mutated_frame_is_refused_or_means_exactly_its_bytes()
    {
        var random = new Random(Effort.FirstSeed);
        var (accepted, rounds) = (0, Effort.Of(5_000, 500_000));
        for (var round = 0; round < rounds; round++)
        {
            var content = Mutate(Frame(GoodRows)[..^4], random);
            PackedWrites rows;
            try
            {
                rows = WriteFrames.Parse(WithChecksum(content), MaxValueBytes);
            }
            catch (GrainDbException refusal)
            {
                Assert.True(
                    refusal.Failure.Code == ErrorCode.KeyspaceNotFound
                        || ErrorTable.Of(refusal.Failure.Code).Status is 400 or 413,
                    $"{Convert.ToHexString(content)}: {refusal.Message}"
                );
                continue;
            }

            accepted++;
            var writes = rows.Select(each => each.Write).ToList();
            Assert.Equal(
                content[^rows.Bytes.Length..],
                writes.Index().SelectMany(each => RowOf(each.Item, rows.RowAt(each.Index).MediaType))
            );
            Assert.All(writes.Zip(writes.Skip(1)), pair =>
                Assert.True(pair.First.Key.Span.SequenceCompareTo(pair.Second.Key.Span) < 0)
            );
            Assert.All(writes, write =>
                Assert.True(write is { Key.Length: > 0, Value.Length: <= MaxValueBytes, Writer: 0, LeaseDigest: null })
            );
        }

        Assert.InRange(accepted, rounds / 100, rounds / 2);
    }

    [Theory]
    [InlineData("a/", "b", true)]
    [InlineData("a/1", "b", false)]
    [InlineData("a/", "c", false)]
    public void Each_row_needs_a_scope_and_gets_the_caller_as_its_writer(string first, string second, bool isAllowed)
    {
        var key = new ApiKey("00000000000000a7", "loader", Role.Writer, [], [], default)
        {
            Scopes = [new("default", Encoding.ASCII.GetBytes(first)), new("default", Encoding.ASCII.GetBytes(second))],
        };
        var caller = new Caller(key, keys: null!, TimeProvider.System, CancellationToken.None);
        var reader = new Caller(
            key with
            {
                Role = Role.Reader,
            },
            keys: null!,
            TimeProvider.System,
            CancellationToken.None
        );
        var request = new TransactRequest { Writes = WriteFrames.Parse(Frame(GoodRows), MaxValueBytes) };

        var refusal = (GrainDbException?)Record.Exception(() => caller.Require(request));

        Assert.Equal(isAllowed ? null : ErrorCode.Forbidden, refusal?.Failure.Code);
        Assert.Throws<GrainDbException>(() => reader.Require(request));
        Assert.All(Assert.IsType<PackedWrites>(caller.Sign(request).Writes), each =>
            Assert.Equal(0xa7UL, each.Write.Writer)
        );
    }

    private static byte[] Mutate(byte[] bytes, Random random)
    {
        for (var changes = random.Next(1, 4); changes > 0 && bytes.Length > 0; changes--)
        {
            var at = random.Next(bytes.Length);
            var other =
                random.Next(2) == 0 ? (byte)random.Next(256) : random.GetItems<byte>([0, 1, 2, 0x7f, 0x80, 0xff], 1)[0];
            bytes = random.Next(8) switch
            {
                0 => bytes[..at],
                1 => [.. bytes[..at], other, .. bytes[at..]],
                2 => [.. bytes[..at], .. bytes[random.Next(bytes.Length)..]],
                _ => [.. bytes[..at], other, .. bytes[(at + 1)..]],
            };
        }

        return bytes;
    }

    private static byte[] RowOf(KeyWrite write, byte mediaType) =>
        Row(
            Encoding.Latin1.GetString(write.Key.Span),
            Encoding.Latin1.GetString(write.Value.Span),
            write.Kind == WriteKind.Delete ? (byte)1 : (byte)0,
            mediaType,
            (long?)write.TimeToLive?.TotalMilliseconds
        );

    private static byte[] Row(string key, string value, byte flags = 0, byte mediaType = 0, long? ttl = null) =>
        [
            ttl is null ? flags : (byte)2,
            mediaType,
            .. BitConverter.GetBytes((ushort)key.Length),
            .. BitConverter.GetBytes(value.Length),
            .. Encoding.Latin1.GetBytes(key + value),
            .. ttl is null ? [] : BitConverter.GetBytes(ttl.Value),
        ];

    private static byte[] Frame(
        byte[][] rows,
        byte flags = 0,
        uint? count = null,
        string keyspace = "default",
        string type = "text/x-own"
    ) =>
        WithChecksum([
            1,
            flags,
            .. Text(keyspace),
            2,
            .. Text("application/json"),
            .. Text(type),
            .. BitConverter.GetBytes(count ?? (uint)rows.Length),
            .. rows.SelectMany(row => row),
        ]);

    private static byte[] Text(string text) => [(byte)text.Length, .. Encoding.ASCII.GetBytes(text)];

    private static byte[] WithChecksum(byte[] content) =>
        [.. content, .. BitConverter.GetBytes(Crc32.HashToUInt32(content))];
}
