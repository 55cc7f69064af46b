using System.Text;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Client.Tests;

public abstract class KeyspaceTests(ClusterFixture fixture)
{
    private readonly Keyspace<Blob> _texts = fixture.Client.Keyspace("default");
    private readonly Keyspace<Order> _orders = fixture.Client.Keyspace("default", ShopJson.Default.Order);

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_typed_value_comes_back_with_its_version_and_expiry()
    {
        var version = await _orders.PutAsync("typed/1", new("Ada", 3), TimeSpan.FromHours(1), Ending);

        var entry = await _orders.GetAsync("typed/1", Ending);

        Assert.NotNull(entry);
        Assert.Equal((new Order("Ada", 3), version), (entry.Value, entry.Version));
        Assert.InRange(
            entry.ExpiresAt!.Value,
            DateTimeOffset.UtcNow.AddMinutes(50),
            DateTimeOffset.UtcNow.AddMinutes(61)
        );
    }

    [Fact]
    public async Task A_missing_key_is_null() => Assert.Null(await _orders.GetAsync("missing", Ending));

    [Theory]
    [InlineData("a/b")]
    [InlineData("/")]
    [InlineData(".")]
    [InlineData("..")]
    [InlineData("a/../b")]
    [InlineData("a//b/.")]
    [InlineData("100% ü?&#+\\")]
    [InlineData("%2F")]
    [InlineData("NUL \0")]
    public async Task Any_text_can_be_a_key(string text)
    {
        await _texts.PutAsync(text, text, cancellationToken: Ending);

        Assert.Equal(text, (await _texts.GetAsync(text, Ending))?.Value.Text);
        Assert.Equal(
            text,
            (await _texts.ScanAsync(KeyRange.Between(text, text + "\0")).SingleAsync(Ending)).Key.ToString()
        );
        Assert.Single(await _texts.HistoryAsync(text, Ending).ToListAsync(Ending));
        await _texts.DeleteAsync(text, Ending);
        Assert.Null(await _texts.GetAsync(text, Ending));
    }

    [Fact]
    public async Task Any_bytes_can_be_key_and_value()
    {
        var key = new Key(new byte[] { 0xFF, 0, 0x2F });
        await _texts.PutAsync(key, new Blob(new byte[] { 0xC0, 1 }, "image/png"), cancellationToken: Ending);

        var entry = await _texts.GetAsync(key, Ending);
        var row = await _texts.ScanAsync(KeyRange.Prefix(key)).SingleAsync(Ending);

        Assert.Equal(new(key, new Blob(new byte[] { 0xC0, 1 }, "image/png"), entry!.Version, null), entry);
        Assert.Equal(entry, row);
    }

    [Fact]
    public async Task Only_the_first_adds_a_key()
    {
        var version = await _texts.TryAddAsync("added", "first", cancellationToken: Ending);

        Assert.NotNull(version);
        Assert.Null(await _texts.TryAddAsync("added", "second", cancellationToken: Ending));
        Assert.Equal("first", (await _texts.GetAsync("added", Ending))!.Value.Text);
    }

    [Fact]
    public async Task An_update_and_a_deletion_need_the_version()
    {
        var first = await _texts.PutAsync("conditions", "1", cancellationToken: Ending);
        var second = await _texts.TryUpdateAsync("conditions", "2", first, cancellationToken: Ending);

        Assert.NotNull(second);
        Assert.Null(await _texts.TryUpdateAsync("conditions", "3", first, cancellationToken: Ending));
        Assert.False(await _texts.TryDeleteAsync("conditions", first, Ending));
        Assert.True(await _texts.TryDeleteAsync("conditions", second, Ending));
        Assert.Null(await _texts.TryUpdateAsync("conditions", "4", second, cancellationToken: Ending));
    }

    [Fact]
    public async Task The_past_is_still_there()
    {
        var first = await _texts.PutAsync("past", "1", cancellationToken: Ending);
        await _texts.PutAsync("past", "2", cancellationToken: Ending);
        await _texts.DeleteAsync("past", Ending);

        var history = await _texts
            .HistoryAsync("past", Ending)
            .Select(version => version.IsDeleted ? "deleted" : version.Value.Text)
            .ToListAsync(Ending);

        Assert.Equal(["deleted", "2", "1"], history);
        Assert.Equal("1", (await _texts.GetAsOfAsync("past", first, Ending))?.Value.Text);
    }

