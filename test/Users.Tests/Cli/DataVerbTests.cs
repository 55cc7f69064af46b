namespace GrainDb.Cli.Tests;

[Collection(nameof(CliCluster))]
public sealed class DataVerbTests(CliCluster fixture)
{
    private readonly User _user = fixture.User;

    [Fact]
    public async Task A_value_is_stored_read_and_deleted()
    {
        var version = await PutAsync("greeting", "grüß dich", "--ttl", "1d");

        Assert.Equal("grüß dich", (await _user.SucceedsAsync("get", "greeting")).Text);
        var json = await _user.SucceedsAsync("get", "greeting", "--json");
        Assert.Equal([version], json.Members("version"));
        Assert.InRange((DateTimeOffset.Parse(json.Members("expiresAt")[0]) - DateTimeOffset.UtcNow).TotalHours, 23, 25);
        await _user.SucceedsAsync("delete", "greeting");
        await _user.FailsAsync(1, "does not exist", "get", "greeting");
        Assert.Equal("grüß dich", (await _user.SucceedsAsync("get", "greeting", "--as-of", version)).Text);
    }

    [Theory]
    [InlineData("default")]
    [InlineData("carts")]
    public async Task A_put_keeps_the_expiry_and_a_delete_says_whether_it_deleted(string keyspace)
    {
        await PutAsync("-k", keyspace, "kept", "1", "--ttl", "1h");
        var expiry = (await _user.SucceedsAsync("get", "-k", keyspace, "kept", "--json")).Members("expiresAt")[0];

        await PutAsync("-k", keyspace, "kept", "2", "--ttl", "keep");

        var read = await _user.SucceedsAsync("get", "-k", keyspace, "kept", "--json");
        Assert.Equal(("2", expiry), (read.Members("value")[0], read.Members("expiresAt")[0]));
        foreach (var deleted in (string[])["true", "false"])
        {
            var run = await _user.SucceedsAsync("delete", "-k", keyspace, "kept", "--json");
            Assert.Contains($"\"deleted\":{deleted}", run.Text, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Pipes_carry_any_bytes()
    {
        byte[] bytes = [.. Enumerable.Range(0, 256).Select(i => (byte)i)];

        await (_user with { Input = bytes }).SucceedsAsync("put", "--key64", "/wA=");

        Assert.Equal(bytes, (await _user.SucceedsAsync("get", "--key64", "_wA")).Output);
        Assert.Empty((await (_user with { HasTerminal = true }).SucceedsAsync("get", "--key64", "_wA")).Output);
    }

    [Theory]
    [InlineData("@ada", "--json")]
    [InlineData("true", "--json")]
    [InlineData("-5", "--json")]
    [InlineData("get", "--json")]
    [InlineData("", "--json")]
    [InlineData("--help", "--")]
    public async Task A_value_that_looks_like_syntax_is_stored(string value, string before)
    {
        await PutAsync($"syntax/{value}", before, value);

        Assert.Equal(value, (await _user.SucceedsAsync("get", $"syntax/{value}")).Text);
    }

    [Fact]
    public async Task A_condition_that_does_not_hold_changes_nothing()
    {
        var first = await PutAsync("lock", "a", "--if-absent");
        var second = await PutAsync("lock", "b", "--if-version", first);

        await _user.FailsAsync(1, "exists already", "put", "lock", "c", "--if-absent");
        await _user.FailsAsync(1, "does not have the version", "put", "lock", "c", "--if-version", first);
        await _user.FailsAsync(1, "does not have the version", "delete", "lock", "--if-version", first);
        await _user.SucceedsAsync("delete", "lock", "--if-version", second);
        Assert.Equal(["", "b", "a"], (await _user.SucceedsAsync("history", "lock", "--json")).Members("value"));
        await _user.FailsAsync(1, "no stored version", "history", "never");
    }

    [Fact]
    public async Task A_scan_selects_and_orders_keys()
    {
        var first = await PutAsync("scan/a", "1");
        var second = await PutAsync("scan/bb", """{"n":2}""");
        await PutAsync("scan/c", "3");

        Assert.Equal(
            [
                $"KEY      {"VERSION".PadRight(first.Length)}  EXPIRES  VALUE",
                $"scan/a   {first}  -        1",
                $$"""scan/bb  {{second}}  -        {"n":2}""",
            ],
            (await _user.SucceedsAsync("scan", "scan/", "--as-of", second)).Lines
        );
        Assert.Equal(
            ["scan/c", "scan/bb"],
            (await _user.SucceedsAsync("scan", "scan/", "--reverse", "--limit", "2", "--keys-only")).Lines
        );
        Assert.Equal(
            ["""{"n":2}"""],
            (await _user.SucceedsAsync("scan", "--start", "scan/b", "--end", "scan/c", "--json")).Members("json")
        );
    }

    [Theory]
    [InlineData("get")]
    [InlineData("scan")]
    [InlineData("history")]
    public async Task Stored_text_cannot_steer_a_terminal(string verb)
    {
        await PutAsync("escape\e[2J", "\e]0;title\a\u009b");

        var run = await (_user with { HasTerminal = true }).SucceedsAsync(verb, "escape\e[2J");

        Assert.Contains(@"\u001b]0;title\u0007\u009b", run.Text, StringComparison.Ordinal);
        Assert.DoesNotContain('\e', run.Text);
    }

    [Fact]
    public async Task A_watch_continues_at_its_cursor()
    {
        var before = await PutAsync("watch/a", "0");
        var watch = _user.SucceedsAsync("watch", "watch/", "--from", before, "--limit", "1", "--json");
        await PutAsync("watch/a", "1");
        await _user.SucceedsAsync("delete", "watch/a");

        Assert.Equal(["1"], (await watch).Members("value"));
        var rest = await _user.SucceedsAsync(
            "watch",
            "watch/",
            "--from",
            (await watch).Members("cursor")[0],
            "--limit",
            "1"
        );
        Assert.EndsWith("watch/a  (deleted)", rest.Lines[1], StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_put_replaces_concurrent_values()
    {
        foreach (var value in new[] { "milk", "eggs" })
            await fixture
                .Client.EventualKeyspace("carts")
                .PutAsync("ada", value, context: null, cancellationToken: TestContext.Current.CancellationToken);
        var both = await _user.FailsAsync(1, "concurrent values", "get", "-k", "carts", "ada", "--json");
        Assert.Equal(["eggs", "milk"], both.Members("value").Distinct().Order());

        await PutAsync("-k", "carts", "ada", "both");

        Assert.Equal(
            ["both"],
            (await _user.RunAsync("get", "-k", "carts", "ada", "--json")).Members("value").Distinct()
        );
        await _user.SucceedsAsync("delete", "-k", "carts", "ada");
        await _user.FailsAsync(1, "does not exist", "get", "-k", "carts", "ada");
    }

    [Fact]
    public async Task A_transaction_counts_once_and_names_its_failed_check()
    {
        await PutAsync("stock", "5");
        var seller = _user.Piping(
            "\uFEFF"
                + """
                {"checks": [{"keyspace":"default","key":"stock","atLeast":3}],
                 "writes": [{"increment":{"keyspace":"default","key":"stock","by":-3}}]}
                """
        );

        var sale = await seller.SucceedsAsync("transact", "--idempotency-key", "sale-1");
        var again = await seller.SucceedsAsync("transact", "--idempotency-key", "sale-1");
        var another = await seller.FailsAsync(1, "", "transact");
        var read = await _user
            .Piping("""{"reads":[{"keyspace":"default","prefix":"stock"},{"keyspace":"default","key":"none"}]}""")
            .SucceedsAsync("transact");

        Assert.Equal("increment  default   stock  2", sale.Lines[2]);
        Assert.Equal(sale.Text, again.Text);
        Assert.Equal("failed checks[0]  default   stock", another.Lines[2]);
        Assert.Equal(["read  default   stock  2", "read  default   none   (does not exist)"], read.Lines[2..]);
    }

    [Fact]
    public async Task The_failed_check_of_a_repetition_holds_for_every_run_with_its_key()
    {
        var seller = _user.Piping(
            """
            {"checks": [{"keyspace":"default","key":"restocked","atLeast":3}],
             "writes": [{"increment":{"keyspace":"default","key":"restocked","by":-3}}]}
            """
        );

        await seller.FailsAsync(2, "needs --idempotency-key", "transact", "--repetition");
        await seller.FailsAsync(1, "", "transact", "--idempotency-key", "sale-2", "--repetition");
        await PutAsync("restocked", "5");

        await seller.FailsAsync(1, "", "transact", "--idempotency-key", "sale-2");
        await seller.SucceedsAsync("transact", "--idempotency-key", "sale-3");
    }

    [Theory]
    [InlineData(2, "Unknown option '--if-absnet'", "put typo --if-absnet")]
    [InlineData(2, "Required argument 'KEY' missing", "get")]
    [InlineData(2, "standard input is empty", "put typo")]
    [InlineData(2, "--ttl is '5'", "put typo a --ttl 5")]
    [InlineData(2, "Required argument missing", "put typo a --ttl")]
    [InlineData(2, "no-such-file", "put typo --file no-such-file")]
    [InlineData(2, "--if-version is empty", "put typo a --if-version ")]
    [InlineData(2, "--limit is '0'", "scan --limit 0")]
    [InlineData(2, "is not base64", "get --key64 ?")]
    [InlineData(2, "'nowhere' is no endpoint", "get a --endpoint nowhere")]
    [InlineData(2, "at most 60s", "get a --timeout 2m")]
    [InlineData(2, "not valid JSON", "transact")]
    [InlineData(3, "(keyspace_not_found)", "get a -k nowhere")]
    public async Task A_mistake_is_one_line_with_its_cause(int exitCode, string message, string line)
    {
        var run = await _user.FailsAsync(exitCode, message, line.Split(' '));

        Assert.Empty(run.Output);
        Assert.Single(run.Errors.TrimEnd().Split('\n'));
    }

    private async Task<string> PutAsync(params string[] args) => (await _user.SucceedsAsync(["put", .. args])).Lines[0];
}
