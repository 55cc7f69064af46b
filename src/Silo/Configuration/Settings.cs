using System.Globalization;
using System.Net;
using GrainDb.Engine.Backups;
using GrainDb.Engine.Replication;
using GrainDb.Engine.State;
using GrainDb.Grains.Node;
using GrainDb.Grains.Sagas.Http;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Values;
using GrainDb.Membership.Starting;
using static GrainDb.Membership.Starting.NodeAddressing;
using static GrainDb.Silo.Configuration.SettingRules;

namespace GrainDb.Silo.Configuration;

/// <summary>
/// Declares every setting once, with its option, help and checks. The tables of <c>docs/operations/settings.md</c> are
/// generated from this list. CONTRIBUTING.md has the steps for a new setting.
/// </summary>
internal static class Settings
{
    private const string OnlyOwn =
        "only for the cluster's own membership, so not with --membership file:, postgres: or redis:";

    public static readonly Setting<int> Nodes = new("Nodes", SettingScope.Embedded, Integer(1, 16))
    {
        Option = "--nodes",
        Placeholder = "N",
        Default = "3",
        Help = "nodes node1..nodeN in this process, 1 to 16; without it a data directory keeps its number",
        Meaning =
            "A data directory remembers its number of nodes. If you give another, nodes are added or removed. "
            + "With `Regions` this counts the nodes of each region, is 1 at first, and can only grow.",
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
        Meaning = "Up to 8 names, as in `eu,us,ap`: [regions in one process](regions.md#in-one-process).",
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
        Meaning =
            "How long a message takes from one of these regions to another, one way. At most `200ms`, because "
            + "with more a leader could not renew its lease before it runs out.",
    };

    public static readonly Setting<string> Data = new("Data", SettingScope.Both, text => FullPath(text.Value))
    {
        Option = "--data",
        Placeholder = "DIR",
        Default = "./data",
        Help = "data directory; a node uses the directory of its name in it",
        Meaning = "A writable directory. Each node keeps its data in a subdirectory with its name.",
    };

    public static readonly Setting<string> Node = new("Node", SettingScope.Node, text => Name(text.Value))
    {
        Option = "--node",
        Placeholder = "NAME",
        Help = "stable name of this node: 1 to 64 of a-z A-Z 0-9 - _ .",
        Meaning =
            "The node's name, which must stay the same across restarts: 1 to 64 of `a-z A-Z 0-9 - _ .`, not "
            + "beginning with a dot.",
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
        Meaning =
            "`own`: [the nodes keep it](cluster.md). Or [elsewhere](membership.md): `file:DIR`, "
            + "`postgres:CONNECTION`, `redis:CONNECTION`.",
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
        Meaning =
            "Only without `own`: the 1, 3, 5 or 7 nodes that create the database. Give every node the same list "
            + "in the same order, also at later starts and after you have added or removed nodes.",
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
        Meaning =
            "With `own`: nodes of the cluster to join, as `HOST` or `HOST:CLUSTERPORT`, separated by commas. "
            + "Names are resolved at each attempt.",
    };

    public static readonly Setting<string?> TokenFile = new("TokenFile", SettingScope.Node, text =>
        IsOwn(text.Others) ? OptionalFile(text.Value) : Unused(text, OnlyOwn).SingleOrDefault()
    )
    {
        Option = "--token-file",
        Placeholder = "FILE",
        Default = "",
        Help = "file with a join token; needed until the node has joined",
        Meaning =
            "With `own`: a file with a [join token](cluster.md#tokens). Only a node without a valid certificate "
            + "reads it.",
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
        Meaning = "With `own`, this is the port for joining and for the membership. 0 takes a free port.",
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
        Meaning =
            "A private network, as in `10.0.0.0/24`, in which the node serves without API keys. Read "
            + "[security](security.md#between-nodes) first.",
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
        Meaning =
            "`http://` or `https://` with `localhost` or an IP address; port 0 takes a free port. At any other "
            + "address than loopback, requests need [API keys](security.md). In a [cluster on several "
            + "hosts](cluster.md), where `Membership` is `own` and `Advertise` is not loopback, the default is "
            + "`https://ADVERTISE:8080`.",
    };

    public static readonly Setting<string?> TlsCertificate = new("TlsCertificate", SettingScope.Both, text =>
        TlsFile(text.Value, text.Others.Get(Http), isRequired: !IsOwn(text.Others))
    )
    {
        Option = "--tls-cert",
        Placeholder = "FILE",
        Default = "",
        Help = "certificate and chain for HTTPS, as PEM, in place of the cluster's; read again when it changes",
        Meaning =
            "PEM file with the certificate and its chain, for [HTTPS](security.md#https). Without it, a node "
            + "whose `Membership` is `own` uses the certificate that its cluster has issued.",
    };

