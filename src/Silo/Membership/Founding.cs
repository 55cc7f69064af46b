using GrainDb.Api.Access;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Access;
using GrainDb.Silo.Clustering;
using GrainDb.Silo.Configuration;
using GrainDb.Silo.Exit;
using GrainDb.Silo.Membership.Files;
using GrainDb.Silo.Trust;

namespace GrainDb.Silo.Membership;

/// <summary>
/// <c>graindb init</c> and <c>graindb migrate-membership</c>: the only two ways in which a membership group begins. Each prepares a cluster directory with a new
/// authority and a first token, and puts it in place by one rename at its end. So after a crash the command can be repeated.
/// </summary>
internal static class Founding
{
    private const string Prepared = "founding";
    private const string TokenFile = "join.token";
    private const string AuthorityFile = "ca.pem";
    private const string AdminKeyFile = "admin.key";

    /// <exception cref="StartRefusedException">The command cannot be carried out.</exception>
    public static void Run(Invocation.Serve where, bool isMigration, TextWriter output, TimeProvider time)
    {
        var configuration = ConfigurationSources.Load(where);
        var data = ServerOptionsReader.Read(configuration, where.Settings, Settings.Data);
        if (isMigration)
            Migrate(data, ServerOptionsReader.Read(configuration, where.Settings, Settings.Node), output, time);
        else
            Init(data, output, time);
    }

    /// <summary>Prepares a new database. The first node that starts in the data directory creates it.</summary>
    /// <exception cref="StartRefusedException">The directory is in use.</exception>
    public static void Init(string data, TextWriter output, TimeProvider time)
    {
        using var exclusive = DirectoryLock.Acquire(new NativeFileSystem(), data);
        if (Directory.Exists(Path.Combine(data, Prepared)))
            throw new StartRefusedException($"init {data}: already prepared; start the first node there");
        if (Directory.EnumerateDirectories(data).FirstOrDefault(node => HasData(node) || HasJoined(node)) is { } used)
            throw new StartRefusedException($"init {data}: {used} belongs to a database; init needs a directory without nodes");
        var (key, secret) = ApiKeySecret.Create("init", Role.Admin, time);
        SecretFile.Write(Path.Combine(data, AdminKeyFile), secret);
        Prepare(data, Path.Combine(data, Prepared), key, time);
        output.WriteLine($"admin key:    {Path.Combine(data, AdminKeyFile)}");
        Describe(data, output);
        output.WriteLine($"Start the first node:  graindb --node NAME --data {data} --advertise ADDRESS");
        output.WriteLine("Start each other one:  graindb --node NAME --advertise ADDRESS --join FIRST-ADDRESS --token-file FILE");
    }

    /// <summary>Makes a stopped node of an existing database the first of a new group.</summary>
    /// <exception cref="StartRefusedException">The node has no database, or is in a group.</exception>
    public static void Migrate(string data, string node, TextWriter output, TimeProvider time)
    {
        var directory = Path.Combine(data, node);
        if (!HasData(directory))
            throw new StartRefusedException($"migrate-membership: {directory} is not the directory of a node");
        using var stopped = DirectoryLock.Acquire(new NativeFileSystem(), directory);
        var cluster = Path.Combine(directory, SingleNodeOptions.ClusterDirectoryName);
        if (Directory.Exists(cluster))
            throw new StartRefusedException($"migrate-membership: node {node} already uses the cluster's own membership ({cluster})");
        Prepare(data, cluster, firstKey: null, time);
        Describe(data, output);
        output.WriteLine($"Start node {node} without --membership and --bootstrap. Give the others --join and --token-file in their place.");
    }

    /// <summary>Gives what <see cref="Init"/> prepared to a node. Of two nodes that start in one data directory, one gets it.</summary>
    public static void TryClaim(string data, ClusterDirectory directory)
    {
        var node = Path.GetDirectoryName(directory.Path)!;
        if (!Directory.Exists(Path.Combine(data, Prepared)) || Directory.Exists(directory.Path) || HasData(node))
            return;
        Directory.CreateDirectory(node);
        try
        {
            Directory.Move(Path.Combine(data, Prepared), directory.Path);
        }
        catch (DirectoryNotFoundException)
        {
            return; // the other node was first
        }

        directory.Files.SyncDirectory(node);
        directory.Files.SyncDirectory(data);
    }

    /// <summary>Two membership tables would make two clusters of one database.</summary>
    /// <exception cref="StartRefusedException">The node is in a membership group, and is started with another table.</exception>
    public static void RequireSameMembership(SingleNodeOptions node)
    {
        if (node.Membership is not MembershipChoice.Own && HasJoined(node.NodeDirectory))
        {
            throw new StartRefusedException($"{Settings.Membership.Option} {node.Membership.Redacted}: node {node.Name} uses the cluster's own membership; "
                + $"start it without {Settings.Membership.Option} and {Settings.Bootstrap.Option}");
        }
    }

    /// <summary>Whether a node has ever run in this directory.</summary>
    public static bool HasData(string node) => File.Exists(Path.Combine(node, "node.json"));

    /// <summary>Whether the node of this directory has joined a membership group, or begins one.</summary>
    private static bool HasJoined(string node) =>
        new ClusterDirectory(Path.Combine(node, SingleNodeOptions.ClusterDirectoryName)) is { Authority: not null } directory && (directory.Founding ?? (object?)directory.Certificate) is not null;

    private static void Prepare(string data, string target, ApiKey? firstKey, TimeProvider time)
    {
        var authority = Authority.Create(time.GetUtcNow());
        var token = JoinToken.Create(Authority.FingerprintOf(authority.Certificate));
        var stored = token.ToStored("first", time.GetUtcNow(), JoinTokenLimits.DefaultLifetime);
        SecretFile.Write(Path.Combine(data, TokenFile), token.Text);
        var directory = new ClusterDirectory(target + ".new");
        Grains.Node.DurableFile.Replace(directory.Files, Path.Combine(data, AuthorityFile), System.Text.Encoding.ASCII.GetBytes(authority.Certificate + "\n"));
        directory.Create();
        (directory.Authority, directory.FirstKey) = (authority.Certificate + "\n", firstKey);
        directory.Founding = new ClusterRecord(ClusterRecord.CurrentFormat, Founder: null, authority, [stored], MembershipTableContent.Empty(""));
        Directory.Move(directory.Path, target);
        directory.Files.SyncDirectory(Path.GetDirectoryName(target)!);
    }

    private static void Describe(string data, TextWriter output)
    {
        output.WriteLine($"join token:   {Path.Combine(data, TokenFile)} (valid for {JoinTokenLimits.DefaultLifetime.TotalHours} hours)");
        output.WriteLine($"for clients:  {Path.Combine(data, AuthorityFile)} (the cluster's certificate authority)");
    }
}
