namespace GrainDb.Silo.Configuration;

/// <summary>
/// Finds the Windows paths that can name no file. .NET accepts them, so they would fail only at their first use.
/// </summary>
internal static class WindowsPaths
{
    /// <summary>Returns what is wrong with a full path; null if nothing is.</summary>
    public static string? FindProblem(string fullPath) =>
        fullPath.ToUpperInvariant().Split('\\') switch
        {
            ["", "", "?" or ".", "UNC", .. var share] => FindProblemOfShare(share),
            ["", "", "?" or ".", var volume, .. var names] => FindProblemOn(volume, names),
            ["", "", .. var share] => FindProblemOfShare(share),
            var parts => FindProblemOn(parts[0], parts[1..]),
        };

    private static string? FindProblemOfShare(string[] parts) =>
        parts is [not "", not "", ..] ? FindProblemOfNames(parts) : @"must name a share too, as in \\server\share\data";

    /// <summary>Without a name after it, a volume is a device.</summary>
    private static string? FindProblemOn(string volume, string[] names) =>
        names is not []
        && (volume is [_, ':'] or "GLOBALROOT" || volume.StartsWith("VOLUME{", StringComparison.Ordinal))
            ? FindProblemOfNames(names)
            : "must be a path on a drive, a volume or a share";

    private static string? FindProblemOfNames(string[] names) =>
        names.SelectMany(name => name).Any(sign => sign is < ' ' or '<' or '>' or ':' or '"' or '|' or '?' or '*')
            ? "a name on Windows cannot have control characters or any of < > : \" | ? *"
            : null;
}