    [Fact]
    public async Task A_scan_shows_one_snapshot_over_all_pages()
    {
        const int Count = 1_100; // a page has 1 000
        var rows = new TransactionRequest();
        for (var row = 0; row < Count; row++)
            rows.Put(_texts, $"scan/{row:D4}", (Blob)"value");
        await fixture.Client.TransactAsync(rows, Ending);

        var keys = new List<string>();
        await foreach (var entry in _texts.ScanAsync(KeyRange.Prefix("scan/")).WithCancellation(Ending))
        {
            if (keys.Count == 0)
                await _texts.PutAsync("scan/9999", "later", cancellationToken: Ending);
            keys.Add(entry.Key.ToString());
        }

        Assert.Equal(Enumerable.Range(0, Count).Select(i => $"scan/{i:D4}"), keys);
        Assert.Equal(
            "scan/9999",
            (await _texts.ScanAsync(KeyRange.Prefix("scan/").Reversed()).FirstAsync(Ending)).Key.ToString()
        );
        Assert.Equal(
            ["scan/0010", "scan/0011"],
            await _texts
                .ScanAsync(KeyRange.Between("scan/0010", "scan/0012"))
                .Select(entry => entry.Key.ToString())
                .ToListAsync(Ending)
        );
    }

    [Fact]
    public async Task A_session_sees_its_own_writes_at_every_node()
    {
        var session = new Session();
        Assert.Null(await _texts.In(session).GetAsync("session", Ending));
        await _texts.In(session).PutAsync("session", "mine", cancellationToken: Ending);

        foreach (var node in fixture.Cluster.Nodes)
        {
            using var client = new GrainDbClient($"{node.Address};Timeout=60");
            Assert.Equal(
                "mine",
                (await client.Keyspace("default").In(new Session(session.Token)).GetAsync("session", Ending))
                    ?.Value
                    .Text
            );
        }

        Assert.NotNull(session.Token);
    }

    [Fact]
    public async Task A_media_type_cannot_bring_another_header()
    {
        var value = new Blob("value"u8.ToArray(), "text/plain\r\nIf-Match: *");

        await Assert.ThrowsAsync<ArgumentException>(() => _texts.PutAsync("header", value, cancellationToken: Ending));
        Assert.Throws<ArgumentException>(() => new TransactionRequest().Put(_texts, "header", value));
    }

    [Fact]
    public async Task Weaker_reads_see_what_is_old_enough()
    {
        await _texts.PutAsync("weak", "value", cancellationToken: Ending);
        await _texts.GetAsync("weak", Ending);

        Assert.Equal(
            "value",
            (await _texts.At(ReadLevel.NotOlderThan(TimeSpan.Zero)).GetAsync("weak", Ending))?.Value.Text
        );
    }

    [Fact]
    public async Task An_empty_key_and_half_of_a_surrogate_pair_are_refused()
    {
        var exception = await Assert.ThrowsAsync<GrainDbException>(() => _texts.GetAsync("", Ending));

        Assert.Equal("invalid_key", exception.Code);
        await Assert.ThrowsAnyAsync<ArgumentException>(() => _texts.GetAsync("half \ud83d", Ending));
    }

    [Fact]
    public async Task Json_can_be_read_as_bytes()
    {
        await _orders.PutAsync("bytes", new("Ada", 3), cancellationToken: Ending);

        var row = await _texts.ScanAsync(KeyRange.Prefix("bytes")).SingleAsync(Ending);

        Assert.Equal("""{"customer":"Ada","apples":3}""", Encoding.UTF8.GetString(row.Value.Bytes.Span));
        Assert.Equal("application/json", row.Value.MediaType);
    }

