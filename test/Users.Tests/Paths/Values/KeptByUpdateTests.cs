using System.Text.Json;
using GrainDb.Client;
using GrainDb.Updates;

namespace GrainDb.Paths.Tests.Values;

/// <summary>Every kind of update keeps unknown members, and drops no expiry and no lease unasked.</summary>
[Collection(nameof(Databases))]
public sealed class KeptByUpdateTests(Databases databases)
{
    private const string Stored = """{"text":"Helo","isHidden":true}""";
    private const string Kept = """{"text":"Hello","isHidden":true}""";
    private const string Replaced = """{"text":"Hello"}""";

    private static readonly Article Corrected = new("Hello");
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly string _key = $"kept/{Guid.NewGuid():N}";

    public enum Way
    {
        Update,
        UpdateOrSkip,
        TryUpdate,
        Get,
        Scan,
    }

    public static MatrixTheoryData<bool, Way> Updates => new([false, true], Enum.GetValues<Way>());

    public static MatrixTheoryData<bool, Way> Puts => new([false, true], [Way.TryUpdate, Way.Get, Way.Scan]);

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Theory]
    [MemberData(nameof(Updates))]
    public async Task An_update_keeps_what_its_class_does_not_know(bool inSilo, Way way)
    {
        var db = await StoreAsync(inSilo);

        await UpdateAsync(db, way, ttl: null);

        Assert.Equal(Kept, (await ReadAsync(db)).Value.Text);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Updates_under_a_unique_rule_keep_it_too(bool inSilo)
    {
        var (db, rule) = (inSilo ? databases.InSilo : databases.Client, $"r{Guid.NewGuid():N}");
        var articles = db.Keyspace<Article>("default").WithUnique(rule, _key, [article => article.Text]);
        var later = db.Keyspace<LaterArticle>("default").WithUnique(rule, _key, [article => article.Text]);
        var version = await later.PutAsync(_key, new("a", IsHidden: true), null, Ending);

        await articles.TryUpdateAsync(_key, new("b"), version, null, Ending);
        await articles.UpdateAsync(_key, _ => new("c"), null, Ending);
        await TransactAsync(db, async txn =>
        {
            var found = await txn.GetByUniqueAsync(articles, rule, ["c"], Ending);
            await txn.PutAsync(articles, found!.Key, Corrected, null, Ending);
        });

        Assert.Equal(Kept, (await ReadAsync(db)).Value.Text);
    }

    [Theory]
    [InlineData("put twice", Kept)]
    [InlineData("not read", Replaced)]
    [InlineData("read as another type", Replaced)]
    [InlineData("deleted", Replaced)]
    public async Task A_delegate_replaces_a_key_unless_it_has_read_it_as_that_type(string before, string expected)
    {
        var db = await StoreAsync(inSilo: false);
        var articles = db.Keyspace<Article>("default");

        await TransactAsync(db, async txn =>
        {
            if (before == "read as another type")
                await txn.GetAsync(db.Keyspace<Nothing>("default"), _key, Ending);
            else if (before != "not read")
                await txn.GetAsync(articles, _key, Ending);
            if (before == "put twice")
                await txn.PutAsync(articles, _key, new("first"), null, Ending);
            if (before == "deleted")
                await txn.DeleteAsync(articles, _key, Ending);
            await txn.PutAsync(articles, _key, Corrected, null, Ending);
        });

        Assert.Equal(expected, (await ReadAsync(db)).Value.Text);
    }

    [Fact]
    public async Task An_update_in_a_silo_keeps_it_too_if_the_version_is_an_ETag()
    {
        var db = await StoreAsync(inSilo: true);
        var tag = $"\"{(await ReadAsync(db)).Version}\"";

        await db.Keyspace<Article>("default").TryUpdateAsync(_key, Corrected, tag, null, Ending);

        Assert.Equal(Kept, (await ReadAsync(db)).Value.Text);
    }

    [Fact]
    public async Task A_put_replaces_everything()
    {
        var db = await StoreAsync(inSilo: false, Hour);

        await db.Keyspace<Article>("default").PutAsync(_key, Corrected, Ttl.Never, Ending);

        Assert.True(await ReadAsync(db) is { Value.Text: Replaced, ExpiresAt: null });
    }

    [Theory]
    [MemberData(nameof(Puts))]
    public async Task A_put_after_a_read_must_say_what_becomes_of_an_expiry(bool inSilo, Way way)
    {
        var db = await StoreAsync(inSilo, Hour);
        var before = await ReadAsync(db);

        var refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => UpdateAsync(db, way, ttl: null));
        Assert.Contains("Ttl.Keep", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(before.Version, (await ReadAsync(db)).Version);

        await UpdateAsync(db, way, Ttl.Keep);
        Assert.Equal(before.ExpiresAt, (await ReadAsync(db)).ExpiresAt);
        await UpdateAsync(db, way, 2 * Hour);
        Assert.True((await ReadAsync(db)).ExpiresAt >= before.ExpiresAt + Hour);
        await UpdateAsync(db, way, Ttl.Never);
        Assert.True(await ReadAsync(db) is { Value.Text: Kept, ExpiresAt: null });
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_update_keeps_an_expiry_unless_it_says_never(bool inSilo)
    {
        var db = await StoreAsync(inSilo, Hour);
        var articles = db.Keyspace<Article>("default");

        Assert.NotNull((await articles.UpdateAsync(_key, _ => Corrected, null, Ending)).ExpiresAt);
        Assert.NotNull((await ReadAsync(db)).ExpiresAt);
        Assert.Null((await articles.UpdateAsync(_key, _ => Corrected, Ttl.Never, Ending)).ExpiresAt);
        Assert.Null((await ReadAsync(db)).ExpiresAt);
    }

    [Theory]
    [MemberData(nameof(Updates))]
    public async Task An_update_takes_a_key_out_of_its_lease_only_with_a_ttl(bool inSilo, Way way)
    {
        var db = inSilo ? databases.InSilo : databases.Client;
        await using var held = await db.Keyspace<Article>("default").LockAsync(_key, new("a"), Hour, Ending);

        await Assert.ThrowsAsync<InvalidOperationException>(() => UpdateAsync(db, way, ttl: null));
        await Assert.ThrowsAsync<InvalidOperationException>(() => UpdateAsync(db, way, Ttl.Keep));
        Assert.NotNull((await ReadAsync(db)).LeaseDigest);

        await UpdateAsync(db, way, Hour);
        Assert.True(await ReadAsync(db) is { LeaseDigest: null, ExpiresAt: not null });
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_leased_key_takes_updates_with_its_lease_and_no_increment(bool inSilo)
    {
        var db = inSilo ? databases.InSilo : databases.Client;
        var numbers = db.Keyspace<long>("default");
        await using var lease = await db.GrantLeaseAsync(Hour, Ending);
        await numbers.With(lease).PutAsync(_key, 1, null, Ending);

        var updated = await numbers.With(lease).UpdateAsync(_key, found => found!.Value + 1, null, Ending);
        await numbers.With(lease).TryUpdateAsync(_key, 3, updated.Version, null, Ending);
        await numbers.UpdateOrSkipAsync(_key, _ => Update.Skip, null, Ending);
        var refusal = await Assert.ThrowsAsync<GrainDbException>(() => numbers.IncrementAsync(_key, 1, null, Ending));

        Assert.Equal(("invalid_request", Outcome.NotApplied), (refusal.Code, refusal.Outcome));
        Assert.True(await numbers.GetAsync(_key, Ending) is { Value: 3, LeaseDigest: not null });
        await numbers.UpdateAsync(_key, _ => 4, Ttl.Never, Ending);
        Assert.True(await numbers.GetAsync(_key, Ending) is { LeaseDigest: null, ExpiresAt: null });
    }

    [Theory]
    [InlineData("""{"text":"b","isHidden":true}""", Kept)]
    [InlineData("""{"text":"b","votes":1}""", null)]
    [InlineData("""{"text":"b","isHidden":false}""", "refused")]
    public async Task An_eventual_update_keeps_the_members_on_which_the_siblings_agree(string sibling, string? expected)
    {
        var (db, name) = (databases.Client, "kept-siblings");
        await db.CreateKeyspaceAsync(name, KeyspaceKind.Siblings, Ending);
        var raw = db.EventualKeyspace(name).At(EventualLevel.All);
        await raw.PutAsync(_key, Stored, context: null, Ttl.Never, Ending);
        await raw.PutAsync(_key, sibling, context: null, null, Ending);

        var update = db.EventualKeyspace<Article>(name).At(EventualLevel.All).UpdateAsync(_key, _ => Corrected, Ending);

        if (expected == "refused")
        {
            await Assert.ThrowsAsync<NotSupportedException>(() => update);
            Assert.Equal(2, (await raw.GetAsync(_key, Ending)).Values.Count);
            return;
        }

        await update;
        var merged = JsonElement.Parse((await raw.GetAsync(_key, Ending)).Values.Single().Text);
        Assert.True(
            JsonElement.DeepEquals(
                JsonElement.Parse(expected ?? """{"text":"Hello","isHidden":true,"votes":1}"""),
                merged
            )
        );
    }

    private static Task TransactAsync(GrainDbClient db, Func<Transaction, Task> work) =>
        db.TransactAsync(work, cancellationToken: Ending);

    private async Task<GrainDbClient> StoreAsync(bool inSilo, TimeSpan? ttl = null)
    {
        var db = inSilo ? databases.InSilo : databases.Client;
        await db.Keyspace("default").PutAsync(_key, Stored, ttl, Ending);
        return db;
    }

    private async Task<Entry<Blob>> ReadAsync(GrainDbClient db) =>
        (await db.Keyspace("default").GetAsync(_key, Ending))!;

    private async Task UpdateAsync(GrainDbClient db, Way way, TimeSpan? ttl)
    {
        var articles = db.Keyspace<Article>("default");
        var version = (await ReadAsync(db)).Version;
        await (
            way switch
            {
                Way.Update => articles.UpdateAsync(_key, _ => Corrected, ttl, Ending),
                Way.UpdateOrSkip => articles.UpdateOrSkipAsync(_key, _ => Corrected, ttl, Ending),
                Way.TryUpdate => articles.TryUpdateAsync(_key, Corrected, version, ttl, Ending),
                _ => TransactAsync(db, async txn =>
                {
                    if (way == Way.Get)
                        await txn.GetAsync(articles, _key, Ending);
                    else
                        await txn.ScanAsync(articles, KeyRange.Prefix(_key)).ToListAsync(Ending);
                    await txn.PutAsync(articles, _key, Corrected, ttl, Ending);
                }),
            }
        );
    }

    private sealed record Article(string Text);

    private sealed record LaterArticle(string Text, bool IsHidden);

    private sealed record Nothing;
}
