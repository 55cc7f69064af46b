namespace GrainDb.Membership.Starting;

/// <summary>What names and addresses of nodes look like.</summary>
internal static class NodeAddressing
{
    public const int DefaultClusterPort = 11112;
    public const int MaxNameLength = 64;
    public const int MaxHostLength = 255;

    public static bool IsName(string? text) =>
        text is { Length: > 0 and <= MaxNameLength }
        && text[0] != '.'
        && text.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.');

    /// <summary>
    /// Parses <c>HOST[:PORT]</c>, separated by commas. Names stay names, so they are resolved at each attempt.
    /// </summary>
    public static IReadOnlyList<string> ClusterAddresses(string text) =>
        text.Length == 0 ? [] : [.. text.Split(',', StringSplitOptions.TrimEntries).Select(ClusterAddress).Distinct()];

    private static string ClusterAddress(string text)
    {
        var host = !text.StartsWith('[') && Uri.CheckHostName(text) == UriHostNameType.IPv6 ? $"[{text}]" : text;
        return
            Uri.TryCreate($"graindb://{host}", UriKind.Absolute, out var uri)
            && uri is { PathAndQuery: "/", Fragment: "", UserInfo: "", Port: not 0 }
            && Uri.CheckHostName(uri.IdnHost) is UriHostNameType.Dns or UriHostNameType.IPv4 or UriHostNameType.IPv6
            ? $"{uri.Host}:{(uri.Port < 0 ? DefaultClusterPort : uri.Port)}"
            : throw new FormatException(
                "must be host names or addresses, each with or without its cluster port, "
                    + "separated by commas, as in db1,10.0.0.2:11112"
            );
    }
}
