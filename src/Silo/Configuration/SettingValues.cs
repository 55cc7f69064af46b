using System.Collections.Immutable;
using GrainDb.Grains.Node;

namespace GrainDb.Silo.Configuration;

/// <summary>The checked values of the settings.</summary>
internal sealed class SettingValues
{
    public static readonly SettingValues None = new(ImmutableDictionary<Setting, object?>.Empty, []);

    private readonly ImmutableDictionary<Setting, object?> _values;

    private readonly ImmutableHashSet<Setting> _given;

    private SettingValues(ImmutableDictionary<Setting, object?> values, ImmutableHashSet<Setting> given) =>
        (_values, _given) = (values, given);

    /// <summary>Whether somebody gave the setting: it does not have its default.</summary>
    public bool IsGiven(Setting setting) => _given.Contains(setting);

    public T Get<T>(Setting<T> setting) => (T)_values[setting]!;

    /// <summary>
    /// Returns the value of a setting, or the type's default if the setting is not valid in this mode.
    /// </summary>
    public T? Find<T>(Setting<T> setting) => (T?)_values.GetValueOrDefault(setting);

    public SettingValues With(Setting setting, object? value, bool isGiven) =>
        new(_values.SetItem(setting, value), isGiven ? _given.Add(setting) : _given.Remove(setting));

    /// <summary>Gives a node all values that are settings of a node.</summary>
    internal void ApplyTo(NodeOptions node)
    {
        foreach (var setting in Settings.All.Where(_values.ContainsKey))
            setting.ApplyTo(node, _values[setting]);
    }

    /// <summary>Returns all values on one line, without secrets.</summary>
    public string Describe() =>
        "configuration: " + string.Join(' ', Shown().Select(shown => $"{shown.Key}={shown.Value}"));

    /// <summary>As <see cref="Describe"/>, but only the values that somebody gave.</summary>
    public string DescribeGiven() =>
        _given.IsEmpty
            ? "configuration: the defaults"
            : new SettingValues(_values.RemoveRange(_values.Keys.Except(_given)), _given).Describe();

    /// <summary>Returns all values by key, in the order of declaration, without secrets.</summary>
    public IEnumerable<KeyValuePair<string, string>> Shown() =>
        Settings
            .All.Where(_values.ContainsKey)
            .Select(setting => KeyValuePair.Create(setting.Key, setting.Show(_values[setting])));
}
