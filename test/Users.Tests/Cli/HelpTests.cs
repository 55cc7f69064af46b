using System.CommandLine;
using System.Text;

namespace GrainDb.Cli.Tests;

public sealed class HelpTests
{
    /// <summary>Scripts depend on verbs and options, so a change must show in review.</summary>
    [Fact]
    public async Task The_committed_listing_is_the_help_of_every_verb()
    {
        var listing = new StringBuilder();
        foreach (var verb in Verbs.All().SelectMany(NamesOf))
        {
            var help = (await new User("unused").SucceedsAsync([.. verb.Split(' '), "--help"])).Text;
            Assert.Contains($"graindb {verb} ", help, StringComparison.Ordinal);
            listing
                .Append("$ graindb ")
                .Append(verb)
                .Append(" --help\n")
                .Append(help.ReplaceLineEndings("\n").TrimEnd())
                .Append("\n\n");
        }

        // In a terminal the help wraps at the width of the window.
        GeneratedFile.Check("src/Cli/Help.txt", listing.ToString().TrimEnd() + "\n", WordsOf);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(false, "--help")]
    [InlineData(false, "--node", "get")]
    [InlineData(false, "wal", "verify")]
    [InlineData(true, "get")]
    [InlineData(true, "--ca", "ca.pem", "status")]
    [InlineData(true, "--endpoint=x", "status")]
    public void The_server_keeps_its_command_lines(bool isVerb, params string[] args) =>
        Assert.Equal(isVerb, Verbs.Match(args));

    /// <summary>The time limit is checked after the command line is parsed, and before anything is sent.</summary>
    [Fact]
    public Task A_first_option_can_end_with_the_name_of_the_program() =>
        new User("unused").FailsAsync(2, "--timeout is 61s", "--ca=/etc/graindb", "status", "--timeout", "61s");

    private static IEnumerable<string> NamesOf(Command verb) =>
        verb.Subcommands.SelectMany(NamesOf).Select(below => $"{verb.Name} {below}").Prepend(verb.Name);

    private static string[] WordsOf(string text) =>
        text.Split([' ', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries);
}
