using System.Runtime.CompilerServices;
using GrainDb.Silo.Configuration;
using Xunit;

namespace GrainDb.Silo.Tests.Configuration;

/// <summary>
/// The page for operators has every setting, with the option and the default that it is declared with, and no other.
/// </summary>
public sealed class SettingsPageTests
{
    private const string NoCell = "";

    /// <summary>Key to option and default, out of the tables whose first column is <c>key</c>.</summary>
    private static readonly Dictionary<string, (string Option, string Default)> Page = ReadPage();

    public static TheoryData<string> Keys => [.. Settings.All.Select(setting => setting.Key)];

    [Theory]
    [MemberData(nameof(Keys))]
    public void A_setting_is_described_as_it_is_declared(string key)
    {
        var setting = Settings.All.Single(setting => setting.Key == key);
        Assert.True(Page.TryGetValue(key, out var row), $"settings.md does not list {key}");
        Assert.Equal(setting.Option ?? NoCell, row.Option);
        Assert.Equal(DefaultOf(setting), row.Default);
    }

    [Fact]
    public void Nothing_else_is_described() =>
        Assert.Empty(Page.Keys.Except(Settings.All.Select(setting => setting.Key)));

    /// <summary>Without <c>--node</c> there is no node to name.</summary>
    private static string DefaultOf(Setting setting) =>
        setting.Default switch
        {
            null => setting == Settings.Node ? NoCell : "required",
            "" => "none",
            var text => text + (setting.DefaultOfNode is { } other ? $"; with --node {other}" : ""),
        };

    private static Dictionary<string, (string Option, string Default)> ReadPage([CallerFilePath] string test = "")
    {
        var page = new Dictionary<string, (string, string)>();
        string[] columns = [];
        foreach (
            var line in File.ReadLines(
                Path.Combine(Path.GetDirectoryName(test)!, "../../../docs/operations/settings.md")
            )
        )
        {
            string[] cells = line.StartsWith('|')
                ? [.. line.Replace("`", "", StringComparison.Ordinal).Trim('|').Split('|').Select(cell => cell.Trim())]
                : [];
            if (cells.Length == 0 || columns.Length == 0)
                columns = cells;
            else if (columns[0] == "key" && !cells[0].StartsWith("---", StringComparison.Ordinal))
                Array.ForEach(cells[0].Split(", "), key =>
                    page.Add(key, (CellOf("option", cells), CellOf("default", cells)))
                );
        }

        return page;

        string CellOf(string column, string[] cells) =>
            Array.IndexOf(columns, column) is >= 0 and var index ? cells[index] : NoCell;
    }
}
