using GrainDb.Silo.Configuration;

namespace GrainDb.Silo.Tests.Configuration;

/// <summary>The tables of the page for operators are generated from <see cref="Settings"/>.</summary>
public sealed class SettingsPageTests
{
    /// <summary>These have a table of their own, because few operators need them.</summary>
    private static readonly Setting[] OfDiskAndNetwork =
    [
        Settings.RetainedLogMegabytes,
        Settings.SnapshotMegabytesPerSecond,
        Settings.CheckpointMegabytesPerSecond,
        Settings.MemoryMegabytes,
        Settings.BackupMegabytesPerSecond,
        Settings.MaxRangeMegabytes,
        Settings.SplitAboveCores,
    ];

    [Fact]
    public void The_page_has_every_setting_as_it_is_declared()
    {
        foreach (var table in Settings.All.GroupBy(HeadingOf, StringComparer.Ordinal))
        {
            GeneratedFile.CheckTable(
                "docs/operations/settings.md",
                table.Key,
                ["key", "option", "default", "values and meaning"],
                table.Select(CellsOf)
            );
        }
    }

    private static string HeadingOf(Setting setting) =>
        setting.Scope switch
        {
            SettingScope.Embedded => "One process for the whole cluster",
            SettingScope.Node => "One node per process",
            _ when OfDiskAndNetwork.Contains(setting) => "Disk and network use",
            _ => "For every server",
        };

    private static string[] CellsOf(Setting setting) =>
        [
            $"`{setting.Key}`",
            setting.Option is { } option ? $"`{option}`" : "",
            DefaultOf(setting),
            setting is Setting<int> ? $"{BoundsOf(setting)}. {setting.Meaning}" : setting.Meaning,
        ];

    /// <summary>Without <c>--node</c> there is no node to name.</summary>
    private static string DefaultOf(Setting setting) =>
        setting.Default switch
        {
            null => setting == Settings.Node ? "" : "required",
            "" => "none",
            var text => $"`{text}`" + (setting.DefaultOfNode is { } other ? $"; with `--node` `{other}`" : ""),
        };

    /// <summary>The parser of a whole number names its bounds when it refuses a text.</summary>
    private static string BoundsOf(Setting setting)
    {
        const string Refusal = "must be a whole number from ";
        var refusal = Assert.Throws<FormatException>(() => setting.Parse(new SettingText { Value = "many" })).Message;
        Assert.StartsWith(Refusal, refusal, StringComparison.Ordinal);
        return refusal[Refusal.Length..];
    }
}
