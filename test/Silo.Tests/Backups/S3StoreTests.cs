using System.Collections.Concurrent;
using GrainDb.Backups.S3;
using GrainDb.Engine.Backups;
using GrainDb.Silo.Tests.Servers;

namespace GrainDb.Silo.Tests.Backups;

/// <summary>What only S3 needs, and where the stores with its API differ.</summary>
public sealed class S3StoreTests
{
    [LongTheory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_upload_of_a_failed_job_is_aborted_and_others_are_left_alone(bool listsByPrefix)
    {
        await using var server = await S3Server.StartAsync(Effort.FirstSeed);
        var lists = 0;
        server.Relay.Refuses = request =>
        {
            if (request.Method == "GET" && request.Query["prefix"] == "shop/failed.backup")
                Interlocked.Increment(ref lists);
            return listsByPrefix ? null : StoreRelay.ListsOfUploadsByPrefix(request);
        };
        using var store = server.Open();
        using var failed = store.Begin("failed");
        using var foreign = store.Begin("failed.backup"); // its key begins with that of the other one

        store.DiscardUploads([new("failed", Guid.Empty)], DateTimeOffset.UtcNow);

        Assert.Equal(["shop/failed.backup.backup"], await server.UploadsAsync());
        var listsSoFar = Volatile.Read(ref lists);
        store.DiscardUploads([new("failed", Guid.Empty)], DateTimeOffset.UtcNow);
        Assert.Equal(listsSoFar, Volatile.Read(ref lists));
    }

    [LongFact]
    public async Task An_upload_is_never_completed_with_parts_left_over()
    {
        await using var server = await S3Server.StartAsync(Effort.FirstSeed);
        using var store = server.Open();
        var kept = TestUploads.RandomBytes(9 << 20, seed: 1);

        // Parts have 8 MiB. The backup ends in the second one, after two or three were sent.
        store.Save("two", (17 << 20, kept));
        Assert.Throws<PartsLeftOverException>(() => store.Save("three", (25 << 20, kept)));

        Assert.True(store.Open(Assert.Single(store.List()).Name).Has(kept));
        Assert.Empty(await server.UploadsAsync());
    }

    [LongFact]
    public async Task A_bucket_can_be_in_the_host_name()
    {
        await using var server = await S3Server.StartAsync(Effort.FirstSeed);
        server.Relay.Refuses = StoreRelay.BucketsInPaths;
        using var inPath = server.Open();
        Assert.Contains(
            "{bucket}",
            Assert.Throws<UnauthorizedAccessException>(inPath.List).Message,
            StringComparison.Ordinal
        );
        using var store = server.Open($"http://{{bucket}}.localhost:{server.Relay.Port}");

        store.Save("a");

        Assert.Empty(store.Open(Assert.Single(store.List()).Name).Manifest.Parts);
    }

    /// <summary>SeaweedFS has no KMS here, so this reads the headers. <see cref="BadDayTests"/> encrypts.</summary>
    [LongFact]
    public async Task An_upload_asks_for_the_encryption_of_the_setting()
    {
        await using var server = await S3Server.StartAsync(Effort.FirstSeed);
        var asked = new ConcurrentQueue<string>();
        server.Relay.Refuses = request =>
        {
            var headers = request.Headers;
            asked.Enqueue(
                $"{headers[StoreRelay.Encryption]} {headers[$"{StoreRelay.Encryption}-aws-kms-key-id"]}".Trim()
            );
            return new(403, "AccessDenied");
        };

        foreach (var setting in (string[])["", "AES256", "aws:kms", "aws:kms:dsse=alias/backups"])
        {
            using var store = S3Server.OpenWith(server.Relay.Endpoint, encryption: setting);
            Assert.Matches("S3Encryption", Assert.Throws<UnauthorizedAccessException>(() => store.Save("a")).Message);
        }

        Assert.Equal(["", "AES256", "aws:kms", "aws:kms:dsse alias/backups"], asked.Distinct());
    }

    [Theory]
    [InlineData(0, 78)]
    [InlineData(100, 399)]
    [InlineData(900, 1250)]
    public void Equal_parts_leave_room_for_growth(long expectedGibibytes, long mostGibibytes) =>
        Assert.Equal(mostGibibytes, (S3Upload.Rules.SizeFor(expectedGibibytes << 30) * 10_000L) >> 30);
}
