using System.Net;
using System.Net.Sockets;
using Amazon.Runtime;
using GrainDb.Backups.S3;
using GrainDb.Engine.Backups;
using GrainDb.Silo.Tests.Servers;
using Xunit;

namespace GrainDb.Silo.Tests.Backups;

public sealed class S3StoreTests
{
    [LongTheory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_upload_rewinds_over_parts_takes_no_name_twice_and_leaves_others_alone(bool knowsConditions)
    {
        await using var server = await S3Server.StartAsync(Effort.FirstSeed);
        (server.Relay.OneIn, server.Relay.Refuses) = (15, knowsConditions ? null : S3Relay.Conditions);
        using var store = Open(server.Relay.Endpoint);
        var (kept, dropped) = (new byte[9 << 20], new byte[25 << 20]);
        new Random(1).NextBytes(kept);
        using (var first = Write("a"))
        using (var second = Write("a"))
        {
            Assert.False(store.Contains("a"));
            first.Publish();
            first.Publish(); // as after an answer that was lost
            Assert.Matches("taken the name", Assert.ThrowsAny<IOException>(second.Publish).Message);
        }

        Assert.Equal([true, true], store.Open("a").ReadBlocks().Select(block => block.AsSpan().SequenceEqual(kept)));
        Assert.Empty(await server.UploadsAsync());

        using var failed = store.BeginUpload(new("failed", Guid.NewGuid()), expectedBytes: 0);
        using var foreign = store.BeginUpload(new("foreign", Guid.NewGuid()), expectedBytes: 0);
        store.DiscardUploads([new("failed", Guid.Empty)], DateTimeOffset.UtcNow);
        Assert.Equal(["shop/foreign.backup"], await server.UploadsAsync());
        store.Delete("a");
        store.Delete("a");
        Assert.Null(store.Find("a"));

        IBackupUpload Write(string name)
        {
            var upload = store.BeginUpload(new(name, Guid.NewGuid()), expectedBytes: 0);
            var parts = new List<BackupPart>();
            foreach (var droppedBytes in (int[])[100, dropped.Length])
            {
                upload.Writer.Append(dropped.AsSpan(0, droppedBytes));
                upload.Writer.RestartPart();
                upload.Writer.Append(kept);
                parts.Add(new(new() { Name = "k" }, 1, [Array.Empty<byte>()], false, default, upload.Writer.EndPart()));
            }

            upload.Writer.Finish(new(Guid.Empty, Guid.Empty, new(1), 2, null, parts));
            return upload;
        }
    }

    [LongFact]
    public async Task A_list_has_all_pages_and_only_the_backups_of_its_prefix()
    {
        await using var server = await S3Server.StartAsync(Effort.FirstSeed);
        using var store = Open(server.Relay.Endpoint);
        var names = Enumerable.Range(1000, 1010).Select(number => $"b{number}").ToList();
        string[] others = ["shop/notes.txt", "shop/inner/a.backup", "shop2/a.backup", "a.backup"];

        // One at a time: SeaweedFS 4.18 closes its own connections under concurrent puts, and answers 500.
        foreach (var key in names.Select(name => $"shop/{name}.backup").Concat(others))
            await server.PutAsync(key, key == "shop/b1000.backup" ? "" : "text");

        Assert.Equal(names, store.List().Select(stored => stored.Name));
        Assert.Throws<InvalidDataException>(() => store.Open("b1000"));
        Assert.Throws<InvalidDataException>(() => store.Open("b1001"));
    }

    [LongFact]
    public async Task A_wrong_address_key_or_bucket_is_named_without_a_secret()
    {
        await using var server = await S3Server.StartAsync(Effort.FirstSeed);
        var unused = $"http://127.0.0.1:{TestPorts.Take()}";
        AssertNamed($"s3://bucket/shop at {unused}: .* connection failed", Open(unused));
        AssertNamed("SSL_CERT_FILE", Open(server.Relay.TlsEndpoint));
        AssertNamed("there is no bucket 'other'", Open(server.Relay.Endpoint, bucket: "other"));
        AssertNamed("AWS_ACCESS_KEY_ID", Open(server.Relay.Endpoint, id: "hush"));
        AssertNamed("AWS_SECRET_ACCESS_KEY", Open(server.Relay.Endpoint, secret: "hush"));

        static void AssertNamed(string pattern, S3Store wrong)
        {
            using var store = wrong;
            var failure = Assert.ThrowsAny<SystemException>(store.List);
            Assert.Matches(pattern, failure.Message);
            Assert.DoesNotMatch($"hush|{S3Server.KeyId}|{ServerProcess.Password}", failure.ToString());
        }
    }

    [LongFact]
    public async Task A_bucket_can_be_in_the_host_name_and_an_empty_answer_proves_no_upload()
    {
        await using var server = await S3Server.StartAsync(Effort.FirstSeed);
        server.Relay.Refuses = S3Relay.BucketsInPaths;
        using var inPath = Open(server.Relay.Endpoint);
        Assert.Contains(
            "{bucket}",
            Assert.Throws<UnauthorizedAccessException>(inPath.List).Message,
            StringComparison.Ordinal
        );
        using var store = Open($"http://{{bucket}}.localhost:{server.Relay.Port}");

        Publish("a");
        server.Relay.Refuses = S3Relay.CompletionsSilently;
        Assert.ThrowsAny<IOException>(() => Publish("b"));

        Assert.Empty(store.Open(Assert.Single(store.List()).Name).Manifest.Parts);

        void Publish(string name)
        {
            using var upload = store.BeginUpload(new(name, Guid.NewGuid()), expectedBytes: 0);
            upload.Writer.Finish(new(Guid.Empty, Guid.Empty, new(1), 2, null, []));
            upload.Publish();
        }
    }

    [Theory]
    [InlineData(0, 78)]
    [InlineData(100, 399)]
    [InlineData(900, 1250)]
    public void Equal_parts_leave_room_for_growth(long expectedGibibytes, long mostGibibytes) =>
        Assert.Equal(mostGibibytes, (S3Parts.SizeFor(expectedGibibytes << 30) * 10_000L) >> 30);

    /// <summary>Asks no name server and no proxy.</summary>
    private static void StayOnLoopback(SocketsHttpHandler handler)
    {
        handler.UseProxy = false;
        handler.ConnectCallback = async (context, token) =>
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(IPAddress.Loopback, context.DnsEndPoint.Port, token);
            return new NetworkStream(socket, ownsSocket: true);
        };
    }

    private static S3Store Open(
        string endpoint,
        string bucket = S3Server.Bucket,
        string id = S3Server.KeyId,
        string secret = ServerProcess.Password
    ) =>
        new(
            BucketAddress.Parse($"s3://{bucket}/shop", endpoint, "us-east-1"),
            new BasicAWSCredentials(id, secret),
            StayOnLoopback
        );
}
