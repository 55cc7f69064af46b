using System.Globalization;
using System.Net;
using GrainDb.Api.Requests;
using GrainDb.Engine.Backups;
using GrainDb.Engine.Replication;
using GrainDb.Engine.State;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Sagas.Http;
using GrainDb.Interfaces.Keys;
using GrainDb.Membership.Starting;
using static GrainDb.Membership.Starting.NodeAddressing;
using static GrainDb.Silo.Configuration.SettingRules;

namespace GrainDb.Silo.Configuration;

/// <summary>
/// Declares every setting once, with its option, help and checks. A test compares <c>docs/operations/settings.md</c>
/// with this list. CONTRIBUTING.md has the steps for a new setting.
/// </summary>
public static class Settings
{
    private const string OnlyOwn =
        "only for the cluster's own membership, so not with --membership file:, postgres: or redis:";

    public static readonly Setting<int> Nodes = new("Nodes", SettingScope.Embedded, Integer(1, 16))
    {
        Option = "--nodes",
        Placeholder = "N",
        Default = "3",
        Help = "nodes node1..nodeN in this process, 1 to 16; without it a data directory keeps its number",
    };

    public static readonly Setting<IReadOnlyList<string>> Regions = new("Regions", SettingScope.Embedded, text =>
        RegionNames(text.Value)
    )
    {
        Option = "--regions",
        Placeholder = "A,B,C",
        Default = "",
        Format = Joined,
        Help =
            "regions in this process, each with its own HTTP port: that of --http and the following ones.\n"
            + "Then --nodes counts the nodes of each region, and is 1 at first",
    };

    public static readonly Setting<TimeSpan> RegionDelay = new("RegionDelay", SettingScope.Embedded, text =>
        Delay(text.Value, hasRegions: text.Others.Get(Regions).Count > 0)
    )
    {
        Option = "--region-delay",
        Placeholder = "TIME",
        Default = "0ms",
        Format = delay => string.Create(CultureInfo.InvariantCulture, $"{delay.TotalMilliseconds}ms"),
        Help = "what a message takes from one of these regions to another, as in 40ms",
    };

    public static readonly Setting<string> Data = new("Data", SettingScope.Both, text => FullPath(text.Value))
    {
        Option = "--data",
        Placeholder = "DIR",
        Default = "./data",
        Help = "data directory; a node uses the directory of its name in it",
    };

    public static readonly Setting<string> Node = new("Node", SettingScope.Node, text => Name(text.Value))
    {
        Option = "--node",
        Placeholder = "NAME",
        Help = "stable name of this node: 1 to 64 of a-z A-Z 0-9 - _ .",
    };

    public static readonly Setting<MembershipChoice> Membership = new("Membership", SettingScope.Node, text =>
        MembershipTable(text.Value)
    )
    {
        Option = "--membership",
        Placeholder = "M",
        MayBeSecret = true,
        Format = membership => membership.Redacted,
        Default = "own",
        Help = "own | file:DIR | postgres:CONNECTION | redis:CONNECTION",
    };

    public static readonly Setting<IReadOnlyList<string>> Bootstrap = new("Bootstrap", SettingScope.Node, text =>
        !IsOwn(text.Others)
            ? BootstrapNodes(text.Value)
            : Unused(text, "needs --membership with file:, postgres: or redis:")
    )
    {
        Option = "--bootstrap",
        Placeholder = "A,B,C",
        DefaultFor = others => IsOwn(others) ? "" : null,
        Format = Joined,
        Help =
            "with file:, postgres: or redis: the 1, 3, 5 or 7 nodes that create the database; "
            + "the same list on every node",
    };

    public static readonly Setting<IReadOnlyList<string>> Join = new("Join", SettingScope.Node, text =>
        IsOwn(text.Others) ? ClusterAddresses(text.Value) : Unused(text, OnlyOwn)
    )
    {
        Option = "--join",
        Placeholder = "HOST[:PORT],...",
        Default = "",
        Format = Joined,
        Help = "one or more nodes of the cluster to join",
    };

    public static readonly Setting<string?> TokenFile = new("TokenFile", SettingScope.Node, text =>
        IsOwn(text.Others) ? OptionalFile(text.Value) : Unused(text, OnlyOwn).SingleOrDefault()
    )
    {
        Option = "--token-file",
        Placeholder = "FILE",
        Default = "",
        Help = "file with a join token; needed until the node has joined",
    };

