using System.Net;
using GrainDb.Engine.Replication;
using GrainDb.Grains.Node;
using GrainDb.Membership.Starting;

namespace GrainDb.Silo.Configuration;

/// <summary>The checked settings of the server.</summary>
/// <param name="Values">The values by setting.</param>
internal abstract record ServerOptions(SettingValues Values)
{
    /// <summary>Data directory, absolute. A node uses the directory of its name in it.</summary>
    public string DataDirectory => Values.Get(Settings.Data);

    /// <summary>Address and port of HTTP.</summary>
    public HttpBinding Http => Values.Get(Settings.Http);

    /// <summary>
    /// Whether HTTP requests need an API key. They do unless all addresses of the node are of loopback, or of the
    /// network that the operator has opened.
    /// </summary>
    public bool RequiresKeys =>
        Values.Get(Settings.Auth) == "keys"
        || !IsOpen(Http.Address)
        || !IsOpen(Values.Find(Settings.Advertise)?.Address);

    /// <summary>Whether health probes need no API key although other requests do.</summary>
    public bool HasOpenProbes => Values.Get(Settings.Probes) == "open";

    /// <summary>The file for one more admin key; null for none.</summary>
    public string? NewAdminKey => Values.Get(Settings.NewAdminKey);

    /// <summary>The PEM file of the certificate; null without HTTPS.</summary>
    public virtual string? TlsCertificate => Values.Get(Settings.TlsCertificate);

    /// <summary>The PEM file of its private key; null if that is in the certificate's file.</summary>
    public string? TlsKey => Values.Get(Settings.TlsKey);

    /// <summary>
    /// Further names of this server that requests can have in <c>Host</c>, besides loopback names and that of
    /// <see cref="Http"/>. <c>*.example.com</c> includes all names below it.
    /// </summary>
    public IReadOnlyList<string> AllowedHosts => Values.Get(Settings.AllowedHosts);

    /// <summary>Name of the cluster; nodes of different clusters refuse each other.</summary>
    public string ClusterId => Values.Get(Settings.ClusterId);

    public int MaxValueBytes => Values.Get(Settings.MaxValueBytes);

    public ReplicationOptions Replication =>
        ReplicationOptions.Default with
        {
            MaxRetainedBytes = Megabytes(Settings.RetainedLogMegabytes),
            MaxSnapshotBytesPerSecond = Megabytes(Settings.SnapshotMegabytesPerSecond),
        };

    public long CheckpointBytesPerSecond => Megabytes(Settings.CheckpointMegabytesPerSecond);

    /// <summary>The memory for the data of all nodes of the process together.</summary>
    public long MemoryBudgetBytes =>
        Megabytes(Settings.MemoryMegabytes) is > 0 and var given
            ? given
            : StorageOptions.DefaultBudgetOf(NodesInProcess);

    /// <summary>How many nodes share the limits of this process for memory and disk.</summary>
    internal virtual int NodesInProcess => 1;

    /// <summary>The memory for the requests that the process has under way.</summary>
    public long TransitBytes => new StorageOptions { MemoryBudgetBytes = MemoryBudgetBytes }.TransitBytes;

    /// <summary>Where backups are written and read; null for nowhere.</summary>
    public string? BackupDirectory => Values.Get(Settings.Backups);

    /// <summary>Lowest level of GrainDb's own log entries.</summary>
    public LogLevel LogLevel => Values.Get(Settings.LogLevel);

    public LogFormat LogFormat => Values.Get(Settings.LogFormat);

    /// <summary>The OpenTelemetry collector; null for none.</summary>
    public Uri? OtlpEndpoint => Values.Get(Settings.OtlpEndpoint);

    /// <summary>
    /// How long a node that is cut off accepts the API keys that it knows. A whole region must go on for longer than a
    /// single node.
    /// </summary>
    public TimeSpan MaxKeyAge(bool hasRegions) =>
        Values.Get(Settings.StaleKeySeconds) is > 0 and var seconds ? TimeSpan.FromSeconds(seconds)
        : hasRegions ? TimeSpan.FromHours(24)
        : TimeSpan.FromMinutes(5);

