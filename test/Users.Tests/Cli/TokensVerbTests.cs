namespace GrainDb.Cli.Tests;

/// <summary><see cref="ScriptedServerTests"/> has the answers of a cluster with its own membership.</summary>
[Collection(nameof(CliCluster))]
public sealed class TokensVerbTests(CliCluster fixture)
{
    [Theory]
    [InlineData("create", "rack2")]
    [InlineData("list")]
    [InlineData("revoke", "5d41c07be293")]
    public async Task A_cluster_without_its_own_membership_says_why_it_has_no_tokens(params string[] args) =>
        Assert.Empty(
            (await fixture.User.FailsAsync(3, "its nodes use --membership or are embedded", ["tokens", .. args])).Output
        );

    [Fact]
    public async Task A_token_in_place_of_its_id_is_neither_sent_nor_shown()
    {
        var run = await fixture.User.FailsAsync(2, "12 hex digits", "tokens", "revoke", "gdbjoin_5d41c07be293_secret");

        Assert.DoesNotContain("gdbjoin_", run.Errors, StringComparison.Ordinal);
    }
}