    public static readonly Setting<int> ClusterPort = new(
        "ClusterPort",
        SettingScope.Node,
        Integer(0, IPEndPoint.MaxPort)
    )
    {
        Option = "--cluster-port",
        Placeholder = "PORT",
        Default = $"{DefaultClusterPort}",
        Help = "port for joining and for the cluster's own membership, 0 for any free one",
    };

    public static readonly Setting<IPNetwork?> InsecureNetwork = new("InsecureNetwork", SettingScope.Node, text =>
        PrivateNetwork(text.Value)
    )
    {
        Option = "--insecure-network",
        Placeholder = "N",
        Default = "",
        Help =
            "also permits addresses of this private network, as in 10.0.0.0/24. DANGEROUS: there is no\n"
            + "authentication, so every machine there can read and change all data",
    };

    public static readonly Setting<HttpBinding> Http = new("Http", SettingScope.Both, text => HttpAddress(text.Value))
    {
        Option = "--http",
        Placeholder = "URL",
        Default = "http://localhost:8080",
        DefaultOfNode = "http://127.0.0.1:8080",
        DefaultFor = others =>
            IsOwn(others) && others.Get(Advertise!).Address is var own && !IPAddress.IsLoopback(own)
                ? $"https://{new IPEndPoint(own, 8080)}"
                : null,
        Format = http => http.Url,
        Help =
            "address of the HTTP API, http:// or https://; off loopback it requires API keys. With the\n"
            + "cluster's own membership and --advertise off loopback it is https://ADVERTISE:8080",
    };

    public static readonly Setting<string?> TlsCertificate = new("TlsCertificate", SettingScope.Both, text =>
        TlsFile(text.Value, text.Others.Get(Http), isRequired: !IsOwn(text.Others))
    )
    {
        Option = "--tls-cert",
        Placeholder = "FILE",
        Default = "",
        Help = "certificate and chain for HTTPS, as PEM, in place of the cluster's; read again when it changes",
    };

    public static readonly Setting<string?> TlsKey = new("TlsKey", SettingScope.Both, text =>
        TlsFile(text.Value, text.Others.Get(Http), isRequired: false)
    )
    {
        Option = "--tls-key",
        Placeholder = "FILE",
        Default = "",
        Help = "its private key, as PEM, unless that is in the same file",
    };

    public static readonly Setting<string> Auth = new("Auth", SettingScope.Both, OneOf("auto", "keys"))
    {
        Option = "--auth",
        Placeholder = "MODE",
        Default = "auto",
        Help = "keys: require API keys also on loopback and in --insecure-network",
    };

    public static readonly Setting<string> Probes = new("Probes", SettingScope.Both, OneOf("auto", "open"))
    {
        Option = "--probes",
        Placeholder = "MODE",
        Default = "auto",
        Help = "open: /health needs no API key even where other routes do",
    };

    public static readonly Setting<string?> NewAdminKey = new("NewAdminKey", SettingScope.Both, text =>
        OptionalFile(text.Value)
    )
    {
        Option = "--new-admin-key",
        Placeholder = "FILE",
        Default = "",
        Help = "create one more admin key and write it to FILE, unless FILE exists",
    };

    public static readonly Setting<IReadOnlyList<string>> AllowedHosts = new("AllowedHosts", SettingScope.Both, text =>
        HostNames(text.Value)
    )
    {
        Option = "--allowed-hosts",
        Placeholder = "A,B",
        Default = "",
        Format = Joined,
        Help = "further host names of this server, as in db.internal,*.db.example",
    };

    public static readonly Setting<OwnHost> Advertise = new("Advertise", SettingScope.Node, text =>
        OwnAddress(text.Value, text.Others.Find(InsecureNetwork), IsOwn(text.Others))
    )
    {
        Option = "--advertise",
        Placeholder = "HOST",
        Default = "127.0.0.1",
        Format = host => host.Name,
        Help =
            "address or name of this host for other nodes; with file:, postgres: or redis: "
            + "only loopback,\nor in --insecure-network",
    };

    public static readonly Setting<int> SiloPort = new("SiloPort", SettingScope.Node, Integer(0, IPEndPoint.MaxPort))
    {
        Option = "--silo-port",
        Placeholder = "PORT",
        Default = "11111",
        Help = "port for other nodes, 0 for any free one",
    };

