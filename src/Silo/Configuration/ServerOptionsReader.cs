using GrainDb.Membership.Starting;

namespace GrainDb.Silo.Configuration;

/// <summary>
/// Converts command line and <c>GrainDb</c> section to <see cref="ServerOptions"/>. The same checks apply to both. An
/// error is one line with the name of the option or setting, its value and its bound.
/// </summary>
internal sealed class ServerOptionsReader
{
    private readonly IConfigurationSection _section;
    private readonly IReadOnlyDictionary<string, string> _commandLine;

    private ServerOptionsReader(IConfigurationSection section, IReadOnlyDictionary<string, string> commandLine)
    {
        _section = section;
        _commandLine = commandLine;
    }

    /// <param name="configuration">Configuration files and environment, with the section <c>GrainDb</c>.</param>
    /// <param name="commandLine">Text of settings by key. It wins over the configuration.</param>
    /// <exception cref="StartRefusedException">A setting is invalid.</exception>
    public static ServerOptions Read(IConfiguration configuration, IReadOnlyDictionary<string, string> commandLine)
    {
        var reader = new ServerOptionsReader(configuration.GetSection(Setting.Section), commandLine);
        reader.RefuseUnknown();
        return reader.Text(Settings.Node) is null
            ? new EmbeddedOptions(reader.ReadAll(SettingScope.Embedded, SettingScope.Node, "only with --node"))
            : new SingleNodeOptions(reader.ReadAll(SettingScope.Node, SettingScope.Embedded, "not with --node"));
    }

    /// <summary>Reads one setting that depends on no other.</summary>
    /// <exception cref="StartRefusedException">It is invalid, or missing.</exception>
    public static T Read<T>(
        IConfiguration configuration,
        IReadOnlyDictionary<string, string> commandLine,
        Setting<T> setting
    )
    {
        var reader = new ServerOptionsReader(configuration.GetSection(Setting.Section), commandLine);
        return reader.Text(setting) is null && setting.Default is null
            ? throw new StartRefusedException($"{setting.Option}: required (or {Setting.Section}:{setting.Key})")
            : (T)reader.Read(setting, SettingScope.Node, SettingValues.None)!;
    }

    private void RefuseUnknown()
    {
        foreach (var child in _section.GetChildren())
        {
            if (!Settings.All.Any(setting => setting.Key.Equals(child.Key, StringComparison.OrdinalIgnoreCase)))
                throw new StartRefusedException(
                    $"{Setting.Section}:{child.Key}: "
                        + $"unknown setting, must be one of {string.Join(", ", Settings.All.Select(s => s.Key))}"
                );
        }
    }

    private SettingValues ReadAll(SettingScope mode, SettingScope other, string whyNotOther)
    {
        if (
            Settings.All.FirstOrDefault(setting => setting.Scope == other && Text(setting) is not null) is
            { } outOfScope
        )
            throw new StartRefusedException($"{NameOf(outOfScope)}: {whyNotOther}");
        var values = SettingValues.None;
        foreach (var setting in Settings.All.Where(setting => setting.Scope != other || setting == Settings.ClusterId))
            values = values.With(setting, Read(setting, mode, values), isGiven: Text(setting) is not null);
        return values;
    }

    private object? Read(Setting setting, SettingScope mode, SettingValues others)
    {
        var text = Text(setting)
            ?? setting.DefaultFor?.Invoke(others)
            ?? (mode == SettingScope.Node ? setting.DefaultOfNode : null)
            ?? setting.Default
            ?? throw new StartRefusedException(
                $"{setting.Option}: required with {Settings.Membership.Option} (or {Setting.Section}:{setting.Key})"
            );
        if (text.Contains("gdbjoin_", StringComparison.Ordinal)) // settings are printed, and a command line is public
            throw new StartRefusedException(
                $"{NameOf(setting)}: this is a join token; "
                    + $"write it to a file, and name that in {Settings.TokenFile.Option}"
            );
        try
        {
            return setting.Parse(new SettingText(text, _section.GetSection(setting.Key), others));
        }
        catch (FormatException exception)
        {
            throw new StartRefusedException(
                $"{NameOf(setting)}{(setting.MayBeSecret ? "" : $" {Printable(text)}")}: {exception.Message}",
                exception
            );
        }
    }

    /// <summary>Returns the text of a setting; null if it is not set. Joins a JSON list with commas.</summary>
    private string? Text(Setting setting)
    {
        if (_commandLine.TryGetValue(setting.Key, out var given))
            return given;
        var section = _section.GetSection(setting.Key);
        var children = section.GetChildren().ToList();
        return children.Count == 0 ? section.Value : string.Join(',', children.Select(child => child.Value));
    }

    private string NameOf(Setting setting) =>
        _commandLine.ContainsKey(setting.Key) ? setting.Option! : $"{Setting.Section}:{setting.Key}";

    /// <summary>Makes a value printable, so that the error stays on one line.</summary>
    private static string Printable(string value) =>
        value.Length == 0 || value.Any(c => char.IsControl(c) || char.IsWhiteSpace(c))
            ? $"'{string.Concat(value.Select(c => char.IsControl(c) ? '?' : c))}'"
            : value;
}
