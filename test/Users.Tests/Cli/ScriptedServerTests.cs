using System.Collections.Concurrent;
using GrainDb.Cli.Files;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Cli.Tests;

/// <summary>
/// Answers that a real cluster gives only at certain moments, from a web server that follows a script.
/// </summary>
public sealed class ScriptedServerTests : IAsyncLifetime
{
    private const string NotEventual = """{"code":"unsupported_for_family","outcome":"notApplied"}""";
    private const string OneRow =
        """ "readTimestamp":"1","items":[{"key":"a","value":"1","version":"1","contentType":"text/plain"}] """;

    private readonly ConcurrentDictionary<string, Queue<string>> _answers = new();
    private readonly ConcurrentQueue<string> _authorizations = new();
    private WebApplication _server = null!;
    private Action<string>? _onRequest;

    private User User => new(_server.Urls.Single());

    public async ValueTask InitializeAsync()
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        _server = builder.Build();
        _server.Run(context =>
        {
            _authorizations.Enqueue(context.Request.Headers.Authorization.ToString());
            _onRequest?.Invoke(context.Request.Path.Value!);
            var answer =
                _answers.TryGetValue(context.Request.Path.Value!, out var queue) && queue.TryDequeue(out var next)
                    ? next
                    : """{"code":"refused","outcome":"notApplied"}""";
            if (answer.Contains("outcome", StringComparison.Ordinal))
                (context.Response.StatusCode, context.Response.ContentType) = (400, "application/problem+json");
            return context.Response.WriteAsync(answer, context.RequestAborted);
        });
        await _server.StartAsync(TestContext.Current.CancellationToken);
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Theory]
    [InlineData("ring")]
    [InlineData("watch")]
    [InlineData("history", "a")]
    public async Task Requests_carry_the_API_key_to_the_endpoint_of_the_option(params string[] args)
    {
        await (new User("unused") { Key = "secret\n" }).FailsAsync(
            3,
            "refused",
            [.. args, "--endpoint", User.Endpoint]
        );

        Assert.Equal(["Bearer secret"], _authorizations.Distinct());
    }

    [Fact]
    public async Task A_new_join_token_is_all_that_goes_to_standard_output()
    {
        const string Token =
            """ "id":"5d41c07be293","name":"rack2","createdAt":"2030-01-01T00:00:"""
            + """00Z","expiresAt":"2030-01-02T00:00:00Z" """;
        Answer("/v1/admin/tokens", $$"""{{{Token}},"token":"gdbjoin_secret"}""", $$"""{"tokens":[{{{Token}}}]}""");
        Answer("/v1/admin/tokens/5d41c07be293", "");

        var created = await User.SucceedsAsync("tokens", "create", "rack2");

        Assert.Equal("gdbjoin_secret\n", created.Text);
        Assert.Contains("5d41c07be293, valid until 2030-01-02T00:00:00Z", created.Errors, StringComparison.Ordinal);
        Assert.Matches(
            @"5d41c07be293 +rack2 +2030-01-01\S+ +2030-01-02",
            (await User.SucceedsAsync("tokens", "list")).Text
        );
        Assert.Equal(
            ["Revoked token 5d41c07be293."],
            (await User.SucceedsAsync("tokens", "revoke", "5d41c07be293")).Lines
        );
    }

    [Fact]
    public async Task A_write_that_may_have_happened_has_its_own_exit_code()
    {
        Answer("/v1/kv/default/a", """{"code":"outcome_unknown","outcome":"unknown"}""");

        await User.FailsAsync(4, "may have taken effect", "put", "a", "1", "--if-absent");
    }

    [Theory]
    [InlineData("drain n", "/v1/nodes/n/drain", "done", 0)]
    [InlineData("drain n --undo", "/v1/nodes/n/activate", "cancelled", 1)]
    [InlineData("drain n --no-wait", "/v1/nodes/n/drain", "running", 0)]
    [InlineData("plan --commit p", "/v1/ring/plan/p/commit", "done", 0)]
    public async Task An_operation_is_followed_to_its_end(string line, string path, string state, int exitCode)
    {
        Answer(path, """{"id":"7","state":"running"}""");
        Answer("/v1/operations/7", $$"""{"id":"7","state":"{{state}}"}""");

        var run = await User.RunAsync([.. line.Split(' '), "--json"]);

        Assert.Equal((exitCode, state, ""), (run.ExitCode, run.Members("state").Single(), run.Errors));
    }

    [Fact]
    public async Task A_keyspace_moves_only_with_commit_and_its_operation_is_followed()
    {
        Answer(
            "/v1/keyspaces/k/plan",
            """{"splits":2,"moves":[{}],"writesAfter":[{"prefix":"us/","roundTrips":{"eu":1,"us":0}}]}"""
        );
        const string present = """
            {"regions":{"home":"ap","survive":"region","readers":["eu","us"],"rules":[
                {"prefix":"us/","home":"us","survive":"node","readers":["eu","ap"]},
                {"prefix":"ap/","home":"ap","survive":"node","readers":[]}]}}
            """;
        Answer("/v1/keyspaces/k", present, present, """{"operation":"7"}""");
        Answer("/v1/operations/7", """{"id":"7","state":"running"}""", """{"id":"7","state":"done"}""");
        string[] line = ["keyspace", "move", "k", "--home", "eu", "--rule", "us/=us,eu"];

        Assert.Matches(
            @"(?s)after +us/\* +eu 1, us 0.*2 splits and change 1 range.*keys that begin with ap/ at home in ap",
            (await User.SucceedsAsync(line)).Text
        );
        var moved = await User.SucceedsAsync([.. line, "--commit", "--json"]);
        Assert.Equal("done", moved.Members("state").Single());
        Assert.Matches("Afterwards: home in eu, read replicas in us, voters in three regions;", moved.Errors);
        await User.FailsAsync(2, "need --home", "keyspace", "create", "k", "--reader", "us");
    }

    [Theory]
    [InlineData("idle member member", "true", "null", "healthy")]
    [InlineData("idle member member", "false", "null", "degraded")]
    [InlineData("member member unreachable", "true", "null", "degraded")]
    [InlineData("member broken readOnly", "true", "null", "unavailable")]
    [InlineData("member recovering recovering", "true", """{"voters":[{"node":"0"}]}""", "degraded")]
    [InlineData(
        "member unreachable",
        "true",
        """{"joint":true,"voters":[{"node":"0"}],"outgoing":[{"node":"1"}]}""",
        "unavailable"
    )]
    public async Task The_verdict_follows_nodes_and_majorities(
        string states,
        string live,
        string configuration,
        string health
    )
    {
        var replicas = states.Split(' ').Select((state, node) => $$"""{"node":"{{node}}","state":"{{state}}"}""");
        Answer("/v1/nodes", $$"""{"nodes":[{"live":{{live}}}]}""");
        Answer(
            "/v1/ranges",
            $$"""{"ranges":[{"configuration":{{configuration}},"replicas":[{{string.Join(',', replicas)}}]}]}"""
        );
        Answer("/v1/operations", """{"operations":[]}""");

        var run = await User.RunAsync("status");

        Assert.Equal((health == "healthy" ? 0 : 1, health), (run.ExitCode, run.Text.Split(':')[0]));
    }

    [Fact]
    public async Task Status_names_the_region_that_lacks_a_reader()
    {
        Answer("/v1/nodes", """{"nodes":[{"live":true}]}""");
        Answer("/v1/ranges", """{"ranges":[{"replicas":[{"node":"0","state":"member"}],"lacksReadersIn":["us"]}]}""");
        Answer("/v1/operations", """{"operations":[]}""");

        var run = await User.RunAsync("status");

        Assert.Equal(1, run.ExitCode);
        Assert.Matches("degraded +no complete reader in us", run.Text);
    }

    [Theory]
    [InlineData("eu us ap", "member", "healthy")]
    [InlineData("eu us ap", "unreachable", "degraded")]
    [InlineData("eu eu eu", "member", "degraded")]
    public async Task A_reader_is_no_voter_and_only_the_home_could_hold_more_voters(
        string regions,
        string reader,
        string health
    )
    {
        var nodes = regions
            .Split(' ')
            .Select((region, node) => $$"""{"name":"{{node}}","region":"{{region}}","state":"active","live":true}""");
        Answer("/v1/nodes", $$"""{"nodes":[{{string.Join(',', nodes)}}]}""");
        Answer(
            "/v1/ranges",
            """{"ranges":[{"replicas":[{"node":"0","state":"member"},"""
                + $$"""{"node":"1","role":"reader","state":"{{reader}}"}]}]}"""
        );
        Answer("/v1/operations", """{"operations":[]}""");

        Assert.Equal(health, (await User.RunAsync("status")).Text.Split(':')[0]);
    }

    [Fact]
    public async Task Status_shows_versions_and_warnings_which_leave_the_verdict_alone()
    {
        Answer("/v1/nodes", """{"nodes":[{"live":true,"version":"0.1.0+5468e57a"}],"warnings":["Auth differs"]}""");
        Answer("/v1/ranges", """{"ranges":[]}""");
        Answer("/v1/operations", """{"operations":[]}""");

        var run = await User.SucceedsAsync("status");

        Assert.Contains("\nWarning: Auth differs\n", run.Text, StringComparison.Ordinal);
        Assert.Contains(" 0.1.0+5468e57a\n", run.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_export_that_fails_halfway_leaves_an_empty_file_empty()
    {
        using var directory = new TemporaryDirectory();
        var path = Path.Combine(directory.Path, "made-by-mktemp");
        await File.WriteAllTextAsync(path, "", TestContext.Current.CancellationToken);
        Answer("/v1/list/default", NotEventual, NotEventual);
        Answer("/v1/kv/default", $$"""{{{OneRow}},"cursor":"more"}""");

        await User.FailsAsync(3, "refused", "export", path);
        Assert.Empty(_answers["/v1/kv/default"]); // so it has failed after its first page
        Assert.Equal(0, new FileInfo(path).Length);

        Answer("/v1/kv/default", $"{{{OneRow}}}");
        await User.SucceedsAsync("export", path);
        Assert.Single(File.ReadLines(path));
    }

    [Fact]
    public async Task Standard_output_by_its_name_gets_only_the_rows()
    {
        Answer("/v1/list/default", NotEventual);
        Answer("/v1/kv/default", $"{{{OneRow}}}");

        Assert.Equal(["a"], (await User.SucceedsAsync("export", "/dev/stdout")).Members("key"));
    }

    [Fact]
    public Task An_export_does_not_pretend_to_be_compressed() =>
        User.FailsAsync(2, "does not compress", "export", "all.csv.gz");

    [Theory]
    [InlineData(Importer.MaxBatchRows + 1)]
    [InlineData(Importer.MaxBatchRows * 3)]
    public async Task An_import_stores_nothing_more_once_its_file_has_changed(int rows)
    {
        using var directory = new TemporaryDirectory();
        var path = Path.Combine(directory.Path, "rows.csv");
        await File.WriteAllLinesAsync(
            path,
            Enumerable.Range(0, rows).Select(i => $"{i},{i}").Prepend("key,value"),
            TestContext.Current.CancellationToken
        );
        Answer("/v1/keyspaces/default", """{"family":"strong"}""");
        Answer("/v1/transact", """{"committed":true,"commitTimestamp":"1","results":[]}""");
        _onRequest = route =>
        {
            if (route == "/v1/transact")
                File.WriteAllText(path, "");
        };

        var run = await User.FailsAsync(2, "The file changed", "import", path);

        Assert.Contains($"with {Importer.MaxBatchRows} rows stored", run.Errors, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("ranges", 0)]
    [InlineData("empty", 1)]
    public async Task A_recovery_goes_on_with_further_plans_unless_a_range_would_begin_empty(string list, int code)
    {
        Answer(
            "/v1/admin/recover",
            """{"id":"first","state":"done"}""",
            $$"""{"plan":"0123456789abcdef","{{list}}":[{"range":7}]}""",
            """{"id":"second","state":"done"}"""
        );
        string[] args = ["recover", "--lost", "b", "--confirm", "000007d0a1b2c3d4"];

        var run = await (code == 0 ? User.SucceedsAsync(args) : User.FailsAsync(code, "would begin empty", args));

        Assert.Equal(code == 0, run.Text.Contains("Operation second", StringComparison.Ordinal));
    }

    private void Answer(string path, params string[] answers) => _answers[path] = new(answers);
}
