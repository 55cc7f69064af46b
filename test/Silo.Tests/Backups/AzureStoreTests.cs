using Azure.Storage.Sas;
using GrainDb.Backups.Azure;
using GrainDb.Engine.Backups;
using GrainDb.Silo.Tests.Servers;

namespace GrainDb.Silo.Tests.Backups;

/// <summary>What only Azure needs.</summary>
public sealed class AzureStoreTests
{
    [LongFact]
    public async Task A_commit_drops_the_blocks_that_a_rewind_has_left_over()
    {
        await using var server = await AzuriteServer.StartAsync(Effort.FirstSeed);
        using var store = server.Open();
        var kept = TestUploads.RandomBytes(9 << 20, seed: 1);

        store.Save("a", (25 << 20, kept));

        Assert.True(store.Open("a").Has(kept));
    }

    [LongFact]
    public async Task A_blob_that_is_replaced_during_a_read_does_not_count_as_damaged()
    {
        await using var server = await AzuriteServer.StartAsync(Effort.FirstSeed);
        using var store = server.Open();
        store.Save("a", (0, TestUploads.RandomBytes(100_000, seed: 1)));
        var opened = store.Open("a");

        store.Delete("a");
        store.Save("a", (0, TestUploads.RandomBytes(100_000, seed: 2)));

        Assert.Matches("has changed", Assert.Throws<BackupStoreException>(() => opened.ReadBlocks().ToList()).Message);
    }

    [LongFact]
    public async Task A_backup_with_a_snapshot_is_kept_and_the_message_says_why()
    {
        await using var server = await AzuriteServer.StartAsync(Effort.FirstSeed);
        using var store = server.Open();
        store.Save("a");
        await server
            .NewClient()
            .GetBlobClient("shop/a.backup")
            .CreateSnapshotAsync(cancellationToken: TestContext.Current.CancellationToken);

        Assert.Matches("has snapshots", Assert.Throws<BackupStoreException>(() => store.Delete("a")).Message);
    }

    [LongFact]
    public async Task The_program_asks_for_a_version_of_the_API_that_Azurite_knows()
    {
        await using var server = await AzuriteServer.StartAsync(Effort.FirstSeed);
        using var store = server.Open();
        server.Relay.Refuses = request =>
            request.Headers["x-ms-version"] == "2025-01-05" ? null : new(400, "InvalidHeaderValue");

        Assert.Empty(store.List());
    }

    [Fact]
    public void A_backup_that_outgrows_its_blocks_needs_only_one_more_upload()
    {
        var rules = AzureUpload.Rules;
        var (first, second) = (rules.SizeFor(0), rules.SizeFor(rules.ExpectedAfter(rules.SizeFor(0))));

        Assert.Equal((390, 6250), ((first * 50_000L) >> 30, (second * 50_000L) >> 30));
    }

    [LongFact]
    public async Task The_permissions_of_the_manual_suffice_and_a_missing_one_is_named()
    {
        await using var server = await AzuriteServer.StartAsync(Effort.FirstSeed);
        var kept = TestUploads.RandomBytes(100_000, seed: 1);
        using var writer = OpenWithSignature("rwdl");
        using var reader = OpenWithSignature("rl");

        writer.Save("a", (0, kept));

        Assert.True(reader.Open(Assert.Single(reader.List()).Name).Has(kept));
        var refusal = Assert.Throws<UnauthorizedAccessException>(() => reader.Save("b"));
        Assert.Matches("permissions rwdl$", refusal.Message);
        Assert.DoesNotMatch("sig=", refusal.ToString());
        writer.Delete("a");
        Assert.Empty(reader.List());

        IBucketStore OpenWithSignature(string permissions)
        {
            var signature = new BlobSasBuilder { ExpiresOn = DateTimeOffset.UtcNow.AddDays(1) };
            signature.SetPermissions(permissions);
            var url = server.NewClient().GenerateSasUri(signature);
            return AzuriteServer.OpenWith(
                $"BlobEndpoint={server.Relay.Endpoint}/{url.Segments[1]};SharedAccessSignature={url.Query[1..]}"
            );
        }
    }
}
