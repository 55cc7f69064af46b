using System.Text.RegularExpressions;

namespace GrainDb.Api.Access;

/// <summary>Recognises API keys, join tokens and the passwords of browsers in any text.</summary>
internal static partial class Secrets
{
    /// <summary>Hides secrets that a client sent in a wrong place, such as a path or a malformed header.</summary>
    public static string Redact(string text) => Pattern.Replace(text, "***");

    [GeneratedRegex(
        "gdb_[0-9a-f]{16}_[0-9a-f]+|gdbjoin_[A-Za-z0-9_.:+/=%-]{8,}|[Bb]asic [A-Za-z0-9+/=]{32,}",
        RegexOptions.None,
        Timeout.Infinite
    )]
    private static partial Regex Pattern { get; }
}
