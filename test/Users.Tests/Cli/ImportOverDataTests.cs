using GrainDb.Cli.Files;
using GrainDb.Client;

namespace GrainDb.Cli.Tests;

/// <summary>An import meets keys that exist.</summary>
[Collection(nameof(CliCluster))]
public sealed class ImportOverDataTests(CliCluster fixture)
{
    private readonly User _user = fixture.User;
    private readonly Keyspace<Blob> _keys = fixture.Client.Keyspace("default");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory, InlineData("default"), InlineData("carts")]
    public async Task February_does_not_replace_January_unless_it_is_told_to(string keyspace)
    {
        var import = $"import -k {keyspace} --number-rows --add-prefix sales/ --value-from month --strict".Split(' ');
        var january = _user.Piping("item,month\ntea,January\n");
        var february = _user.Piping("item,month\ntea,February\n");
        await january.SucceedsAsync(import);

        await february.FailsAsync(1, "Line 2: The key 'sales/0000000001' exists with another value.", import);

        Assert.Equal(["January"], await StoredAsync());
        Assert.Equal(
            ["Imported 1 row. The keyspace had 1 of them already."],
            (await january.SucceedsAsync(import)).Lines
        );
        await february.SucceedsAsync([.. import, "--replace"]);
        Assert.Equal(["February"], await StoredAsync());

        async Task<IEnumerable<string>> StoredAsync() =>
            (await _user.SucceedsAsync("get", "sales/0000000001", "-k", keyspace, "--json")).Members("value");
    }

    [Fact]
    public async Task A_stopped_import_can_be_repeated_and_writes_only_what_is_missing()
    {
        const int rows = Importer.MaxBatchRows + 3;
        var file = _user.Piping(
            $"key,value\n{string.Concat(Enumerable.Range(0, rows).Select(i => $"go/{i:00000},x\n"))}"
        );
        var version = await _keys.PutAsync("go/00007", "x", cancellationToken: Token);
        await _keys.PutAsync("go/10001", "changed", cancellationToken: Token);

        var stopped = await file.FailsAsync(1, "Line 10003: The key 'go/10001'", "import");
        await _keys.DeleteAsync("go/10001", Token);
        var repeated = await file.SucceedsAsync("import");

        Assert.Contains("Stopped at line 10002, with 10000 rows stored", stopped.Errors, StringComparison.Ordinal);
        Assert.Equal(["Imported 10003 rows. The keyspace had 10000 of them already."], repeated.Lines);
        Assert.Equal([$"{rows}"], (await _user.SucceedsAsync("count", "go/")).Lines);
        Assert.Equal(version, (await _keys.GetAsync("go/00007", Token))!.Version);
    }

    [Theory, InlineData("default"), InlineData("carts")]
    public async Task An_equal_value_counts_as_stored_only_with_its_type_and_its_expiry(string keyspace)
    {
        string[] import = ["import", "-k", keyspace];
        var tomorrow = DateTimeOffset.UtcNow.AddDays(1);
        await File("text/CSV; charset=UTF-8", tomorrow).SucceedsAsync(import);

        await File("text/CSV; charset=UTF-8", tomorrow).SucceedsAsync(import);
        await File("text/html", tomorrow).FailsAsync(1, "another value", import);
        await File("text/CSV; charset=UTF-8", tomorrow.AddHours(1)).FailsAsync(1, "another expiry", import);
        await File("text/CSV; charset=UTF-8", expiry: null).FailsAsync(1, "another expiry", import);

        User File(string type, DateTimeOffset? expiry) =>
            _user.Piping($"key,value,contentType,expiresAt\nequal,1,{type},{expiry:O}\n");
    }

    [Fact]
    public async Task A_key_with_a_lease_stops_an_import_although_its_value_is_equal()
    {
        await using var lease = await fixture.Client.GrantLeaseAsync(TimeSpan.FromHours(1), Token);
        await _keys.With(lease).PutAsync("held/b", "1", cancellationToken: Token);

        await _user
            .Piping("key,value\nheld/a,1\nheld/b,1\n")
            .FailsAsync(1, "Line 3: The key 'held/b' exists, and belongs to a lease.", "import");

        Assert.NotNull((await _keys.GetAsync("held/b", Token))!.LeaseDigest);
        Assert.Null(await _keys.GetAsync("held/a", Token));
    }

    [Fact]
    public async Task Rows_of_one_key_refuse_their_file()
    {
        await _user
            .Piping("key,value\ntwice/a,1\ntwice/b,2\ntwice/a,3\n")
            .FailsAsync(2, "Nothing is stored, because line 4 repeats the key 'twice/a' of line 2", "import");

        Assert.Empty((await _user.SucceedsAsync("scan", "twice/")).Output);
    }

    [Fact]
    public async Task Rows_of_one_key_stop_a_batch_if_the_check_of_the_file_has_missed_them()
    {
        using var importer = new Importer(new(fixture.Client, "default", isEventual: false, replaces: false, Token));
        importer.Add(2, new("a", "1", ExpiresAt: null));
        importer.Add(3, new("a", "2", ExpiresAt: null));

        var stop = await Assert.ThrowsAsync<KeyTakenException>(importer.CompleteAsync);

        Assert.Equal("Line 3: The key 'a' is also that of line 2.", stop.Message);
    }

    [Fact, OnlyInCi]
    public async Task Values_that_no_single_read_can_hold_are_compared_too()
    {
        var keys = Enumerable.Range(10, 70).Select(i => $"huge/{i}").ToList();
        await fixture.Client.CreateKeyspaceAsync("huge", cancellationToken: Token);
        foreach (var key in keys)
            await fixture.Client.Keyspace("huge").PutAsync(key, new string('x', 1_000_000), cancellationToken: Token);

        await _user
            .Piping($"key,value\n{string.Concat(keys.Select(key => $"{key},x\n"))}")
            .FailsAsync(1, "Line 2: The key 'huge/10' exists with another value.", "import", "-k", "huge");

        await fixture.Client.DeleteKeyspaceAsync("huge", Token);
    }
}
