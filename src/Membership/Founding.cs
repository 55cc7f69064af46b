using System.Text;
using System.Text.Json;
using GrainDb.Api.Access;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Access;
using GrainDb.Membership.Files;
using GrainDb.Membership.Starting;
using GrainDb.Membership.Table;
using GrainDb.Membership.Trust;

namespace GrainDb.Membership;

/// <summary>
/// <c>graindb init</c> and <c>graindb migrate-membership</c>: the only two ways in which a database's first membership
/// group begins. Each prepares one file with a new authority and a first token, and puts it in place by a rename at its
/// end. So after a crash the command can be repeated.
/// </summary>
internal static class Founding
{
    private const string Prepared = "founding";
    private const string TokenFile = "join.token";
    private const string AuthorityFile = "ca.pem";
    private const string AdminKeyFile = "admin.key";

    /// <summary>Prepares a new database. The first node that starts in the data directory creates it.</summary>
    /// <exception cref="StartRefusedException">The directory is in use, or has files of another cluster.</exception>
    public static void Init(string data, TextWriter output, TimeProvider time, int? awaitedNodes = null)
    {
        var files = new NativeFileSystem();
        using var exclusive = DirectoryLock.Acquire(files, data);
        if (IsPrepared(data))
            throw new StartRefusedException($"init {data}: already prepared; start the first node there");
        if (FindNode(data, node => HasData(node) || HasJoined(node)) is { } used)
            throw new StartRefusedException(
                $"init {data}: {used} belongs to a database; init needs a directory without nodes"
            );

        // This file exists before the operator's files, and takes its final name after them. So it tells which of them
        // are those of an init that did not finish, and belong to no database.
        var unfinished = Path.Combine(data, Prepared + ".new");
        if (ReadUnfinished(unfinished) is { } earlier)
        {
            DeleteFilesOf(earlier, data);
            files.SyncDirectory(data); // before the only file that identifies them is replaced
        }

        RefuseOverwriting(data);
        var (key, secret) = ApiKeySecret.Create("init", Role.Admin, time);
        var (founding, token) = Create(key, time);
        founding = founding with { AwaitedNodes = awaitedNodes };
        SecretFile.Write(unfinished, JsonSerializer.Serialize(founding, FileJson.Default.FoundingFile));
        files.SyncDirectory(data);
        SecretFile.Write(Path.Combine(data, AdminKeyFile), secret);
        WriteTokenAndAuthority(data, founding, token);
        files.Rename(unfinished, Path.Combine(data, Prepared));
        files.SyncDirectory(data);
        output.WriteLine($"admin key:    {Path.Combine(data, AdminKeyFile)}");
        Describe(data, output);
        output.WriteLine($"Start the first node:  graindb --node NAME --data {data} --advertise ADDRESS");
        output.WriteLine(
            "Start each other one:  graindb --node NAME --advertise ADDRESS --join FIRST-ADDRESS --token-file FILE"
        );
    }

    /// <summary>
    /// Makes a stopped node of an existing database the first of a new group. Without a region that group takes the
    /// nodes of all regions.
    /// </summary>
    /// <exception cref="StartRefusedException">The node has no database, or is in a group.</exception>
    public static void Migrate(string data, string node, TextWriter output, TimeProvider time, string? region = null)
    {
        var directory = Path.Combine(data, node);
        if (!HasData(directory))
            throw new StartRefusedException($"migrate-membership: {directory} is not the directory of a node");
        using var stopped = DirectoryOwnership.AcquireOnce(new NativeFileSystem(), directory);
        var cluster = ClusterOf(directory);
        if (cluster.HasJoined)
            throw new StartRefusedException(
                $"migrate-membership: node {node} already uses the cluster's own membership ({cluster.Path})"
            );
        cluster.Create();
        var (prepared, token) = Create(firstKey: null, time);
        KeepTokenAndAuthority(data, output);
        WriteTokenAndAuthority(data, prepared, token);
        cluster.Founding = prepared with { Record = prepared.Record with { Region = region, FirstRegion = region } };
        Describe(data, output);
        output.WriteLine(
            $"Start node {node} without --membership and --bootstrap. "
                + "Give the others --join and --token-file in their place."
        );
    }

    /// <summary>
    /// Gives a stopped node a new group with a new authority, if it is in one. Unless a region is named, the group has
    /// that of the present one. A crash needs a repetition.
    /// </summary>
    /// <returns>False if the node uses another membership.</returns>
    public static bool TryBeginAnew(string data, string node, TextWriter output, TimeProvider time, string? region)
    {
        var cluster = ClusterOf(Path.Combine(data, node));
        var former = cluster.Path + ".former";
        using (DirectoryOwnership.AcquireOnce(cluster.Files, Path.Combine(data, node)))
        {
            if (!cluster.HasJoined && !PathStatus.IsDirectory(former))
                return false;

            // A crash may have come before the new group had its region, or after the former one had lost its files.
            region ??= RegionOf(new(former)) ?? RegionOf(cluster);
            if (!PathStatus.IsDirectory(former))
                FilesInUse.Repeat(() => Directory.Move(cluster.Path, former));
            else if (PathStatus.IsDirectory(cluster.Path))
                FilesInUse.Repeat(() => Directory.Delete(cluster.Path, recursive: true));
        }

        Migrate(data, node, TextWriter.Null, time, region);
        Describe(data, output);
        FilesInUse.Repeat(() => Directory.Delete(former, recursive: true));
        return true;
    }

