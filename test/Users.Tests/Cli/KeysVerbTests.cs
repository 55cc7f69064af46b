namespace GrainDb.Cli.Tests;

[Collection(nameof(CliCluster))]
public sealed class KeysVerbTests(CliCluster fixture)
{
    [Fact]
    public async Task A_key_is_created_at_one_node_and_listed_and_revoked_at_another()
    {
        var created = await fixture.User.SucceedsAsync(
            "keys",
            "create",
            "shop",
            "--role",
            "writer",
            "--scope",
            "default:shop:1/",
            "--scope",
            "cache",
            "--expires",
            "90d",
            "--rate",
            "50"
        );
        var secret = Assert.Single(created.Lines);
        var id = secret.Split('_')[1];
        var other = new User(fixture.Cluster.Nodes[1].Address.ToString());

        Assert.Matches(
            $@"{id} +shop +writer +\S+Z +50 +default:shop:1/ cache\n",
            (await other.SucceedsAsync("keys", "list")).Text
        );
        await other.SucceedsAsync("keys", "revoke", secret);
        Assert.DoesNotContain(id, (await fixture.User.SucceedsAsync("keys", "list", "--json")).Members("id"));
        await other.FailsAsync(3, "api_key_not_found", "keys", "revoke", id);
        await other.FailsAsync(2, "16 hex digits", "keys", "revoke", "shop");
    }

    [Fact]
    public async Task A_cluster_that_requires_no_keys_has_an_empty_audit_log() =>
        Assert.Empty((await fixture.User.SucceedsAsync("keys", "audit")).Lines);
}