    public static readonly Setting<string?> TlsKey = new("TlsKey", SettingScope.Both, text =>
        TlsFile(text.Value, text.Others.Get(Http), isRequired: false)
    )
    {
        Option = "--tls-key",
        Placeholder = "FILE",
        Default = "",
        Help = "its private key, as PEM, unless that is in the same file",
        Meaning = "PEM file with its private key, unless that is in the same file.",
    };

    public static readonly Setting<string> Auth = new("Auth", SettingScope.Both, OneOf("auto", "keys"))
    {
        Option = "--auth",
        Placeholder = "MODE",
        Default = "auto",
        Help = "keys: require API keys also on loopback and in --insecure-network",
        Meaning =
            "`auto` requires API keys wherever other machines can connect. `keys` requires them also on loopback "
            + "and in `InsecureNetwork`.",
    };

    public static readonly Setting<string> Probes = new("Probes", SettingScope.Both, OneOf("auto", "open"))
    {
        Option = "--probes",
        Placeholder = "MODE",
        Default = "auto",
        Help = "open: /health needs no API key even where other routes do",
        Meaning = "With `open`, `/health/…` needs no API key even where other routes do.",
    };

    public static readonly Setting<string?> NewAdminKey = new("NewAdminKey", SettingScope.Both, text =>
        OptionalFile(text.Value)
    )
    {
        Option = "--new-admin-key",
        Placeholder = "FILE",
        Default = "",
        Help = "create one more admin key and write it to FILE, unless FILE exists",
        Meaning =
            "A file for [one more admin key](security.md#if-the-admin-key-is-lost), which is created unless the "
            + "file exists.",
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
        Meaning =
            "At most 256 further names of this server, as in `db.internal,*.db.example` ([security](security.md)).",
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
        Meaning =
            "The address or host name under which other nodes reach this one. Without `own` it must be a "
            + "loopback address, or lie in `InsecureNetwork`.",
    };

    public static readonly Setting<int> SiloPort = new("SiloPort", SettingScope.Node, Integer(0, IPEndPoint.MaxPort))
    {
        Option = "--silo-port",
        Placeholder = "PORT",
        Default = "11111",
        Help = "port for other nodes, 0 for any free one",
        Meaning = "The port for other nodes. 0 takes a free port.",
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
        Meaning = "The port for Orleans clients. 0 takes a free port.",
    };

    public static readonly Setting<string> Region = new("Region", SettingScope.Node, text => Name(text.Value))
    {
        Option = "--region",
        Placeholder = "NAME",
        Default = MemberOptions.DefaultRegion,
        Help = "region of this node; with the cluster's own membership each region has its own list of nodes",
        Meaning =
            "The name of the node's [region](regions.md). The database stores it when the node first joins. With "
            + "`own`, a later start with another region is refused.",
    };

    public static readonly Setting<bool> Witness = new("Witness", SettingScope.Node, text => Flag(text.Value))
    {
        Option = "--witness",
        IsFlag = true,
        Default = "false",
        Format = isWitness => isWitness ? "true" : "false",
        Help = "this node holds no keys; it only votes, as a third region beside two",
        Meaning =
            "`true`, or the option without a value: the node is a [witness](regions.md#a-witness). The database "
            + "stores it when the node first joins, and ignores later values.",
    };

    public static readonly Setting<double> Weight = new("Weight", SettingScope.Node, text => Capacity(text.Value))
    {
        Option = "--weight",
        Placeholder = "W",
        Default = "1",
        Help = "relative capacity, above 0, at most 1000",
        Meaning =
            "Above 0, at most 1000. A node with twice the weight gets twice the share of the data. The database "
            + "stores it when the node first joins; [change it there](nodes.md#give-a-node-more-or-less-data) "
            + "later.",
    };

    /// <summary>An embedded cluster always has the default name.</summary>
    public static readonly Setting<string> ClusterId = new("ClusterId", SettingScope.Node, text => Name(text.Value))
    {
        Option = "--cluster-id",
        Placeholder = "ID",
        Default = "graindb",
        Help = "name of the cluster",
        Meaning =
            "A name. Nodes of different clusters refuse each other. With `own` it has no effect, because "
            + "certificates tell clusters apart.",
    };

    public static readonly Setting<int> MaxValueBytes = new(
        "MaxValueBytes",
        SettingScope.Both,
        Integer(1, KeyLimits.AbsoluteMaxValueBytes)
    )
    {
        Default = $"{KeyLimits.DefaultMaxValueBytes}",
        Apply = (node, bytes) => node.MaxValueBytes = bytes,
        Meaning =
            "The largest value that a client may store. The database's own records may be larger. It must be the "
            + "same on every node.",
    };