    /// <summary>Whether <see cref="Init"/> has run in a data directory, and no node has started there since.</summary>
    public static bool IsPrepared(string data) => PathStatus.IsFile(Path.Combine(data, Prepared));

    /// <summary>
    /// Gives what <see cref="Init"/> prepared to a new node. Of two nodes that try at once, one gets it.
    /// </summary>
    public static void TryClaim(string data, ClusterDirectory directory)
    {
        try
        {
            directory.Files.Rename(
                Path.Combine(data, Prepared),
                Path.Combine(directory.Path, ClusterDirectory.FoundingName)
            );
        }
        catch (IOException) when (!IsPrepared(data))
        {
            return;
        }

        directory.Files.SyncDirectory(directory.Path);
        directory.Files.SyncDirectory(data);
    }

    /// <summary>Whether a node has ever run in this directory.</summary>
    public static bool HasData(string node) => PathStatus.IsFile(Path.Combine(node, "node.json"));

    /// <summary>Searches the directories of a data directory, except those that this user may not enter.</summary>
    public static string? FindNode(string data, Func<string, bool> matches) =>
        Directory.EnumerateDirectories(data).FirstOrDefault(node => PathStatus.UnlessDenied(() => matches(node)));

    private static ClusterDirectory ClusterOf(string node) =>
        new(Path.Combine(node, MemberOptions.ClusterDirectoryName));

    private static string? RegionOf(ClusterDirectory cluster) =>
        PathStatus.IsDirectory(cluster.Path) ? cluster.Founding?.Record.Region ?? cluster.Origin?.Region : null;

    public static bool HasJoined(string node) => ClusterOf(node).HasJoined;

    private static FoundingFile? ReadUnfinished(string path)
    {
        try
        {
            return JsonSerializer.Deserialize(File.ReadAllText(path), FileJson.Default.FoundingFile);
        }
        catch (Exception exception) when (exception is FileNotFoundException or JsonException)
        {
            return null; // an init that ended while it wrote this file has written no other
        }
    }

    /// <summary>Files with other content stay: the operator may since have put those of a cluster there.</summary>
    private static void DeleteFilesOf(FoundingFile unfinished, string data)
    {
        var authority = unfinished.Record.Authority.Certificate;
        DeleteIf(AdminKeyFile, text => unfinished.FirstKey is { } key && ApiKeySecret.Matches(key, text));
        DeleteIf(TokenFile, text => JoinToken.Parse(text)?.Fingerprint == Authority.FingerprintOf(authority));
        DeleteIf(AuthorityFile, text => text == authority);

        void DeleteIf(string name, Func<string, bool> matches)
        {
            var path = Path.Combine(data, name);
            if (
                PathStatus.IsFile(path)
                && File.ReadAllText(path).Trim() is var text
                && (text.Length == 0 || matches(text))
            )
                FilesInUse.Repeat(() => File.Delete(path));
        }
    }

    /// <summary>
    /// They may be those of a cluster that runs. A refusal would be in the way of who begins the membership anew.
    /// </summary>
    private static void KeepTokenAndAuthority(string data, TextWriter output)
    {
        foreach (var path in (string[])[Path.Combine(data, TokenFile), Path.Combine(data, AuthorityFile)])
        {
            if (!PathStatus.IsFile(path))
                continue;
            var aside = SecretFile.AsideOf(path);
            FilesInUse.Repeat(() => File.Move(path, aside));
            output.WriteLine($"The earlier {path} is now {aside}.");
        }
    }

    private static void RefuseOverwriting(string data)
    {
        var present = Array.FindAll([AdminKeyFile, TokenFile, AuthorityFile], name =>
            PathStatus.Exists(Path.Combine(data, name))
        );
        if (present.Length > 0)
            throw new StartRefusedException(
                $"init {data}: would overwrite {string.Join(", ", present)} of another cluster. "
                    + "If that cluster still runs, start this node with --join and "
                    + "--token-file. For a new database, first move each named file away"
            );
    }

    private static (FoundingFile Founding, JoinToken Token) Create(ApiKey? firstKey, TimeProvider time)
    {
        var authority = Authority.Create(time.GetUtcNow());
        var token = JoinToken.Create(Authority.FingerprintOf(authority.Certificate));
        var record = new ClusterRecord(
            ClusterRecord.CurrentFormat,
            Founder: null,
            authority,
            [token.ToStored("first", time.GetUtcNow(), JoinTokenLimits.DefaultLifetime)],
            MembershipTableContent.Empty("")
        );
        return (new FoundingFile(record, firstKey), token);
    }

    private static void WriteTokenAndAuthority(string data, FoundingFile founding, JoinToken token)
    {
        SecretFile.Write(Path.Combine(data, TokenFile), token.Text);
        var path = Path.Combine(data, AuthorityFile);
        DurableFile.Replace(
            new NativeFileSystem(),
            path,
            Encoding.ASCII.GetBytes(founding.Record.Authority.Certificate + "\n")
        );
        if (!OperatingSystem.IsWindows()) // it is no secret, and its copies are for the clients of other users
            File.SetUnixFileMode(path, File.GetUnixFileMode(path) | UnixFileMode.GroupRead | UnixFileMode.OtherRead);
    }

    private static void Describe(string data, TextWriter output)
    {
        output.WriteLine(
            $"join token:   {Path.Combine(data, TokenFile)} (valid for "
                + $"{JoinTokenLimits.DefaultLifetime.TotalHours} hours)"
        );
        output.WriteLine($"for clients:  {Path.Combine(data, AuthorityFile)} (the cluster's certificate authority)");
    }
}