    [Fact]
    public async Task A_refusal_says_what_was_wrong()
    {
        var missing = fixture.Client.Keyspace("missing");

        var exception = await Assert.ThrowsAsync<GrainDbException>(() => missing.PutAsync("a", "b", null, Ending));

        Assert.Contains("missing", exception.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_scan_of_large_values_shows_one_snapshot_over_all_pages()
    {
        var keys = Enumerable
            .Range(0, 2 + (KeyLimits.MaxScanPageBytes / KeyLimits.DefaultMaxValueBytes))
            .Select(number => new Key($"pages/é{number}"))
            .ToList();
        await fixture.Client.CreateKeyspaceAsync("large-pages", cancellationToken: Ending);
        var blobs = fixture.Client.Keyspace("large-pages");
        foreach (var key in keys.Append("pages0"))
            await blobs.PutAsync(key, new byte[KeyLimits.DefaultMaxValueBytes], null, Ending);

        var found = new List<Key>();
        await foreach (var entry in blobs.ScanAsync(KeyRange.Prefix("pages/")).WithCancellation(Ending))
        {
            found.Add(entry.Key);
            await blobs.DeleteAsync(keys[^1], Ending);
        }

        Assert.Equal(keys, found);
        var later = await fixture.Client.TransactAsync(
            async txn => await txn.ScanAsync(blobs, KeyRange.Prefix("pages/")).ToListAsync(Ending),
            cancellationToken: Ending
        );
        Assert.Equal(keys[..^1], later.Select(entry => entry.Key));
    }

    [Fact]
    public async Task Creating_a_keyspace_again_accepts_other_settings_but_not_another_kind()
    {
        await fixture.Client.CreateKeyspaceWithRetentionAsync("again", TimeSpan.FromDays(1), Ending);

        await fixture.Client.CreateKeyspaceAsync("again", cancellationToken: Ending);

        Assert.Equal("keyspace_exists", await RefusalOfAsync("cache"));
        Assert.Equal("forbidden", await RefusalOfAsync("system.mine"));

        async Task<string> RefusalOfAsync(string name) =>
            (
                await Assert.ThrowsAsync<GrainDbException>(() =>
                    fixture.Client.CreateKeyspaceAsync(name, cancellationToken: Ending)
                )
            ).Code;
    }

    [Fact]
    public async Task A_retention_is_raised_while_it_has_its_default_and_then_is_left_to_the_operator()
    {
        var (db, month) = (fixture.Client, TimeSpan.FromDays(30));
        await db.CreateKeyspaceAsync("contracts", cancellationToken: Ending);

        await db.CreateKeyspaceWithRetentionAsync("contracts", TimeSpan.FromMinutes(2), Ending);
        Assert.Equal("1h", await RetentionAsync());
        await db.CreateKeyspaceWithRetentionAsync("contracts", month, Ending);
        Assert.Equal("30d", await RetentionAsync());

        // Ten minutes are the default only in the keyspaces of Orleans' providers.
        await db.Backend.Catalog.ChangeKeyspaceAsync("shorten", "contracts", [.. """{"retention":"10m"}"""u8], Ending);
        await db.CreateKeyspaceWithRetentionAsync("contracts", month, Ending);
        Assert.Equal("10m", await RetentionAsync());

        async Task<string?> RetentionAsync() =>
            (await db.Backend.Catalog.GetKeyspaceAsync("contracts", Ending)).Retention;
    }

    [Fact]
    public async Task A_keyspace_that_never_had_the_regions_of_a_program_is_refused()
    {
        await fixture.Client.CreateKeyspaceInAsync("placed", ["local"], cancellationToken: Ending);

        var refusal = await Assert.ThrowsAsync<GrainDbException>(() =>
            fixture.Client.CreateKeyspaceInAsync("placed", ["moon"], cancellationToken: Ending)
        );

        Assert.Contains("'placed' in moon, but it was created with", refusal.Message, StringComparison.Ordinal);
    }

    [Collection(nameof(SiloFixture))]
    public sealed class InSilo(SiloFixture silos) : KeyspaceTests(silos);

    public sealed class OverHttp(ClusterFixture cluster) : KeyspaceTests(cluster)
    {
        [Theory]
        [InlineData("")]
        [InlineData("AAAA\r\nIf-Match: *")]
        public void A_wrong_session_token_is_refused(string token) =>
            Assert.Throws<ArgumentException>(() => new Session(token));
    }
}
