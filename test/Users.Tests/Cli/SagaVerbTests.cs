using System.Text;

namespace GrainDb.Cli.Tests;

/// <summary>The inventory cannot read the input of <c>broken</c>, so a saga is stuck there.</summary>
[Collection(nameof(CliCluster))]
public sealed class SagaVerbTests(CliCluster fixture)
{
    private const string Ship = """
        {"steps":[{"name":"ship","service":"shipping","action":"create","compensation":"cancel",
                   "input":{"order":"$.id","lines":"$.input.parcels[0]"}}]}
        """;

    private const string Broken = """
        {"steps":[{"name":"broken","service":"inventory","action":"reserve","compensation":"release","waitFor":"go",
                   "input":{"lines":"$.signals.go"}}]}
        """;

    private readonly User _user = fixture.User;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_saga_is_defined_started_and_awaited_and_its_end_is_the_exit_code()
    {
        using var folder = new TemporaryDirectory();
        await File.WriteAllTextAsync(folder["ship.json"], Ship, Encoding.Unicode, Token);
        await File.WriteAllTextAsync(folder["input.json"], Parcel(2), Encoding.UTF8, Token);

        var defined = await _user.SucceedsAsync("saga", "define", "ship", "1", folder["ship.json"], "--json");
        var small = await _user.SucceedsAsync("saga", "start", "ship", "--id", "small", folder["input.json"], "--wait");
        var none = await _user.Piping(Parcel(0)).RunAsync("saga", "start", "ship", "--id", "none", "--wait", "--json");

        Assert.Equal(["ship"], defined.Members("name"));
        Assert.Equal(["Saga small is completed."], small.Lines);
        Assert.Equal((1, "compensated"), (none.ExitCode, Assert.Single(none.Members("status"))));
        Assert.Equal(Parcel(0), Assert.Single(none.Members("input")));
        Assert.Matches(
            """^ship +shipping +completed +0 +\{"order":"small".*"pieces":2\}$""",
            (await _user.SucceedsAsync("saga", "show", "small")).Lines[^1]
        );
        Assert.Single(
            (await _user.SucceedsAsync("saga", "list", "--definition", "ship", "--limit", "1", "--json")).Lines
        );
        await _user.Piping(Parcel(3)).FailsAsync(3, "idempotency_mismatch", "saga", "start", "ship", "--id", "small");
    }

    [Theory]
    [InlineData("--since", "2020-01-31", "2999-01-31T08:00:00+02:00")]
    [InlineData("--definition-version", "1", "2")]
    [InlineData("--prefix", "filtered", "iltered")]
    public async Task A_list_has_only_the_sagas_that_fit(string option, string fitting, string other)
    {
        var id = $"filtered{option}";
        await GetStuckAsync(id, "by card");

        Assert.Single((await _user.SucceedsAsync("saga", "list", "--definition", id, option, fitting, "--json")).Lines);
        Assert.Empty((await _user.SucceedsAsync("saga", "list", "--definition", id, option, other, "--json")).Lines);
    }

