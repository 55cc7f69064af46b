using System.Globalization;
using System.Net;
using GrainDb.Engine.Backups;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Values;
using GrainDb.Membership.Starting;
using static GrainDb.Membership.Starting.NodeAddressing;

namespace GrainDb.Silo.Configuration;

/// <summary>
/// Parses the texts of settings. For an invalid text a <see cref="FormatException"/> says what the value must be.
/// </summary>
internal static class SettingRules
{
    /// <summary>Longest host name (RFC 1035).</summary>
    private const int MaxRegions = 8;
    private const int MaxRegionLength = 60;
    private const int MaxDelayMilliseconds = 200;
    private const int MaxAllowedHosts = 256;
    private const double MaxWeight = 1000;
    private const string NameBound = "must be 1 to 64 of a-z A-Z 0-9 - _ . and not begin with a dot";
    private const string LoopbackOnly =
        "the silo and gateway ports have no authentication, so they listen only on loopback addresses";

    /// <summary>RFC 1918, and the unique local addresses of RFC 4193.</summary>
    private static readonly IPNetwork[] PrivateNetworks =
    [
        IPNetwork.Parse("10.0.0.0/8"),
        IPNetwork.Parse("172.16.0.0/12"),
        IPNetwork.Parse("192.168.0.0/16"),
        IPNetwork.Parse("fc00::/7"),
    ];

    public static Func<SettingText, int> Integer(int least, int most) =>
        text =>
            int.TryParse(text.Value, NumberStyles.None, CultureInfo.InvariantCulture, out var value)
            && value >= least
            && value <= most
                ? value
                : throw new FormatException($"must be a whole number from {least} to {most}");

