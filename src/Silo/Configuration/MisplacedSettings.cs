using GrainDb.Membership.Starting;

namespace GrainDb.Silo.Configuration;

/// <summary>
/// Finds settings that lack their section or prefix, or have a misspelled one. Nothing would read them, and a server
/// that ignores <c>Auth</c> is open.
/// </summary>
internal static class MisplacedSettings
{
    /// <summary>How many letters of the section's name may be wrong, missing or added.</summary>
    private const int MaxTypos = 2;

    private static readonly string Section = Letters(Setting.Section);

    /// <param name="name">Names the file in the message.</param>
    /// <param name="file">The content of this file alone.</param>
    /// <exception cref="StartRefusedException">The file has a misplaced setting.</exception>
    public static void RefuseInFile(string name, IConfiguration file)
    {
        foreach (var (path, _) in Outside(file))
        {
            var meant = Find(path, prefix => prefix.Length == 0 || IsNearSection(prefix))
                ?? Find(path[(path.LastIndexOf(':') + 1)..], prefix => prefix.Length == 0);
            if (meant is not null)
                throw new StartRefusedException(Describe(name, path, meant));
        }
    }

    /// <summary>
    /// Returns warnings for a file that may be that of another program, whose keys can have the names of our settings.
    /// Only the one entry that can be nobody else's, and without which the server is open, prevents the start.
    /// </summary>
    /// <exception cref="StartRefusedException">The file asks for API keys outside the section.</exception>
    public static IReadOnlyList<string> CheckSharedFile(string name, IConfiguration file)
    {
        var warnings = new List<string>();
        foreach (var (path, value) in Outside(file))
        {
            if (FindNearTop(path) is not { } meant || meant == Settings.AllowedHosts) // ASP.NET has that one too
                continue;
            if (meant == Settings.Auth && string.Equals(value?.Trim(), "keys", StringComparison.OrdinalIgnoreCase))
                throw new StartRefusedException(Describe(name, path, meant));
            warnings.Add($"{Describe(name, path, meant)}, if it is meant for GrainDb");
        }

        return warnings;
    }

    /// <summary>
    /// Returns a warning for each variable that looks like a setting. Other programs own variables too.
    /// </summary>
    /// <param name="variables">The names of the environment's variables.</param>
    /// <param name="commandLine">Text of settings by key. No variable would change these.</param>
    public static IEnumerable<string> WarnOfVariables(
        IEnumerable<string> variables,
        IReadOnlyDictionary<string, string> commandLine
    )
    {
        foreach (var variable in variables.Order(StringComparer.Ordinal))
        {
            var path = variable.Replace("__", ":", StringComparison.Ordinal);
            if (IsInSection(path) || IsLogCategory(path))
                continue;
            var meant = Find(variable, IsNearSection)
                ?? Settings.All.FirstOrDefault(setting => setting.Key == variable);
            if (meant is not null && !commandLine.ContainsKey(meant.Key))
                yield return $"the variable {variable} has no effect; the setting is {Setting.Section}__{meant.Key}";
        }
    }

    private static IEnumerable<KeyValuePair<string, string?>> Outside(IConfiguration file) =>
        file.AsEnumerable()
            .Where(entry => entry.Value is not null && !IsInSection(entry.Key) && !IsLogCategory(entry.Key));

    private static string Describe(string name, string path, Setting meant) =>
        $"{name}: {path.ReplaceLineEndings(" ")} is outside the section {Setting.Section}; "
        + $"write it as {{\"{Setting.Section}\": {{\"{meant.Key}\": ...}}}}";

    /// <summary>Finds a setting at the top of a file, or in a section at the top that is nearly ours.</summary>
    private static Setting? FindNearTop(string path)
    {
        var first = Letters(path.Split(':')[0]);
        var isOurs =
            first == Letters(path) // a value or a list
            || first == Letters(Settings.SagaServices.Key)
            || IsWithin(MaxTypos, first, Section);
        return isOurs ? Find(path, prefix => prefix.Length == 0 || IsWithin(MaxTypos, prefix, Section)) : null;
    }

    private static bool IsInSection(string path) =>
        path.StartsWith($"{Setting.Section}:", StringComparison.OrdinalIgnoreCase);

    private static bool IsLogCategory(string path) =>
        path.StartsWith("Logging:", StringComparison.OrdinalIgnoreCase)
        && path.Contains(":LogLevel:", StringComparison.OrdinalIgnoreCase);

    /// <summary>Finds the setting whose key or option ends a name, after a prefix that is accepted.</summary>
    private static Setting? Find(string name, Func<string, bool> accepts)
    {
        var letters = Letters(name);
        var services = Letters(Settings.SagaServices.Key);
        if (letters.IndexOf(services, StringComparison.Ordinal) is >= 0 and var start) // its members follow
            letters = letters[..(start + services.Length)];
        return Settings.All.FirstOrDefault(setting =>
            IsEndedBy(setting.Key) || IsEndedBy(setting.Option ?? setting.Key)
        );

        bool IsEndedBy(string spelling) =>
            Letters(spelling) is var end
            && letters.EndsWith(end, StringComparison.Ordinal)
            && accepts(letters[..^end.Length]);
    }

    private static bool IsNearSection(string prefix) =>
        prefix.EndsWith(Section, StringComparison.Ordinal) || IsWithin(MaxTypos, prefix, Section);

    /// <summary>Whether so many changes of single letters turn one text into the other.</summary>
    private static bool IsWithin(int typos, ReadOnlySpan<char> one, ReadOnlySpan<char> other)
    {
        var same = one.CommonPrefixLength(other);
        one = one[same..];
        other = other[same..];
        if (one.IsEmpty || other.IsEmpty)
            return one.Length + other.Length <= typos;
        return typos > 0
            && (
                IsWithin(typos - 1, one[1..], other[1..])
                || IsWithin(typos - 1, one[1..], other)
                || IsWithin(typos - 1, one, other[1..])
            );
    }

    /// <summary>Drops case, separators, and the indexes of lists.</summary>
    private static string Letters(string name) => string.Concat(name.Where(char.IsAsciiLetter)).ToLowerInvariant();
}