    public static readonly Setting<bool> ClocksMayFreeze = new("ClocksMayFreeze", SettingScope.Both, text =>
        Flag(text.Value)
    )
    {
        Default = "false",
        Format = mayFreeze => mayFreeze ? "true" : "false",
        Apply = (node, mayFreeze) => node.ClocksMayFreeze = mayFreeze,
        Meaning =
            "`true` on a host that [freezes the machine with all its "
            + "clocks](clocks.md#machines-that-are-suspended-or-frozen). Reads and transactions then cost a round "
            + "trip more.",
    };

    public static readonly Setting<int> RetainedLogMegabytes = new(
        "RetainedLogMegabytes",
        SettingScope.Both,
        Integer(1, 1 << 20)
    )
    {
        Default = $"{ReplicationOptions.Default.MaxRetainedBytes >> 20}",
        Meaning =
            "How much of a range's log the leader keeps for a replica that is down or behind. A replica that "
            + "lacks more may get a snapshot instead, and so may one that was silent for 30 s.",
    };

    public static readonly Setting<int> SnapshotMegabytesPerSecond = new(
        "SnapshotMegabytesPerSecond",
        SettingScope.Both,
        Integer(1, 1 << 14)
    )
    {
        Default = $"{ReplicationOptions.Default.MaxSnapshotBytesPerSecond >> 20}",
        Meaning =
            "How fast a snapshot of one range is sent to one replica. Lower it when a returning node slows the "
            + "others down.",
    };

    public static readonly Setting<int> CheckpointMegabytesPerSecond = new(
        "CheckpointMegabytesPerSecond",
        SettingScope.Both,
        Integer(1, 1 << 14)
    )
    {
        Default = $"{StorageOptions.DefaultCheckpointBytesPerSecond >> 20}",
        Meaning =
            "How fast all checkpoints of the process together are written. Under heavy writing the limit rises "
            + "to four times the rate at which the logs grow. Checkpoints that an operator asks for, or that take "
            + "an idle range out of memory, run at full speed.",
    };

    /// <summary>Zero stands for <c>auto</c>, which depends on the memory that the process may use.</summary>
    public static readonly Setting<int> MemoryMegabytes = new("MemoryMegabytes", SettingScope.Both, text =>
        text.Value == "auto" ? 0 : Integer(1, 1 << 24)(text)
    )
    {
        Default = "auto",
        Format = megabytes => megabytes == 0 ? "auto" : megabytes.ToString(CultureInfo.InvariantCulture),
        Meaning =
            "The [memory for the data](memory.md#the-budget) of all nodes in the process. What does not fit is "
            + "read from disk. `auto` is about half of the memory that the process may use.",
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
        Meaning =
            "The directory of [backups](backup.md), `s3://BUCKET/PREFIX` or "
            + "[`azure://CONTAINER/PREFIX`](scheduled-backups.md#azure-blob-storage). Without it the node neither "
            + "backs up nor restores.",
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
        Format = every => DurationText.Format(every!.Value),
        Help = "take a backup so often, as in 5m",
        Apply = (node, time) => node.BackupEvery = time,
        Meaning = "`10s` to `3650d`. The time between [scheduled backups](scheduled-backups.md).",
    };

    public static readonly Setting<TimeSpan> BackupFullEvery = new("BackupFullEvery", SettingScope.Both, BackupTime)
    {
        Option = "--backup-full-every",
        Placeholder = "T",
        Default = DurationText.Format(BackupSchedule.DefaultFullEvery),
        Format = DurationText.Format,
        Help = "how often one of these is full; the others have only the changes",
        Apply = (node, time) => node.BackupFullEvery = time,
        Meaning = "`10s` to `3650d`. The time between the full ones.",
    };

    public static readonly Setting<TimeSpan> BackupKeep = new("BackupKeep", SettingScope.Both, BackupTime)
    {
        Option = "--backup-keep",
        Placeholder = "TIME",
        Default = DurationText.Format(BackupSchedule.DefaultKeep),
        Format = DurationText.Format,
        Help = "delete those that only older moments need",
        Apply = (node, time) => node.BackupKeep = time,
        Meaning =
            "`10s` to `3650d`. Every moment that young stays restorable. A shorter value [takes effect after a "
            + "day](scheduled-backups.md#what-it-deletes).",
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
        Meaning = "URL of the [store](scheduled-backups.md#s3), if it is not AWS.",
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
        Meaning = "The bucket's region, in place of `AWS_REGION`.",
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
        Meaning =
            "`AES256`, `aws:kms`, `aws:kms:dsse`, or one of the last two with `=KEY`. The store then [encrypts "
            + "new backups](scheduled-backups.md#have-s3-encrypt-the-backups) in this way.",
    };

