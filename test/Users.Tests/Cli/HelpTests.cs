using System.CommandLine;
using System.Text;

namespace GrainDb.Cli.Tests;

public sealed class HelpTests
{
    /// <summary>
    /// Scripts depend on verbs and options, so a change must show in review. <c>GRAINDB_WRITE_HELP=1</c> writes the
    /// listing anew.
    /// </summary>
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

        var (path, actual) = (
            Path.Combine(Repository.Root, "src", "Cli", "Help.txt"),
            listing.ToString().TrimEnd() + "\n"
        );
        if (Environment.GetEnvironmentVariable("GRAINDB_WRITE_HELP") == "1")
            await File.WriteAllTextAsync(path, actual, TestContext.Current.CancellationToken);

        // In a terminal the help wraps at the width of the window.
        Assert.Equal(
            Unwrapped(await File.ReadAllTextAsync(path, TestContext.Current.CancellationToken)),
            Unwrapped(actual)
        );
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

    private static IEnumerable<string> NamesOf(Command verb) =>
        verb.Subcommands.SelectMany(NamesOf).Select(below => $"{verb.Name} {below}").Prepend(verb.Name);

    private static string Unwrapped(string text) =>
        string.Join(' ', text.Split([' ', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries));
}
