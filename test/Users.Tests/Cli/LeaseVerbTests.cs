using GrainDb.Client;

namespace GrainDb.Cli.Tests;

[Collection(nameof(CliCluster))]
public sealed class LeaseVerbTests(CliCluster fixture) : IDisposable
{
    private const string NeedsShell = "runs sh";

    private readonly User _user = fixture.User;
    private readonly Keyspace<Blob> _keys = fixture.Client.Keyspace("default");
    private readonly TemporaryDirectory _folder = new();

    public static bool IsWindows => OperatingSystem.IsWindows();

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_lease_is_granted_renewed_shown_and_ended_with_its_keys()
    {
        var id = Assert.Single((await _user.SucceedsAsync("lease", "grant", "--ttl", "1h")).Lines);
        await _user.SucceedsAsync("put", "leased/a", "1", "--lease", id);
        await _user.SucceedsAsync("put", "--key64", "_w", "1", "--lease", id, "--if-absent");
        await _user.SucceedsAsync("lease", "renew", id);
        var shown = await _user.SucceedsAsync("lease", "show", id);
        Assert.Contains("leased/a", shown.Text, StringComparison.Ordinal);
        Assert.Contains("_w", shown.Text, StringComparison.Ordinal);
        Assert.Equal([id], (await _user.SucceedsAsync("lease", "show", id, "--json")).Members("id"));

        await _user.SucceedsAsync("lease", "end", id);

        Assert.Null(await _keys.GetAsync("leased/a", Ending));
        await _user.SucceedsAsync("lease", "end", id);
        await _user.FailsAsync(1, "has ended", "lease", "renew", id);
        await _user.FailsAsync(1, "has ended", "lease", "show", id);
        await _user.FailsAsync(3, "lease_ended", "put", "leased/a", "1", "--lease", id);
    }

    [Fact]
    public async Task An_operator_finds_the_lease_of_a_key_and_ends_it_by_its_digest()
    {
        var id = Assert.Single((await _user.SucceedsAsync("lease", "grant", "--ttl", "1h")).Lines);
        await _user.SucceedsAsync("put", "found/a", "1", "--lease", id);

        var digest = Assert.Single((await _user.SucceedsAsync("get", "found/a", "--json")).Members("leaseDigest"));
        var listed = await _user.SucceedsAsync("lease", "list");

        Assert.Equal([digest], (await _user.SucceedsAsync("history", "found/a", "--json")).Members("leaseDigest"));
        Assert.Matches($"(?m)^{digest} +1h +[0-9]+[a-z]+ +default +found/a$", listed.Text);
        Assert.DoesNotContain(id, listed.Text, StringComparison.Ordinal);
        Assert.Contains("found/a", (await _user.SucceedsAsync("lease", "show", digest)).Text, StringComparison.Ordinal);
        await _user.FailsAsync(2, "no id of a lease", "lease", "renew", digest);
        await _user.SucceedsAsync("lease", "end", digest);
        Assert.Null(await _keys.GetAsync("found/a", Ending));
        await _user.FailsAsync(1, "has ended", "lease", "show", digest);
    }

