using System.Runtime.CompilerServices;

namespace GrainDb.Silo.Tests.Folders;

/// <summary>
/// A folder uses only folders below it, so that it can be read, and changed, without those above. When this fails, a
/// type lies in the wrong folder, or does two jobs. <c>Interfaces</c> is left out: its namespaces are a promise to
/// programs.
/// </summary>
public sealed class FolderTests
{
    [LongTheory]
    [InlineData("Engine")]
    [InlineData("Grains")]
    [InlineData("Api")]
    [InlineData("Silo")]
    [InlineData("Cli")]
    [InlineData("Client")]
    [InlineData("Membership")]
    [InlineData("Orleans")]
    [InlineData("Streaming")]
    [InlineData("EventSourcing")]
    public void Each_folder_uses_only_those_that_the_architecture_lists_below_it(string project)
    {
        var rows = ReadTable(project);
        string[] groups = [.. rows.Keys.Where(folder => folder.Contains('/')).Select(folder => folder.Split('/')[0])];
        var uses = new FolderUses($"GrainDb.{project}", ReadSource(project), groups);

        Assert.NotEmpty(uses.All);
        // A library's public types lie in its root for their namespace. They use its folders, which use them.
        if (project is not ("Client" or "Orleans" or "Streaming" or "EventSourcing"))
            Assert.True(uses.FindCycle() is [], string.Join('\n', uses.FindCycle()));
        Assert.Equal(uses.Folders.Order(StringComparer.Ordinal), rows.Keys.Order(StringComparer.Ordinal));
        string[] upwards =
        [
            .. uses
                .Pairs.Where(use =>
                    rows.TryGetValue(use.From, out var from) && rows.TryGetValue(use.To, out var to) && to <= from
                )
                .Select(use => uses.Describe(use.From, use.To)),
        ];
        Assert.True(upwards is [], string.Join('\n', upwards));
    }

    [LongFact]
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

    [LongFact]
    public void A_group_counts_by_its_folders()
    {
        var uses = new FolderUses(
            "Sample",
            [
                ("House/Kitchen/Cook.cs", "namespace Sample; class Cook { Table table; }"),
                ("House/Hall/Chairs/Table.cs", "namespace Sample; class Table { }"),
            ],
            "House"
        );

        Assert.Equal(["House/Kitchen -> House/Hall: Cook.cs uses Table"], uses.All);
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

    /// <summary>How far down each folder stands in the project's table. In a group, the left one is lower.</summary>
    private static Dictionary<string, int> ReadTable(string project) =>
        File.ReadLines(Path.Combine(RepositoryDirectory(), "docs", "ARCHITECTURE.md"))
            .SkipWhile(line => !line.StartsWith($"| `src/{project}` |", StringComparison.Ordinal))
            .Skip(2)
            .TakeWhile(line => line.Length > 0)
            .SelectMany(ReadRow)
            .ToDictionary(StringComparer.Ordinal);

    private static IEnumerable<(string Folder, int Depth)> ReadRow(string line, int row)
    {
        const int Width = 100;
        var cells = line.Split('|')[1..^2].Select(cell => cell.Replace("`", "").Replace(" ", "")).ToArray();
        return cells is [var group, { Length: > 0 } folders]
            ? folders.Split(',').Select((folder, place) => ($"{group}/{folder}", row * Width - place))
            : cells[0].Split(',').Select(folder => (folder, row * Width));
    }

    private static string RepositoryDirectory([CallerFilePath] string file = "") =>
        Path.GetFullPath(Path.Combine(Path.GetDirectoryName(file)!, "../../.."));
}
