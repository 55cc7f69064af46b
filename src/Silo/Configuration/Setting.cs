using System.Globalization;
using GrainDb.Grains.Node;

namespace GrainDb.Silo.Configuration;

/// <summary>The modes in which a setting is valid.</summary>
internal enum SettingScope
{
    Both,
    Embedded,
    Node,
}

/// <summary>
/// One setting of the <c>GrainDb</c> section: its names, help, default and bounds. <see cref="Settings"/> declares them
/// all.
/// </summary>
/// <param name="key">Key in the section. In the environment it has the prefix <c>GrainDb__</c>.</param>
/// <param name="scope">The modes in which it is valid.</param>
internal abstract class Setting(string key, SettingScope scope)
{
    public const string Section = "GrainDb";

    public string Key { get; } = key;

    public SettingScope Scope { get; } = scope;

    /// <summary>Command line option; null when it has none.</summary>
    public string? Option { get; init; }

    /// <summary>The option's value in <c>--help</c>.</summary>
    public string Placeholder { get; init; } = "";

    /// <summary>Whether the option stands without a value, and then means <c>true</c>.</summary>
    public bool IsFlag { get; init; }

    /// <summary>Text of the option in <c>--help</c>.</summary>
    public string Help { get; init; } = "";

    /// <summary>
    /// Its cell in <c>docs/operations/settings.md</c>, as Markdown with links relative to that page. The bounds of a
    /// whole number come from its parser, so they are not repeated here.
    /// </summary>
    public required string Meaning { get; init; }

    /// <summary>The default as text; empty for no value. Null if the setting is required in its mode.</summary>
    public string? Default { get; init; }

    /// <summary>The default with one node per process, if it differs.</summary>
    public string? DefaultOfNode { get; init; }

    /// <summary>
    /// The default where it depends on earlier settings. Null from it leaves the other defaults in force.
    /// </summary>
    public Func<SettingValues, string?>? DefaultFor { get; init; }

    /// <summary>Whether the value can contain a password, so that errors must not repeat it.</summary>
    public bool MayBeSecret { get; init; }

    /// <exception cref="FormatException">The value is invalid. The message says what it must be.</exception>
    internal abstract object? Parse(SettingText text);

    /// <summary>Formats a value without secrets.</summary>
    internal abstract string Show(object? value);

    internal abstract void ApplyTo(NodeOptions node, object? value);
}

/// <inheritdoc cref="Setting"/>
/// <param name="key">Key in the section.</param>
/// <param name="scope">The modes in which it is valid.</param>
/// <param name="parse">
/// Parses the text. For an invalid one it throws a <see cref="FormatException"/> that says what the value must be.
/// </param>
internal sealed class Setting<T>(string key, SettingScope scope, Func<SettingText, T> parse) : Setting(key, scope)
{
    /// <summary>Formats a value without secrets.</summary>
    public Func<T, string> Format { get; init; } =
        static value => Convert.ToString(value, CultureInfo.InvariantCulture)!;

    /// <summary>Gives the value to each node of the process. Null if the program reads the setting itself.</summary>
    public Action<NodeOptions, T>? Apply { get; init; }

    internal override void ApplyTo(NodeOptions node, object? value) => Apply?.Invoke(node, (T)value!);

    internal override object? Parse(SettingText text) => parse(text);

    internal override string Show(object? value) =>
        value is null || Format((T)value) is not { Length: > 0 } text ? "none" : text;
}

/// <summary>The input for parsing a setting.</summary>
/// <param name="Value">Its text. A JSON list is joined with commas.</param>
/// <param name="Section">Its section in the configuration, for settings with members.</param>
/// <param name="Others">Values of the settings that are declared before it.</param>
internal readonly record struct SettingText(string Value, IConfigurationSection Section, SettingValues Others);
