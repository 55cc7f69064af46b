using System.Text.RegularExpressions;
using GrainDb.Engine.Time;

namespace GrainDb.Cli.Tests;

/// <summary>
/// What changes no node, on a real cluster. <see cref="ScriptedServerTests"/> has failures and waiting.
/// </summary>
[Collection(nameof(CliCluster))]
public sealed class ClusterVerbTests(CliCluster fixture)
{
    private readonly User _user = fixture.User;
    private readonly string _node = fixture.Cluster.Nodes[0].Name;

    [Fact]
    public async Task Status_lists_the_nodes()
    {
        // On a busy machine a node can answer too late, so any verdict can be right.
        var run = await _user.RunAsync("status");

        Assert.Matches(@"^\w+: \d of 3 nodes up; \d+ ranges? healthy", run.Text + run.Errors);
        Assert.Matches($@"\n{_node} +yes +active +\w+ +1 +[1-9]", run.Text);
        Assert.Matches(@"ADDRESS +VERSION\n", run.Text);
    }

    [Fact, OnlyInCi]
    public async Task Status_shows_the_load_of_each_node()
    {
        await _user.SucceedsAsync("keyspace", "create", "loaded");
        await _user.SucceedsAsync("index", "create", "by-n", "-k", "loaded", "--field", "$.n");

        // On a busy machine a node can answer too late, and then has no row.
        var (budget, text) = (new TimeBudget(TimeProvider.System, Hanging.Limit), "");
        while (Regex.Count(text, @"\n\w+ +\d+ +\d+ +(-|\S+ of .*)") < 3 && !budget.IsOver)
            text = (await _user.RunAsync("status")).Text;

        Assert.Matches($@"LONG WORK WAITING +REFUSED FOR OVERLOAD +SLOWEST INDEX(?s:.*)\n{_node} +\d+ +\d+ ", text);
        Assert.Matches(@"\S+ of \S+: \d+ ms behind", text);
        await _user.SucceedsAsync("index", "delete", "by-n", "-k", "loaded");
    }

    [Fact]
    public async Task Ring_shows_shares_and_the_place_of_a_key()
    {
        Assert.Matches($@"\n{_node} +\w+ +active +1 +3\d\.\d%", (await _user.SucceedsAsync("ring")).Text);
        Assert.Matches(@"\ndefault +\d+ +\S+ +\S+, \S+, \S+\n", (await _user.SucceedsAsync("ring", "a/b")).Text);
    }

    [Fact]
    public async Task A_keyspace_is_created_with_the_regions_of_the_options()
    {
        var region = fixture.Cluster.Nodes[0].Region;

        var created = await _user.SucceedsAsync(
            "keyspace",
            "create",
            "homed",
            "--home",
            region,
            "--rule",
            $"a=/={region}",
            "--json"
        );

        Assert.Contains(
            $$""" "rules":[{"prefix":"a=/","home":"{{region}}","survive":"node","readers":[]}] """.Trim(),
            created.Text,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "0 splits and change 0 ranges",
            (await _user.SucceedsAsync("keyspace", "move", "homed", "--home", region)).Text,
            StringComparison.Ordinal
        );
        await _user.FailsAsync(3, "no region 'moon'", "keyspace", "create", "far", "--eventual", "lww", "--in", "moon");
    }

    [Fact]
    public async Task A_keyspace_gets_split_keys_in_any_order_and_can_still_be_created_as_before()
    {
        await _user.SucceedsAsync("keyspace", "create", "months");

        var split = await _user.SucceedsAsync("keyspace", "split", "months", "--at", "m", "--at", "c");

        Assert.Equal("Keyspace months has 2 split keys now, in place of all earlier ones.\n", split.Text);
        Assert.Contains("""["c","m"]""", await CreateAgainAsync(), StringComparison.Ordinal);
        await _user.FailsAsync(2, "--none", "keyspace", "split", "months");
        await _user.SucceedsAsync("keyspace", "split", "months", "--none");
        Assert.Contains("\"splitKeys\":[]", await CreateAgainAsync(), StringComparison.Ordinal);
        await _user.SucceedsAsync("keyspace", "delete", "months", "--confirm", "months");

        async Task<string> CreateAgainAsync() =>
            (await _user.SucceedsAsync("keyspace", "create", "months", "--json")).Text;
    }

    [Fact]
    public async Task A_plan_shows_what_a_new_node_would_get() =>
        Assert.Matches(
            @"\nextra +- +[45]\d\.\d% +\d+ replicas, .* nothing\n",
            (await _user.SucceedsAsync("plan", "--add", "extra=3")).Text
        );

    [Fact]
    public async Task A_plan_that_would_lose_replicas_says_so() =>
        Assert.Matches(
            $@"^This plan cannot be carried out: \d+ ranges need a replica on {_node}",
            (await _user.SucceedsAsync("plan", "--remove", _node)).Lines[^1]
        );

    [Fact]
    public Task A_drain_that_would_lose_replicas_is_refused() =>
        _user.FailsAsync(3, "would_lose_replicas", "drain", _node);

    [Theory]
    [InlineData(2, "--to", "failover eu")]
    [InlineData(2, "needs --force", "failover eu --to us --accept-loss-after 0000000003e80001")]
    [InlineData(3, "region_not_found", "failover eu --to us")]
    [InlineData(3, "region_not_found", "failover eu --to us --force")]
    public Task A_failover_without_its_regions_is_refused(int exitCode, string message, string line) =>
        _user.FailsAsync(exitCode, message, line.Split(' '));

    [Theory]
    [InlineData("plan", "Give changes")]
    [InlineData("plan --remove a --commit 1", "--commit alone")]
    [InlineData("plan --weight a=1,5", "like node1=1.5")]
    [InlineData("plan --weight a=1 --weight a=2", "twice")]
    public Task A_wrong_plan_is_not_sent(string line, string message) => _user.FailsAsync(2, message, line.Split(' '));
}
