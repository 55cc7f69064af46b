namespace GrainDb.Cli.Tests;

[Collection(nameof(CliCluster))]
public sealed class ManyKeysVerbTests(CliCluster fixture)
{
    private readonly User _user = fixture.User;

    [Fact]
    public async Task Keys_are_counted_and_deleted_by_prefix_and_their_keyspace_is_listed_and_deleted()
    {
        await _user.SucceedsAsync("keyspace", "create", "drafts");
        var versions = new List<string>();
        foreach (var key in new[] { "a/1", "a/2", "b" })
            versions.AddRange((await RunAsync("put", key, "text", "--json")).Members("version"));

        Assert.Equal("2\n", (await RunAsync("count", "a/")).Text);
        Assert.Equal("Would delete 2 keys.\n", (await RunAsync("delete", "--prefix", "a/", "--dry-run")).Text);
        Assert.Equal(["2"], (await RunAsync("delete", "--prefix", "a/", "--json")).Members("deleted"));
        Assert.Equal(["1"], (await RunAsync("count", "--json")).Members("count"));
        Assert.Equal("3\n", (await RunAsync("count", "--as-of", versions[^1])).Text);
        Assert.Equal("Deleted 1 key.\n", (await RunAsync("delete", "--all")).Text);

        Assert.Contains("drafts", (await _user.SucceedsAsync("keyspace", "list", "--json")).Members("name"));
        await _user.FailsAsync(2, "--confirm drafts", "keyspace", "delete", "drafts");
        await _user.SucceedsAsync("keyspace", "delete", "drafts", "--confirm", "drafts");
        Assert.DoesNotMatch("drafts|system", (await _user.SucceedsAsync("keyspace", "list")).Text);

        Task<Run> RunAsync(params string[] args) => _user.SucceedsAsync([.. args, "-k", "drafts"]);
    }

    [Theory]
    [InlineData("Give one of KEY")]
    [InlineData("add --all", "--prefix", "")]
    [InlineData("Give one of KEY", "key", "--prefix", "a")]
    [InlineData("Give one of KEY", "--prefix", "a", "--all")]
    [InlineData("--dry-run needs", "key", "--dry-run")]
    [InlineData("for one key", "--prefix", "a", "--if-version", "1")]
    public Task A_deletion_that_can_be_a_mistake_is_refused(string message, params string[] args) =>
        _user.FailsAsync(2, message, ["delete", "-k", "none", .. args]);
}