    public static double Capacity(string text) =>
        double.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var value)
        && value > 0
        && value <= MaxWeight
            ? value
            : throw new FormatException($"must be a number above 0 and at most {MaxWeight}");

    public static bool Flag(string text) =>
        bool.TryParse(text, out var value) ? value : throw new FormatException("must be true or false");

    public static string Name(string text) => IsName(text) ? text : throw new FormatException(NameBound);

    public static IReadOnlyList<string> BootstrapNodes(string text)
    {
        var names = text.Split(',', StringSplitOptions.TrimEntries);
        if (!Array.TrueForAll(names, IsName))
            throw new FormatException($"must be node names separated by commas; each {NameBound}");
        if (names.Length > NodeOptions.MaxBootstrapNodes || names.Length % 2 == 0)
            throw new FormatException($"must name an odd number of nodes, at most {NodeOptions.MaxBootstrapNodes}");
        return names.Distinct().Count() == names.Length ? names : throw new FormatException("must name each node once");
    }

    /// <summary>The names become names of nodes and directories. Some file systems ignore case.</summary>
    public static IReadOnlyList<string> RegionNames(string text)
    {
        var names = text.Length == 0 ? [] : text.Split(',', StringSplitOptions.TrimEntries);
        if (
            !Array.TrueForAll(names, name =>
                IsName(name) && name.Length <= MaxRegionLength && char.IsAsciiLetterOrDigit(name[^1])
            )
        )
            throw new FormatException(
                $"must be names separated by commas, as in eu,us,ap; each is 1 to {MaxRegionLength} of a-z A-Z "
                    + "0-9 - _ ., does not begin with a dot, and ends with a letter or digit"
            );
        if (names.Length > MaxRegions)
            throw new FormatException($"must name at most {MaxRegions} regions");
        return names.Distinct(StringComparer.OrdinalIgnoreCase).Count() == names.Length
            ? names
            : throw new FormatException("must name each region once");
    }

    public static TimeSpan Delay(string text, bool hasRegions)
    {
        if (
            !DurationText.TryParse(text == "0" ? "0ms" : text, out var delay)
            || delay.TotalMilliseconds > MaxDelayMilliseconds
        )
            throw new FormatException($"must be from 0ms to {MaxDelayMilliseconds}ms, as in 40ms");
        return hasRegions || delay == TimeSpan.Zero
            ? delay
            : throw new FormatException($"needs {Settings.Regions.Option}");
    }

    public static string FullPath(string text) =>
        text.Length == 0 || text.Contains('\0') ? throw new FormatException("must be a directory") : Resolve(text);

    public static string? BackupPlace(string text) =>
        text.Length == 0 ? null
        : BucketAddress.IsOne(text) ? BucketAddress.Parse(text, endpoint: null, region: null).ToString()
        : FullPath(text);

    public static TimeSpan BackupTime(SettingText text) =>
        DurationText.TryParse(text.Value, out var time)
        && time >= BackupSchedule.Shortest
        && time <= BackupSchedule.Longest
            ? time
            : throw new FormatException(
                $"must be from {DurationText.Format(BackupSchedule.Shortest)} to "
                    + $"{DurationText.Format(BackupSchedule.Longest)}, a whole number with s, m, h or d"
            );

    public static string? OptionalFile(string text) =>
        text.Length == 0 ? null
        : text.Contains('\0') ? throw new FormatException("must be a file")
        : Resolve(text);

    private static string Resolve(string path)
    {
        if (!OperatingSystem.IsWindows())
            return Path.GetFullPath(path);
        var full = string.IsNullOrWhiteSpace(path) ? path : Path.GetFullPath(path);
        return WindowsPaths.FindProblem(full) is { } problem ? throw new FormatException(problem) : full;
    }

    public static string? TlsFile(string text, HttpBinding http, bool isRequired) =>
        (OptionalFile(text), http.IsHttps) switch
        {
            (null, true) when isRequired => throw new FormatException(
                $"must name a PEM file ({Settings.TlsCertificate.Option}), "
                    + $"because {Settings.Http.Key} begins with https://"
            ),
            (not null, false) => throw new FormatException($"needs an https:// address in {Settings.Http.Option}"),
            var (path, _) => path,
        };

    public static Func<SettingText, string> OneOf(params string[] words) =>
        text =>
            words.Contains(text.Value)
                ? text.Value
                : throw new FormatException($"must be {string.Join(" or ", words)}");

    public static MembershipChoice MembershipTable(string text)
    {
        if (text == "own")
            return new MembershipChoice.Own();
        var colon = text.IndexOf(':', StringComparison.Ordinal);
        var rest = text[(colon + 1)..];
        return (colon < 0 || rest.Length == 0 ? "" : text[..colon]) switch
        {
            "file" => new MembershipChoice.InDirectory(FullPath(rest)),
            "postgres" => new MembershipChoice.InPostgres(rest),
            "redis" => new MembershipChoice.InRedis(rest),
            _ => throw new FormatException("must be own, file:DIR, postgres:CONNECTION or redis:CONNECTION"),
        };
    }

    /// <summary>
    /// Parses the network that an operator opens without authentication. It must be private, because public addresses
    /// are never safe.
    /// </summary>
    public static IPNetwork? PrivateNetwork(string text) =>
        text.Length == 0 ? null
        : IPNetwork.TryParse(text, out var network)
        && Array.Exists(PrivateNetworks, wide =>
            wide.PrefixLength <= network.PrefixLength && wide.Contains(network.BaseAddress)
        )
            ? network
        : throw new FormatException(
            $"must be a network within {string.Join(", ", PrivateNetworks)}, as in 10.0.0.0/24"
        );

    /// <param name="text">An address, or a name that is resolved now.</param>
    /// <param name="insecure">The network that the operator has opened.</param>
    /// <param name="hasTls">Whether the ports of the node check who calls.</param>
    public static OwnHost OwnAddress(string text, IPNetwork? insecure, bool hasTls)
    {
        var host = OwnHost.Resolve(text);
        return hasTls || MayServeOn(host.Address, insecure) ? host : throw OutsideOf(insecure);
    }

    /// <summary>Refuses a setting that the others leave without effect.</summary>
    public static IReadOnlyList<string> Unused(SettingText text, string why) =>
        text.Value.Length == 0 ? [] : throw new FormatException(why);

    public static HttpBinding HttpAddress(string text)
    {
        const string Form = "must be http://HOST:PORT or https://HOST:PORT without a path";
        if (
            !Uri.TryCreate(text, UriKind.Absolute, out var uri)
            || uri.Host.Length == 0
            || uri.PathAndQuery != "/"
            || uri.Fragment.Length > 0
            || uri.UserInfo.Length > 0
        )
            throw new FormatException(Form);
        if (uri.Scheme != Uri.UriSchemeHttp && uri.Scheme != Uri.UriSchemeHttps)
            throw new FormatException(Form);

        var isLocalhost = uri.Host.Equals("localhost", StringComparison.OrdinalIgnoreCase);
        IPAddress? address = null;
        if (!isLocalhost && !IPAddress.TryParse(uri.DnsSafeHost, out address))
            throw new FormatException("the host must be localhost or an IP address of this machine; 0.0.0.0 means all");
        var port = uri.Port > 0 ? uri.Port : FreePorts.Take(address ?? IPAddress.Loopback, 1)[0];
        return new HttpBinding(uri.DnsSafeHost, address, port) { Scheme = uri.Scheme, IsAnyPort = uri.Port == 0 };
    }

    public static IReadOnlyList<string> HostNames(string text)
    {
        if (text.Length == 0)
            return [];
        var names = text.Split(',', StringSplitOptions.TrimEntries).Select(HostOf).ToList();
        if (names.Contains(null))
            throw new FormatException(
                "must be host names or addresses without ports, separated by commas, as in db.internal,*.db.example"
            );
        return names.Count <= MaxAllowedHosts
            ? [.. names.OfType<string>()]
            : throw new FormatException($"must be at most {MaxAllowedHosts} names");
    }

    public static LogLevel Level(string text) =>
        Enum.TryParse<LogLevel>(text, ignoreCase: true, out var level)
        && Enum.IsDefined(level)
        && !char.IsAsciiDigit(text[0])
            ? level
            : throw new FormatException($"must be one of {string.Join(", ", Enum.GetNames<LogLevel>())}");

    public static LogFormat Format(string text) =>
        text switch
        {
            "line" => LogFormat.Line,
            "json" => LogFormat.Json,
            _ => throw new FormatException("must be line or json"),
        };

    public static Uri? Collector(string text) =>
        text.Length == 0 ? null
        : Uri.TryCreate(text, UriKind.Absolute, out var uri) && uri.Scheme is "http" or "https" ? uri
        : throw new FormatException("must be an http:// or https:// URL");

    private static bool MayServeOn(IPAddress address, IPNetwork? insecure) =>
        IPAddress.IsLoopback(address) || insecure?.Contains(address) == true;

    private static FormatException OutsideOf(IPNetwork? insecure) =>
        new($"{LoopbackOnly} and on those of {Settings.InsecureNetwork.Option} {insecure}".TrimEnd());

    /// <summary>
    /// Returns a name in the form of requests; null if it is invalid. <c>*</c> alone is invalid, because it would allow
    /// requests from every web page.
    /// </summary>
    private static string? HostOf(string text)
    {
        const string Below = "*.";
        var isBelow = text.StartsWith(Below, StringComparison.Ordinal);
        var name = isBelow ? text[Below.Length..] : text;
        try
        {
            return Uri.CheckHostName(name) switch
            {
                UriHostNameType.Dns when name.Length <= MaxHostLength => (isBelow ? Below : "")
                    + new IdnMapping().GetAscii(name),
                UriHostNameType.IPv4 when !isBelow => name,
                UriHostNameType.IPv6 when !isBelow => $"[{IPAddress.Parse(name)}]",
                _ => null,
            };
        }
        catch (ArgumentException)
        {
            return null; // too long in its ASCII form
        }
    }
}