    public static readonly Setting<int> GatewayPort = new(
        "GatewayPort",
        SettingScope.Node,
        Integer(0, IPEndPoint.MaxPort)
    )
    {
        Option = "--gateway-port",
        Placeholder = "PORT",
        Default = "30000",
        Help = "port for Orleans clients, 0 for any free one",
    };

    public static readonly Setting<string> Region = new("Region", SettingScope.Node, text => Name(text.Value))
    {
        Option = "--region",
        Placeholder = "NAME",
        Default = MemberOptions.DefaultRegion,
        Help = "region of this node; with the cluster's own membership each region has its own list of nodes",
    };

    public static readonly Setting<bool> Witness = new("Witness", SettingScope.Node, text => Flag(text.Value))
    {
        Option = "--witness",
        IsFlag = true,
        Default = "false",
        Format = isWitness => isWitness ? "true" : "false",
        Help = "this node holds no keys; it only votes, as a third region beside two",
    };

    public static readonly Setting<double> Weight = new("Weight", SettingScope.Node, text => Capacity(text.Value))
    {
        Option = "--weight",
        Placeholder = "W",
        Default = "1",
        Help = "relative capacity, above 0, at most 1000",
    };

    /// <summary>An embedded cluster always has the default name.</summary>
    public static readonly Setting<string> ClusterId = new("ClusterId", SettingScope.Node, text => Name(text.Value))
    {
        Option = "--cluster-id",
        Placeholder = "ID",
        Default = "graindb",
        Help = "name of the cluster",
    };

    public static readonly Setting<int> MaxValueBytes = new(
        "MaxValueBytes",
        SettingScope.Both,
        Integer(1, KeyLimits.AbsoluteMaxValueBytes)
    )
    {
        Default = $"{KeyLimits.DefaultMaxValueBytes}",
        Apply = (node, bytes) => node.MaxValueBytes = bytes,
    };

    public static readonly Setting<bool> ClocksMayFreeze = new("ClocksMayFreeze", SettingScope.Both, text =>
        Flag(text.Value)
    )
    {
        Default = "false",
        Format = mayFreeze => mayFreeze ? "true" : "false",
        Apply = (node, mayFreeze) => node.ClocksMayFreeze = mayFreeze,
    };

    public static readonly Setting<int> RetainedLogMegabytes = new(
        "RetainedLogMegabytes",
        SettingScope.Both,
        Integer(1, 1 << 20)
    )
    {
        Default = $"{ReplicationOptions.Default.MaxRetainedBytes >> 20}",
    };

    public static readonly Setting<int> SnapshotMegabytesPerSecond = new(
        "SnapshotMegabytesPerSecond",
        SettingScope.Both,
        Integer(1, 1 << 14)
    )
    {
        Default = $"{ReplicationOptions.Default.MaxSnapshotBytesPerSecond >> 20}",
    };

    public static readonly Setting<int> CheckpointMegabytesPerSecond = new(
        "CheckpointMegabytesPerSecond",
        SettingScope.Both,
        Integer(1, 1 << 14)
    )
    {
        Default = $"{StorageOptions.DefaultCheckpointBytesPerSecond >> 20}",
    };

    /// <summary>Zero stands for <c>auto</c>, which depends on the memory that the process may use.</summary>
    public static readonly Setting<int> MemoryMegabytes = new("MemoryMegabytes", SettingScope.Both, text =>
        text.Value == "auto" ? 0 : Integer(1, 1 << 24)(text)
    )
    {
        Default = "auto",
        Format = megabytes => megabytes == 0 ? "auto" : megabytes.ToString(CultureInfo.InvariantCulture),
    };

    public static readonly Setting<string?> Backups = new("Backups", SettingScope.Both, text => BackupPlace(text.Value))
    {
        Option = "--backups",
        Placeholder = "DIR",
        Default = "",
        MayBeSecret = true,
        Help =
            "directory of backups, s3://BUCKET/PREFIX or azure://CONTAINER/PREFIX; without it the\n"
            + "server neither backs up nor restores",
        Apply = (node, place) => node.BackupDirectory = place,
    };

