using GrainDb.Engine.Backups;
using GrainDb.Silo.Tests.Servers;

namespace GrainDb.Silo.Tests.Backups;

/// <summary>What S3 and Azure both must do.</summary>
public sealed class BucketStoreTests
{
    [LongTheory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_upload_rewinds_over_parts_and_takes_no_name_twice(bool knowsConditions)
    {
        await using var server = await BucketServer.StartAnyAsync(Effort.FirstSeed);
        (server.Relay.OneIn, server.Relay.Refuses) = (15, knowsConditions ? null : StoreRelay.Conditions);
        using var store = server.Open();
        var (kept, other) = (TestUploads.RandomBytes(9 << 20, seed: 1), TestUploads.RandomBytes(9 << 20, seed: 2));
        using (var first = store.Begin("a").Write((100, kept), (25 << 20, kept), (0, kept), (0, kept)))
        using (var second = store.Begin("a").Write((0, other)))
        {
            Assert.False(store.Contains("a"));
            first.Publish();
            first.Publish(); // as after an answer that was lost
            Assert.Matches("taken the name", Assert.ThrowsAny<IOException>(second.Publish).Message);
        }

        Assert.Matches("taken the name", Assert.ThrowsAny<IOException>(() => store.Save("a")).Message);
        Assert.True(store.Open("a").Has(kept, kept, kept, kept));
        Assert.Empty(await server.UploadsAsync());
        store.Delete("a");
        store.Delete("a");
        Assert.Null(store.Find("a"));
    }

    [LongFact]
    public async Task A_list_has_all_pages_and_only_the_backups_of_its_prefix()
    {
        await using var server = await BucketServer.StartAnyAsync(Effort.FirstSeed);
        using var store = server.Open();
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
        await using var server = await BucketServer.StartAnyAsync(Effort.FirstSeed);
        var (unused, relay) = ($"http://127.0.0.1:{TestPorts.Take()}", server.Relay.Endpoint);
        AssertNamed($"^{server.Place}.*: the connection failed", server.Open(unused));
        AssertNamed("SSL_CERT_FILE", server.Open(server.Relay.TlsEndpoint));
        AssertNamed($"there is no {server.BucketWord} 'other'", server.Open(bucket: "other"));
        if (server is S3Server)
        {
            AssertNamed($"^{server.Place} at {unused}: ", server.Open(unused));
            AssertNamed("AWS_ACCESS_KEY_ID", S3Server.OpenWith(relay, id: "hush"));
            AssertNamed("AWS_SECRET_ACCESS_KEY", S3Server.OpenWith(relay, secret: "hush"));
        }
        else
        {
            AssertNamed(
                $"^{server.NamedAs}: .*credentials",
                AzuriteServer.OpenWith(AzuriteServer.ConnectionStringOf(relay, "hush"))
            );
            AssertNamed("CONNECTION_STRING is no", AzuriteServer.OpenWith($"BlobEndpoint={relay};hush"));
        }

        void AssertNamed(string pattern, IBucketStore wrong)
        {
            using var store = wrong;
            var failure = Assert.ThrowsAny<SystemException>(store.List);
            Assert.Matches(pattern, failure.Message);
            Assert.DoesNotMatch($"hush|{AzuriteServer.KeyOf("hush")}|{server.Secrets}", failure.ToString());
        }
    }

    [LongFact]
    public async Task A_missing_bucket_does_not_look_like_a_missing_backup()
    {
        await using var server = await BucketServer.StartAnyAsync(Effort.FirstSeed);
        using var store = server.Open(bucket: "other");

        Assert.Throws<BackupStoreException>(() => store.Find("a"));
        Assert.Throws<BackupStoreException>(() => store.Contains("a"));
    }

    [LongFact]
    public async Task Each_kind_of_call_outlasts_throttling()
    {
        await using var server = await BucketServer.StartAnyAsync(Effort.FirstSeed);
        using var store = server.Open();
        var (kept, requests) = (TestUploads.RandomBytes(100_000, seed: 1), 0);
        server.Relay.OneIn = int.MaxValue;
        server.Relay.Refuses = _ => Interlocked.Increment(ref requests) % 3 == 0 ? null : StoreRelay.SlowDown;

        store.Save("a", (0, kept));

        Assert.True(store.Open(Assert.Single(store.List()).Name).Has(kept));
        store.Delete("a");
        Assert.False(store.Contains("a"));
    }

    [LongFact]
    public async Task An_empty_answer_proves_no_upload()
    {
        await using var server = await BucketServer.StartAnyAsync(Effort.FirstSeed);
        using var store = server.Open();
        store.Save("a");
        server.Relay.Refuses = StoreRelay.CompletionsSilently;

        Assert.ThrowsAny<IOException>(() => store.Save("b"));

        Assert.Empty(store.Open(Assert.Single(store.List()).Name).Manifest.Parts);
    }
}