    [Fact]
    public async Task A_stuck_saga_is_listed_retried_and_skipped()
    {
        await GetStuckAsync("skipped", "by card");

        var listed = await _user.SucceedsAsync("saga", "list", "--status", "stuck", "--definition", "skipped");
        await _user.SucceedsAsync("saga", "retry", "skipped", "broken", "--reason", "once more");
        await _user.SucceedsAsync(
            "saga",
            "skip",
            "skipped",
            "broken",
            "--reason",
            "by hand",
            "--output",
            """{"n":1.50}"""
        );
        var ended = await fixture.Client.Sagas.WaitAsync("skipped", Token);

        Assert.Matches("^skipped +skipped +1 +stuckForward +broken ", listed.Lines[1]);
        Assert.Equal("""{"lines":"by card"}""", ended.Steps[0].Input?.GetRawText());
        Assert.Equal("""{"n":1.50}""", ended.Steps[0].Output?.GetRawText());
        var history = await _user.SucceedsAsync("saga", "show", "skipped", "--history");
        Assert.Matches("operator +broken +retry by unnamed +once more", history.Text);
        var rows = await _user.SucceedsAsync("saga", "show", "skipped", "--history", "--json");
        Assert.Contains("\"sendsOutputs\":true", rows.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_cancelled_saga_ends_when_its_step_is_marked_as_undone()
    {
        await GetStuckAsync("marked", "7");

        await _user.SucceedsAsync("saga", "cancel", "marked", "--reason", "too late");
        await _user.SucceedsAsync("saga", "mark-undone", "marked", "broken", "--reason", "nothing was taken");

        var ended = await fixture.Client.Sagas.WaitAsync("marked", Token);
        Assert.Equal(("compensated", "turned back by unnamed: too late"), (ended.Status, ended.Reason));
        Assert.Equal("""{"lines":7}""", ended.Steps[0].Input?.GetRawText());
    }

    [Fact]
    public async Task A_saga_is_started_on_an_earlier_version_and_moved_to_the_later()
    {
        var misspelled = Ship.Replace("parcels", "parcel", StringComparison.Ordinal);
        await _user.Piping(misspelled).SucceedsAsync("saga", "define", "moved", "1", "-");
        await _user.Piping(Ship).SucceedsAsync("saga", "define", "moved", "2", "-");

        var started = await _user
            .Piping(Parcel(1))
            .SucceedsAsync("saga", "start", "moved", "--id", "moved", "--definition-version", "1");
        await _user.SucceedsAsync("saga", "move", "moved", "2", "--reason", "misspelled");

        Assert.Contains("'$.input.parcel[0]' finds nothing", started.Lines[0], StringComparison.Ordinal);
        Assert.True((await fixture.Client.Sagas.WaitAsync("moved", Token)).IsCompleted);
        Assert.Contains((await _user.SucceedsAsync("saga", "show", "moved", "--history")).Lines, line =>
            line.Contains("to version 2 by unnamed", StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task A_signal_without_effect_gets_a_warning()
    {
        var definition = Broken.Replace("$.signals.go", "$.signals.read.only[0]", StringComparison.Ordinal);
        await _user.Piping(definition).SucceedsAsync("saga", "define", "warned", "1", "-");
        await _user.SucceedsAsync("saga", "start", "warned", "--id", "warned");
        await _user.SucceedsAsync("saga", "pause", "warned", "--reason", "it must not end");

        Assert.Empty(await SignalAsync("go", """{"ok":true}"""));
        Assert.Empty(await SignalAsync("go", """{ "ok": true }"""));
        Assert.Empty(await SignalAsync("read.only", "1"));
        Assert.Contains("was ignored", await SignalAsync("go", """{"ok":false}"""), StringComparison.Ordinal);
        Assert.Contains("no step of warned", await SignalAsync("og", "1"), StringComparison.Ordinal);

        await _user.SucceedsAsync("saga", "close", "warned", "--reason", "enough");
        var late = await fixture.Client.Sagas.SignalAsync("warned", "go", Token);
        Assert.Contains("was ignored", late.Warning, StringComparison.Ordinal);

        async Task<string> SignalAsync(string name, string value) =>
            (await _user.SucceedsAsync("saga", "signal", "warned", name, value)).Errors;
    }

    [Fact]
    public async Task A_saga_is_paused_resumed_and_closed()
    {
        await StartAsync("closed");

        Assert.Equal(
            ["Saga closed is waiting (paused): paused by unnamed: audit"],
            (await _user.SucceedsAsync("saga", "pause", "closed", "--reason", "audit")).Lines
        );
        Assert.Equal(["False"], (await _user.SucceedsAsync("saga", "resume", "closed", "--json")).Members("paused"));
        await _user.SucceedsAsync("saga", "close", "closed", "--reason", "not wanted");

        Assert.Equal(
            ["closedManually"],
            (await _user.SucceedsAsync("saga", "show", "closed", "--json")).Members("status")
        );
        Assert.Equal(
            ["", "pause", "resume", "close"],
            (await _user.SucceedsAsync("saga", "show", "closed", "--history", "--json")).Members("action")
        );
    }

    [Theory]
    [InlineData(1, "There is no saga 'absent'", "", "show", "absent")]
    [InlineData(3, "saga_not_found", "", "cancel", "absent")]
    [InlineData(3, "no URL path can contain", "", "show", ".")]
    [InlineData(3, "'stucked' is not a status", "", "list", "--status", "stucked")]
    [InlineData(2, "--since is 'today'", "", "list", "--since", "today")]
    [InlineData(2, "--id", "", "start", "ship")]
    [InlineData(2, "Standard input is not valid JSON in line 2", "{\n,", "start", "ship", "--id", "wrong")]
    [InlineData(2, "Standard input is not valid JSON", "1,\"version\":2", "start", "ship", "--id", "wrong")]
    [InlineData(2, "Standard input is not valid JSON", "", "define", "wrong", "1", "-")]
    [InlineData(2, "The version is '0'", "{}", "define", "wrong", "0", "-")]
    [InlineData(3, "there are 0 steps", "{}", "define", "wrong", "1", "-")]
    [InlineData(2, "The value is not valid JSON", "", "signal", "absent", "go", "{by:ada}")]
    [InlineData(2, "--reason", "", "skip", "absent", "step")]
    [InlineData(2, "--reason is empty", "", "close", "absent", "--reason", " ")]
    public Task What_is_wrong_is_named(int exitCode, string message, string input, params string[] args) =>
        _user.Piping(input).FailsAsync(exitCode, message, ["saga", .. args]);

    private static string Parcel(int apples) => $$"""{"parcels":[[{"sku":"apple","quantity":{{apples}}}]]}""";

    private async Task StartAsync(string id)
    {
        await _user.Piping(Broken).SucceedsAsync("saga", "define", id, "1", "-");
        await _user.SucceedsAsync("saga", "start", id, "--id", id);
    }

    private async Task GetStuckAsync(string id, string signal)
    {
        await StartAsync(id);
        await _user.SucceedsAsync("saga", "signal", id, "go", signal);
        using var limit = new CancellationTokenSource(Hanging.Limit);
        using var polls = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        while ((await fixture.Client.Sagas.GetAsync(id, Token)).Status != "stuckForward")
            await polls.WaitForNextTickAsync(limit.Token);
    }
}