    public static readonly Setting<int> BackupMegabytesPerSecond = new(
        "BackupMegabytesPerSecond",
        SettingScope.Both,
        Integer(1, 1 << 14)
    )
    {
        Default = $"{NodeOptions.DefaultBackupBytesPerSecond >> 20}",
        Apply = (node, megabytes) => node.BackupBytesPerSecond = (long)megabytes << 20,
        Meaning = "How fast this node runs a [backup or restore](backup.md).",
    };

    public static readonly Setting<int> MaxRangeMegabytes = new(
        "MaxRangeMegabytes",
        SettingScope.Both,
        Integer(1, 1 << 14)
    )
    {
        Default = $"{NodeOptions.DefaultMaxRangeBytes >> 20}",
        Apply = (node, megabytes) => node.MaxRangeBytes = (long)megabytes << 20,
        Meaning =
            "A range of a strong keyspace is split in the middle when it grows above this size. The size is that "
            + "of its keys and values, plus that of its remembered idempotency keys, which can at most double it.",
    };

    public static readonly Setting<double> SplitAboveCores = new("SplitAboveCores", SettingScope.Both, text =>
        text.Value == "0" ? 0 : Capacity(text.Value)
    )
    {
        Default = "1",
        Apply = (node, cores) => node.SplitAboveCores = cores,
        Meaning =
            "At most 1000, or 0 for never. A range whose requests keep more processor cores busy than this for "
            + "30 s is split so that each part gets half of the requests. It is not split if most requests are for "
            + "one key, since that would not help.",
    };

    public static readonly Setting<IReadOnlySet<string>> SagaTargets = new("SagaTargets", SettingScope.Both, text =>
        SagaServiceRules.ReadTargets(text.Value)
    )
    {
        Default = "",
        MayBeSecret = true,
        Format = targets => Joined(targets.Order(StringComparer.Ordinal)),
        Apply = (node, targets) => node.SagaHttp = node.SagaHttp with { AllowedTargets = targets },
        Meaning = "The addresses that [the services of sagas](#services-for-sagas) may have.",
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
        Meaning = "The [services that sagas may call](#services-for-sagas).",
    };

    public static readonly Setting<int> IdempotencySeconds = new(
        "IdempotencySeconds",
        SettingScope.Both,
        Integer(1, 24 * 60 * 60)
    )
    {
        Default = $"{(int)IdempotencyBounds.Default.Guarantee.TotalSeconds}",
        Apply = (node, time) => node.Idempotency = node.Idempotency with { Guarantee = TimeSpan.FromSeconds(time) },
        Meaning =
            "How long an `Idempotency-Key` is [certainly "
            + "remembered](../reference/idempotency-keys.md#how-long-a-key-is-remembered). If nodes differ, the "
            + "value of the node that carries the request out counts.",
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
        Meaning =
            "How much memory one replica may use for [the idempotency keys that it must "
            + "remember](../reference/idempotency-keys.md#how-much-memory-they-take). The default is lowered to a "
            + "sixteenth of the .NET heap's limit if that is less. If nodes differ, a range of a strong keyspace "
            + "follows its leader's value.",
    };

    public static readonly Setting<int> SagaRetentionHours = new(
        "SagaRetentionHours",
        SettingScope.Both,
        Integer(1, 10 * 365 * 24)
    )
    {
        Default = $"{7 * 24}",
        Apply = (node, hours) => node.SagaRetention = TimeSpan.FromHours(hours),
        Meaning =
            "A saga that ended longer ago is deleted, with its history and the records that services have kept "
            + "of its steps. It must be the same on every node.",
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
        Meaning =
            "A node that is down for longer loses its replicas to [other nodes](nodes.md). It must be the same "
            + "on every node.",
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
        Meaning =
            "How long a node that is [cut off](security.md#a-node-that-is-cut-off) accepts the API keys that it "
            + "knows. `auto` is five minutes, and 24 hours with several regions.",
    };

    public static readonly Setting<LogLevel> LogLevel = new("LogLevel", SettingScope.Both, text => Level(text.Value))
    {
        Default = "Information",
        Meaning =
            "The lowest level that GrainDb logs. Everything else logs from `Warning` on, but for failed "
            + "connections between nodes: set `Logging:LogLevel:Orleans.Messaging` to see them.",
    };

    public static readonly Setting<LogFormat> LogFormat = new("LogFormat", SettingScope.Both, text =>
        Format(text.Value)
    )
    {
        Default = "line",
        Format = format => format == Configuration.LogFormat.Json ? "json" : "line",
        Meaning = "`line` or `json`.",
    };

    public static readonly Setting<Uri?> OtlpEndpoint = new("OtlpEndpoint", SettingScope.Both, text =>
        Collector(text.Value)
    )
    {
        Default = "",
        Format = url => url!.GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped),
        Meaning = "URL of an [OpenTelemetry collector](monitoring.md#opentelemetry).",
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
