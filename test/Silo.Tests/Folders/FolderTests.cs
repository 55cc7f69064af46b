using System.Runtime.CompilerServices;
using Xunit;

namespace GrainDb.Silo.Tests.Folders;

/// <summary>
/// A folder uses only folders below it, so that it can be read, and changed, without those above. When this fails, a
/// type lies in the wrong folder, or does two jobs. <c>Interfaces</c> is left out: its namespaces are a promise to
/// programs.
/// </summary>
public sealed class FolderTests
{
    [Theory]
    [InlineData("Engine")]
    [InlineData("Grains")]
    [InlineData("Api")]
    [InlineData("Silo")]
    [InlineData("Cli")]
    public void No_folders_use_each_other_in_a_circle(string project)
    {
        var uses = new FolderUses($"GrainDb.{project}", ReadSource(project));

        Assert.NotEmpty(uses.All);
        Assert.True(uses.FindCycle() is [], string.Join('\n', uses.FindCycle()));
    }

    [Fact]
    public void A_cycle_is_named_with_the_files_that_make_it()
    {
        var uses = new FolderUses(
            "Sample",
            [
                ("Kitchen/Stove.cs", "namespace Sample; class Stove { const int Plates = 4; }"),
                (
                    "Kitchen/Cook.cs",
                    "namespace Sample; class Cook { object Work() { var table = new Table(); return table; } }"
                ),
                ("Hall/Chairs/Table.cs", "namespace Sample; class Table { public const int Seats = 4; }"),
                ("Street/Guest.cs", "namespace Sample; class Guest { int Wait() => Table.Seats; }"),
                ("Hall/Waiter.cs", "namespace Sample; class Waiter { System.Type Knows => typeof(Cook); }"),
            ]
        );

        Assert.Equal(["Hall -> Kitchen: Waiter.cs uses Cook", "Kitchen -> Hall: Cook.cs uses Table"], uses.FindCycle());
        Assert.Contains("Street -> Hall: Guest.cs uses Table", uses.All);
    }

    private static IEnumerable<(string Path, string Text)> ReadSource(string project)
    {
        var directory = Path.Combine(RepositoryDirectory(), "src", project);
        var generated = Path.Combine(directory, "obj");
        var usings = Directory.EnumerateFiles(generated, "*.GlobalUsings.g.cs", SearchOption.AllDirectories).First();
        return Directory
            .EnumerateFiles(directory, "*.cs", SearchOption.AllDirectories)
            .Where(file => !file.StartsWith(generated, StringComparison.Ordinal))
            .Append(usings)
            .Select(file => (Path.GetRelativePath(directory, file).Replace('\\', '/'), File.ReadAllText(file)));
    }

    private static string RepositoryDirectory([CallerFilePath] string file = "") =>
        Path.GetFullPath(Path.Combine(Path.GetDirectoryName(file)!, "../../.."));
}