    private bool IsOpen(IPAddress? address) =>
        address is null
        || IPAddress.IsLoopback(address)
        || Values.Find(Settings.InsecureNetwork)?.Contains(address) == true;

    private long Megabytes(Setting<int> setting) => (long)Values.Get(setting) << 20;
}

/// <summary>An embedded cluster: all nodes run in this process.</summary>
internal sealed record EmbeddedOptions(SettingValues Values) : ServerOptions(Values)
{
    public int Nodes => Values.Get(Settings.Nodes);

    /// <summary>Whether somebody asked for this number; otherwise a data directory keeps its own.</summary>
    public bool IsSized => Values.IsGiven(Settings.Nodes);

    /// <summary>Each has <see cref="Nodes"/> nodes and an Orleans cluster of its own. Empty for one cluster.</summary>
    public IReadOnlyList<string> Regions => Values.Get(Settings.Regions);

    /// <summary>What a message takes from one region to another.</summary>
    public TimeSpan RegionDelay => Values.Get(Settings.RegionDelay);

    internal override int NodesInProcess => Nodes * Math.Max(1, Regions.Count);
}

/// <summary>One node runs in this process.</summary>
internal sealed record SingleNodeOptions(SettingValues Values) : ServerOptions(Values)
{
    public string Name => Values.Get(Settings.Node);
    public IPAddress Advertise => Values.Get(Settings.Advertise).Address;
    public string NodeDirectory => Path.Combine(DataDirectory, Name);
    public string ClusterDirectory => Path.Combine(NodeDirectory, MemberOptions.ClusterDirectoryName);

    /// <summary>The operator's certificate, or else the one from the cluster's authority.</summary>
    public override string? TlsCertificate =>
        base.TlsCertificate ?? (Http.IsHttps ? Path.Combine(ClusterDirectory, MemberOptions.CertificateFile) : null);

    /// <summary>The names and addresses under which clients can reach this node over HTTPS.</summary>
    public IReadOnlyList<string> CertificateHosts =>
        [
            .. new[] { Values.Get(Settings.Advertise).Name, Advertise.ToString(), Http.Host, "localhost", "127.0.0.1" }
                .Concat(AllowedHosts.Select(host => host.Trim('[', ']')))
                .Except(["0.0.0.0", "::"], StringComparer.OrdinalIgnoreCase),
        ];

    /// <summary>Cluster ports of other nodes, as <c>HOST:PORT</c>.</summary>
    public IReadOnlyList<string> Join => Values.Get(Settings.Join);

    public string? TokenFile => Values.Get(Settings.TokenFile);
    public int ClusterPort => Values.Get(Settings.ClusterPort);

    /// <summary>Private network on which the node serves without authentication; null for loopback only.</summary>
    public IPNetwork? InsecureNetwork => Values.Get(Settings.InsecureNetwork);

    public int SiloPort => Values.Get(Settings.SiloPort);
    public int GatewayPort => Values.Get(Settings.GatewayPort);
    public MembershipChoice Membership => Values.Get(Settings.Membership);
    public IReadOnlyList<string> Bootstrap => Values.Get(Settings.Bootstrap);
    public string Region => Values.Get(Settings.Region);
    public double Weight => Values.Get(Settings.Weight);
    public bool IsWitness => Values.Get(Settings.Witness);

    /// <summary>Null if <see cref="Region"/> is only the default.</summary>
    public string? GivenRegion => Values.IsGiven(Settings.Region) ? Region : null;

    internal MemberOptions Member =>
        new(
            Name,
            DataDirectory,
            Values.Get(Settings.Advertise),
            new(
                Settings.Join.Option!,
                Settings.TokenFile.Option!,
                Settings.ClusterPort.Option!,
                Settings.Membership.Option!
            )
        )
        {
            ClusterPort = ClusterPort,
            Join = Join,
            TokenFile = TokenFile,
            CertificateHosts = CertificateHosts,
            GivenRegion = GivenRegion,
            IsWitness = IsWitness,
        };
}

/// <summary>The format of log entries: a line of text or a JSON object.</summary>
internal enum LogFormat
{
    Line,
    Json,
}
