namespace GrainDb.Membership.Starting;

/// <summary>What a member needs of its host's settings.</summary>
/// <param name="DataDirectory">Has the directory of that name.</param>
/// <param name="Host">Where other nodes reach this one.</param>
/// <param name="Names">What the host calls the settings.</param>
internal sealed record MemberOptions(string Name, string DataDirectory, OwnHost Host, SettingNames Names)
{
    /// <summary>In the node's directory: its files for the cluster's own membership.</summary>
    public const string ClusterDirectoryName = "cluster";

    /// <summary>In that directory: the node's certificate and private key.</summary>
    public const string CertificateFile = "node.pem";

    public const string DefaultRegion = "local";

    /// <summary>What the probes of the program take to declare a silo dead, and the least time for that.</summary>
    public static readonly TimeSpan LeastDeadAfter = TimeSpan.FromSeconds(4.5);

    /// <summary>Zero for any free one.</summary>
    public required int ClusterPort { get; init; }

    /// <summary>Cluster ports of other nodes, as <c>HOST:PORT</c>.</summary>
    public required IReadOnlyList<string> Join { get; init; }

    public required string? TokenFile { get; init; }

    /// <summary>The names and addresses that the node's certificate has.</summary>
    public required IReadOnlyList<string> CertificateHosts { get; init; }

    /// <summary>Null if the settings name none.</summary>
    public string? GivenRegion { get; init; }

    public bool IsWitness { get; init; }

    /// <summary>While this node leads the group, it declares a silo dead that is silent for so long.</summary>
    public TimeSpan DeadAfter { get; init; } = LeastDeadAfter;

    public string Region => GivenRegion ?? DefaultRegion;

    public string NodeDirectory => Path.Combine(DataDirectory, Name);

    public string ClusterDirectory => Path.Combine(NodeDirectory, ClusterDirectoryName);

    /// <summary>The host's address as text, if the host was given by name; otherwise null.</summary>
    public string? BoundAddress => Host.Address.ToString() is var address && address != Host.Name ? address : null;
}

/// <summary>Names of settings in messages: flags of the program, or options of a user's silo.</summary>
internal sealed record SettingNames(string Join, string TokenFile, string ClusterPort, string Membership);
