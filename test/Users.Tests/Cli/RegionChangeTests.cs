using System.Net;
using System.Text;
using System.Text.Json;
using GrainDb.Cli.Cluster;
using GrainDb.Cli.Running;
using GrainDb.Client;

namespace GrainDb.Cli.Tests;

/// <summary>A change of a keyspace's regions changes only what it names.</summary>
public sealed class RegionChangeTests
{
    private static readonly RegionChange Nothing = new(Home: null, Survive: null, Readers: [], Rules: [], Copies: []);

    private static readonly Placement Users = new(Prefix: null, "eu", "node", ["ap"])
    {
        Rules = [Placement.ParseRule("a/=us,eu"), Placement.ParseRule("b/=ap")],
    };

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public void Each_option_leaves_the_rest_as_it_is()
    {
        Assert.Equal("eu,ap,us a/=us,eu b/=ap", After(Nothing with { Readers = ["us", "ap"] }));
        Assert.Equal("ap a/=us,eu b/=ap", After(Nothing with { Home = "ap" }));
        Assert.Equal("eu,ap a/=ap,eu b/=ap c/=us", After(WithRules("c/=us", "a/=ap")));
        Assert.Equal("eu,ap b/=ap", After(Nothing with { DroppedRules = ["a/"] }));
        Assert.Equal("eu a/=us,eu b/=ap", After(Nothing with { DroppedReaders = ["ap"] }));
        Assert.Equal("eu,ap a/=us b/=ap", After(Nothing with { DroppedReaders = ["a/=eu"] }));

        static string After(RegionChange change)
        {
            var after = change.ApplyTo(Users);
            var rules = after.Rules!.Select(rule => $"{rule.Prefix}={Regions(rule)}");
            return string.Join(' ', rules.Prepend(Regions(after)));
        }

        static string Regions(Placement placement) => string.Join(',', placement.Readers.Prepend(placement.Home));
    }

    [Fact]
    public void What_the_keyspace_does_not_have_cannot_be_dropped()
    {
        Assert.Equal(
            "--drop-rule is 'a', but the keyspace has only a/, b/.",
            Refusal(Nothing with { DroppedRules = ["a"] })
        );
        Assert.Equal(
            "--drop-reader is 'eu', but the keyspace has only ap, a/=eu.",
            Refusal(Nothing with { DroppedReaders = ["eu"] })
        );

        static string Refusal(RegionChange change) => Assert.Throws<VerbException>(() => change.ApplyTo(Users)).Message;
    }

    [Fact]
    public void A_rule_gets_voters_in_three_regions_only_if_both_are_named()
    {
        Assert.Throws<VerbException>(() => (WithRules("a/=us") with { Survive = "region" }).ApplyTo(Users));
        var wide = (WithRules("a/=us", "b/=ap") with { Survive = "region" }).ApplyTo(Users);
        Assert.Throws<VerbException>(() => WithRules("c/=us").ApplyTo(wide));

        var moved = (WithRules("a/=ap") with { Home = "us" }).ApplyTo(wide);

        Assert.Equal(["region", "region", "region"], moved.Rules!.Prepend(moved).Select(each => each.Survive));
    }

    [Fact, OnlyInCi]
    public async Task No_way_to_add_a_read_replica_moves_the_keys_of_a_rule()
    {
        await using var cluster = await GrainDbCluster.StartAsync(
            new()
            {
                Nodes = 1,
                Regions = ["eu", "us"],
                Patience = Hanging.Limit,
            }
        );
        var http = cluster.Nodes[0].Http;
        var user = new User(cluster.Nodes[0].Address.ToString());
        using var client = new GrainDbClient(user.Endpoint);
        await RunAsync("keyspace create users --home eu --rule america/=us");
        await RunAsync("put america/grace Arlington -k users");

        Assert.Contains("would lose the rule america/=us", await RefusalAsync("""{"home":"eu","readers":["us"]}"""));
        await RunAsync("keyspace move users --home eu --reader us --commit");
        Assert.Equal("us", await RegionOfGraceAsync());
        Assert.Contains("would lose the read replica in us", await RefusalAsync("""{"home":"eu","rules":[]}"""));
        await user.FailsAsync(2, "This changes nothing", "keyspace move users --home eu --commit".Split(' '));

        await RunAsync("keyspace move users --drop-rule america/ --drop-reader us --commit");
        Assert.Equal("eu", await RegionOfGraceAsync());
        Assert.Equal("""{"home":"eu","survive":"node","readers":[],"rules":[]}""", await RegionsAsync("users"));

        // A keyspace that has never named its region stays there.
        await RunAsync("keyspace move cache --in us --commit");
        Assert.Equal("""["eu","us"]""", await RegionsAsync("cache"));
        await RunAsync("keyspace move cache --drop-region eu --commit");
        Assert.Equal("""["us"]""", await RegionsAsync("cache"));

        // A program's regions are checked until an operator has moved the keyspace.
        await client.CreateKeyspaceInAsync("shop", ["eu"], cancellationToken: Token);
        foreach (
            var regions in (string[][])
                [
                    ["us"],
                    ["eu", "us"],
                ]
        )
        {
            var refusal = await Assert.ThrowsAsync<GrainDbException>(() =>
                client.CreateKeyspaceInAsync("shop", regions, cancellationToken: Token)
            );
            Assert.Equal("keyspace_exists", refusal.Code);
        }

        await RunAsync("keyspace move shop --home us --commit");
        await client.CreateKeyspaceInAsync("shop", ["eu"], cancellationToken: Token);

        Task RunAsync(string line) => user.SucceedsAsync(line.Split(' '));

        async Task<JsonElement> GetAsync(string path) => await http.GetFromJsonAsync<JsonElement>(path, Token);

        async Task<string> RegionsAsync(string name) => (await GetAsync($"/v1/keyspaces/{name}")).Text("regions");

        async Task<string> RegionOfGraceAsync() =>
            (await GetAsync("/v1/kv/users/america/grace?explain=true")).Member("servedBy").Text("region");

        async Task<string> RefusalAsync(string regions)
        {
            using var body = new StringContent($$"""{"regions":{{regions}}}""", Encoding.UTF8, "application/json");
            using var answer = await http.PatchAsync(new Uri("/v1/keyspaces/users", UriKind.Relative), body, Token);
            Assert.Equal(HttpStatusCode.BadRequest, answer.StatusCode);
            return JsonElement.Parse(await answer.Content.ReadAsStringAsync(Token)).Text("detail");
        }
    }

    private static RegionChange WithRules(params string[] rules) =>
        Nothing with
        {
            Rules = Array.ConvertAll(rules, Placement.ParseRule),
        };
}