    public static readonly Setting<TimeSpan?> BackupEvery = new("BackupEvery", SettingScope.Both, text =>
        text.Value.Length == 0 ? null
        : text.Others.Get(Backups) is null ? throw new FormatException($"needs {Backups.Option}")
        : BackupTime(text)
    )
    {
        Option = "--backup-every",
        Placeholder = "TIME",
        Default = "",
        Format = every => Duration.Format(every!.Value),
        Help = "take a backup so often, as in 5m",
        Apply = (node, time) => node.BackupEvery = time,
    };

    public static readonly Setting<TimeSpan> BackupFullEvery = new("BackupFullEvery", SettingScope.Both, BackupTime)
    {
        Option = "--backup-full-every",
        Placeholder = "T",
        Default = Duration.Format(BackupSchedule.DefaultFullEvery),
        Format = Duration.Format,
        Help = "how often one of these is full; the others have only the changes",
        Apply = (node, time) => node.BackupFullEvery = time,
    };

    public static readonly Setting<TimeSpan> BackupKeep = new("BackupKeep", SettingScope.Both, BackupTime)
    {
        Option = "--backup-keep",
        Placeholder = "TIME",
        Default = Duration.Format(BackupSchedule.DefaultKeep),
        Format = Duration.Format,
        Help = "delete those that only older moments need",
        Apply = (node, time) => node.BackupKeep = time,
    };

    public static readonly Setting<string?> S3Endpoint = new("S3Endpoint", SettingScope.Both, text =>
        BucketAddress.CheckEndpoint(text.Value)
    )
    {
        Option = "--s3-endpoint",
        Placeholder = "URL",
        Default = "",
        MayBeSecret = true,
        Help = "the store of an s3:// address, if it is not AWS",
        Apply = (node, url) => node.S3Endpoint = url,
    };

    public static readonly Setting<string?> S3Region = new("S3Region", SettingScope.Both, text =>
        BucketAddress.CheckRegion(text.Value)
    )
    {
        Option = "--s3-region",
        Placeholder = "NAME",
        Default = "",
        Help = "the region of its bucket, in place of AWS_REGION",
        Apply = (node, region) => node.S3Region = region,
    };

    public static readonly Setting<string?> S3Encryption = new("S3Encryption", SettingScope.Both, text =>
        ServerSideEncryption.Parse(text.Value, text.Others.Get(Backups))?.ToString()
    )
    {
        Option = "--s3-encryption",
        Placeholder = "HOW",
        Default = "",
        MayBeSecret = true,
        Help = "have the store encrypt new backups: AES256, aws:kms or aws:kms=KEY",
        Apply = (node, how) => node.S3Encryption = how,
    };

    public static readonly Setting<int> BackupMegabytesPerSecond = new(
        "BackupMegabytesPerSecond",
        SettingScope.Both,
        Integer(1, 1 << 14)
    )
    {
        Default = $"{NodeOptions.DefaultBackupBytesPerSecond >> 20}",
        Apply = (node, megabytes) => node.BackupBytesPerSecond = (long)megabytes << 20,
    };

    public static readonly Setting<int> MaxRangeMegabytes = new(
        "MaxRangeMegabytes",
        SettingScope.Both,
        Integer(1, 1 << 14)
    )
    {
        Default = $"{NodeOptions.DefaultMaxRangeBytes >> 20}",
        Apply = (node, megabytes) => node.MaxRangeBytes = (long)megabytes << 20,
    };

    public static readonly Setting<double> SplitAboveCores = new("SplitAboveCores", SettingScope.Both, text =>
        text.Value == "0" ? 0 : Capacity(text.Value)
    )
    {
        Default = "1",
        Apply = (node, cores) => node.SplitAboveCores = cores,
    };

    public static readonly Setting<IReadOnlySet<string>> SagaTargets = new("SagaTargets", SettingScope.Both, text =>
        SagaServiceRules.ReadTargets(text.Value)
    )
    {
        Default = "",
        MayBeSecret = true,
        Format = targets => Joined(targets.Order(StringComparer.Ordinal)),
        Apply = (node, targets) => node.SagaHttp = node.SagaHttp with { AllowedTargets = targets },
    };

    public static readonly Setting<IReadOnlyList<HttpServiceOptions>> SagaServices = new(
        "SagaServices",
        SettingScope.Both,
        text => SagaServiceRules.ReadServices(text.Section, text.Others.Get(SagaTargets))
    )
    {
        Default = "",
        Format = services => Joined(services.Select(service => service.Name)),
        Apply = (node, services) => node.SagaHttp = node.SagaHttp with { Services = services },
    };