    [Fact]
    public async Task No_verb_makes_a_leased_key_permanent_without_a_word()
    {
        await using var lease = await fixture.Client.GrantLeaseAsync(TimeSpan.FromHours(1), Ending);
        await _user.SucceedsAsync("put", "copied/leased", "1", "--lease", lease.Id);
        await _user.SucceedsAsync("put", "copied/plain", "1");

        var exported = await _user.SucceedsAsync("export", "--prefix", "copied/");
        var scanned = await _user.SucceedsAsync("scan", "copied/", "--json");
        var imported = await _user.Piping(scanned.Text).SucceedsAsync("import", "-", "--add-prefix", "again/");
        await _user.FailsAsync(2, "belongs to lease", "put", "copied/leased", "2", "--ttl", "keep");

        Assert.Equal(["copied/plain"], exported.Members("key"));
        Assert.Contains("Left out 1 key with a lease", exported.Errors, StringComparison.Ordinal);
        Assert.Contains("Imported 1 row. Skipped 1 row with a lease.", imported.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("belongs to lease")]
    [InlineData("The key expires")]
    public async Task A_put_of_a_version_takes_away_a_lease_or_an_expiry_only_when_it_is_asked_to(string refusal)
    {
        await using var lease = await fixture.Client.GrantLeaseAsync(TimeSpan.FromHours(1), Ending);
        string[] end = refusal == "belongs to lease" ? ["--lease", lease.Id] : ["--ttl", "1h"];
        var key = $"asked/{end[0]}";
        var version = (await _user.SucceedsAsync(["put", key, "1", .. end])).Text.Trim();

        await _user.FailsAsync(2, refusal, "put", key, "2", "--if-version", version);
        await _user.SucceedsAsync("put", key, "2", "--if-version", version, "--ttl", "never");

        Assert.True(await _keys.GetAsync(key, Ending) is { LeaseDigest: null, ExpiresAt: null });
    }

    [Fact]
    public async Task The_client_shows_the_digest_in_an_update_a_read_and_a_change()
    {
        await using var lease = await fixture.Client.GrantLeaseAsync(TimeSpan.FromHours(1), Ending);
        var from = await _keys.PutAsync("digest/a", new Blob("0"u8.ToArray(), "text/plain"), cancellationToken: Ending);

        var updated = await _keys.With(lease).UpdateAsync("digest/a", found => found!.Value, cancellationToken: Ending);

        Assert.NotNull(updated.LeaseDigest);
        Assert.Equal(updated.LeaseDigest, (await _keys.GetAsync("digest/a", Ending))!.LeaseDigest);
        Assert.Equal(
            updated.LeaseDigest,
            (await _keys.WatchAsync("digest/", from, Ending).FirstAsync(Ending)).LeaseDigest
        );
    }

    [Fact]
    public async Task Wrong_input_is_refused_and_stores_nothing()
    {
        var id = Assert.Single((await _user.SucceedsAsync("lease", "grant", "--ttl", "1h")).Lines);

        await _user.FailsAsync(2, "--ttl", "lease", "grant");
        await _user.FailsAsync(3, "2s to 1h", "lease", "grant", "--ttl", "1s");
        await _user.FailsAsync(2, "no id of a lease", "lease", "end", "");
        await _user.FailsAsync(2, "no id of a lease", "put", "unleased", "1", "--lease", "");
        await _user.FailsAsync(2, "not both", "put", "unleased", "1", "--lease", id, "--ttl", "1h");
        await _user.FailsAsync(3, "strong keyspaces", "put", "unleased", "1", "--lease", id, "-k", "carts");
        await _user.FailsAsync(2, "lock", "lock", "unleased");
        await _user.FailsAsync(2, "no-such-program", "lock", "unleased", "--", "no-such-program");

        Assert.Null(await _keys.GetAsync("unleased", Ending));
    }

    [Fact(Skip = NeedsShell, SkipWhen = nameof(IsWindows))]
    public async Task A_command_gets_the_fence_and_gives_the_exit_code_unless_the_lock_is_taken()
    {
        var file = Path.Combine(_folder.Path, "fence");
        string[] command = ["--ttl", "1h", "--", "sh", "-c", """printf %016x "$GRAINDB_FENCE" >"$0"; exit 7""", file];
        var held = await _keys.LockAsync("lock/run", "test", TimeSpan.FromHours(1), Ending);

        await _user.FailsAsync(1, "is locked", ["lock", "lock/run", "--no-wait", .. command]);
        Assert.False(File.Exists(file));
        var waiting = _user.RunAsync(["lock", "lock/run", .. command]);
        await held.DisposeAsync();

        Assert.Equal(7, (await waiting.WaitAsync(Hanging.Limit, Ending)).ExitCode);
        var versions = await _keys.HistoryAsync("lock/run", Ending).ToListAsync(Ending);
        Assert.True(versions[0].IsDeleted);
        Assert.Equal(versions[1].Version, await File.ReadAllTextAsync(file, Ending));
    }
}
