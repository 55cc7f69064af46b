namespace GrainDb.Cli.Tests;

public sealed class HelpTests
{
    [Fact]
    public async Task Every_verb_has_help_that_needs_no_arguments()
    {
        foreach (var verb in Verbs.All())
            Assert.Contains($"graindb {verb.Name} ", (await new User("unused").SucceedsAsync(verb.Name, "--help")).Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(false, "--help")]
    [InlineData(false, "--node", "get")]
    [InlineData(false, "wal", "verify")]
    [InlineData(true, "get")]
    [InlineData(true, "--endpoint=x", "status")]
    public void The_server_keeps_its_command_lines(bool isVerb, params string[] args) => Assert.Equal(isVerb, Verbs.Match(args));
}