    public static readonly Setting<int> IdempotencySeconds = new(
        "IdempotencySeconds",
        SettingScope.Both,
        Integer(1, 24 * 60 * 60)
    )
    {
        Default = $"{(int)IdempotencyBounds.Default.Guarantee.TotalSeconds}",
        Apply = (node, time) => node.Idempotency = node.Idempotency with { Guarantee = TimeSpan.FromSeconds(time) },
    };

    public static readonly Setting<int> IdempotencyMegabytes = new(
        "IdempotencyMegabytes",
        SettingScope.Both,
        Integer(1, 2048)
    )
    {
        Default = $"{IdempotencyBounds.Default.RoomBytes >> 20}",
        DefaultFor = _ => $"{NodeOptions.DefaultIdempotency.RoomBytes >> 20}",
        Apply = (node, megabytes) => node.Idempotency = node.Idempotency with { RoomBytes = (long)megabytes << 20 },
    };

    public static readonly Setting<int> SagaRetentionHours = new(
        "SagaRetentionHours",
        SettingScope.Both,
        Integer(1, 10 * 365 * 24)
    )
    {
        Default = $"{7 * 24}",
        Apply = (node, hours) => node.SagaRetention = TimeSpan.FromHours(hours),
    };

    /// <summary>Shorter than a restart takes would move ranges for nothing.</summary>
    public static readonly Setting<int> DeadNodeMinutes = new(
        "DeadNodeMinutes",
        SettingScope.Both,
        Integer(1, 30 * 24 * 60)
    )
    {
        Default = "5",
        Apply = (node, minutes) => node.DeadNodeTimeout = TimeSpan.FromMinutes(minutes),
    };

    /// <summary>
    /// Zero stands for <c>auto</c>, which depends on whether the database has several regions at the time.
    /// </summary>
    public static readonly Setting<int> StaleKeySeconds = new("StaleKeySeconds", SettingScope.Both, text =>
        text.Value == "auto" ? 0 : Integer(15, 365 * 24 * 60 * 60)(text)
    )
    {
        Default = "auto",
        Format = seconds => seconds == 0 ? "auto" : seconds.ToString(CultureInfo.InvariantCulture),
    };

    public static readonly Setting<LogLevel> LogLevel = new("LogLevel", SettingScope.Both, text => Level(text.Value))
    {
        Default = "Information",
    };

    public static readonly Setting<LogFormat> LogFormat = new("LogFormat", SettingScope.Both, text =>
        Format(text.Value)
    )
    {
        Default = "line",
        Format = format => format == Configuration.LogFormat.Json ? "json" : "line",
    };

    public static readonly Setting<Uri?> OtlpEndpoint = new("OtlpEndpoint", SettingScope.Both, text =>
        Collector(text.Value)
    )
    {
        Default = "",
        Format = url => url!.GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped),
    };

    /// <summary>All settings. The parser of a setting can use the values of those before it.</summary>
    public static readonly IReadOnlyList<Setting> All =
    [
        Nodes,
        Data,
        Node,
        Membership,
        Bootstrap,
        Join,
        TokenFile,
        InsecureNetwork,
        Advertise,
        Http,
        AllowedHosts,
        SiloPort,
        GatewayPort,
        ClusterPort,
        Region,
        Weight,
        ClusterId,
        Witness,
        Regions,
        RegionDelay,
        TlsCertificate,
        TlsKey,
        Auth,
        Probes,
        NewAdminKey,
        MaxValueBytes,
        ClocksMayFreeze,
        RetainedLogMegabytes,
        SnapshotMegabytesPerSecond,
        CheckpointMegabytesPerSecond,
        MemoryMegabytes,
        MaxRangeMegabytes,
        SplitAboveCores,
        SagaTargets,
        SagaServices,
        SagaRetentionHours,
        IdempotencySeconds,
        IdempotencyMegabytes,
        DeadNodeMinutes,
        StaleKeySeconds,
        Backups,
        BackupEvery,
        BackupFullEvery,
        BackupKeep,
        S3Endpoint,
        S3Region,
        S3Encryption,
        BackupMegabytesPerSecond,
        LogLevel,
        LogFormat,
        OtlpEndpoint,
    ];

    private static bool IsOwn(SettingValues values) => values.Find(Membership) is MembershipChoice.Own;

    private static string Joined(IEnumerable<string> names) => string.Join(',', names);
}
