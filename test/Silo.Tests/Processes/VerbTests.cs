namespace GrainDb.Silo.Tests.Processes;

/// <summary>The program hands verbs to <c>src/Cli</c>, with its real streams.</summary>
public sealed class VerbTests
{
    [Fact]
    public async Task A_verb_prints_to_a_pipe_and_starts_no_server()
    {
        using var directory = new TemporaryDirectory();
        await File.WriteAllTextAsync(
            Path.Combine(directory.Path, "rows.csv"),
            "key;value\na;1",
            TestContext.Current.CancellationToken
        );

        await using var process = GrainDbProcess.Start(directory.Path, "import", "rows.csv", "--dry-run", "--json");

        Assert.Equal(0, await process.ExitAsync(TestContext.Current.CancellationToken));
        Assert.StartsWith("""{"key":"a","value":"1",""", process.Output, StringComparison.Ordinal);
        Assert.Equal("", process.Errors);
        Assert.Empty(Directory.GetDirectories(directory.Path));
    }
}
