using System.Net;
using GrainDb.Engine.Backups;
using GrainDb.Grains.Node;
using GrainDb.Membership;
using static GrainDb.Membership.Starting.NodeAddressing;

namespace GrainDb.Server;

/// <summary>Settings of the node in a silo.</summary>
public sealed class GrainDbOptions
{
    private const double MaxWeight = 1000;
    private const int MaxTimeoutSeconds = 60;

    /// <summary>
    /// Name of the node and of its silo: 1 to 64 of <c>a-z A-Z 0-9 - _ .</c>, not beginning with a dot. Required. Each
    /// silo has its own, and keeps it with its data.
    /// </summary>
    public string Node { get; set; } = "";

    /// <summary>The node keeps its files in the folder <see cref="Node"/> of this directory. Required.</summary>
    public string DataDirectory { get; set; } = "";

    /// <summary>
    /// The 1, 3, 5 or 7 nodes that create the database. Required, except with <c>UseGrainDbMembership</c>. Every node
    /// has the same list in the same order, for ever.
    /// </summary>
    public IReadOnlyList<string> Bootstrap { get; set; } = [];

    /// <summary>
    /// Relative capacity: above 0, at most 1000. The database stores it when the node first joins, and ignores later
    /// values.
    /// </summary>
    public double Weight { get; set; } = 1;

    /// <summary>
    /// The port of 127.0.0.1 at which the node serves the HTTP API, without API keys; null for no HTTP.
    /// </summary>
    public int? HttpPort { get; set; }

    /// <summary>
    /// The directory of backups; null if this node neither backs up nor restores. It can be <c>s3://BUCKET/PREFIX</c>
    /// with the package <c>GrainDb.Backups.S3</c>, and <c>azure://CONTAINER/PREFIX</c> with
    /// <c>GrainDb.Backups.Azure</c>.
    /// </summary>
    public string? BackupDirectory { get; set; }

    /// <summary>The time between scheduled backups, at least 10 s; null for none.</summary>
    public TimeSpan? BackupEvery { get; set; }

    /// <summary>The time between the schedule's full backups; one day by default.</summary>
    public TimeSpan BackupFullEvery { get; set; } = BackupSchedule.DefaultFullEvery;

    /// <summary>The schedule keeps every moment that young restorable; seven days by default.</summary>
    public TimeSpan BackupKeep { get; set; } = BackupSchedule.DefaultKeep;

    /// <summary>
    /// Keeps grains and providers away from the database until <c>graindb restore</c> has restored everything into
    /// it, through <see cref="HttpPort"/>. It has no effect on a database that was restored.
    /// </summary>
    public bool AwaitRestore { get; set; }

    /// <summary>The URL of the store for an <c>s3://</c> address; null for AWS.</summary>
    public string? S3Endpoint { get; set; }

    /// <summary>The region of the bucket; null for the one that the AWS SDK finds.</summary>
    public string? S3Region { get; set; }

    /// <summary>
    /// Has S3 encrypt new backups: <c>AES256</c>, <c>aws:kms</c> or <c>aws:kms:dsse</c>. The last two can name a key,
    /// as in <c>aws:kms=KEY</c>. Null leaves it to the bucket's default.
    /// </summary>
    public string? S3Encryption { get; set; }

    /// <summary>
    /// Timeout of a call of the node's client, from 1 ms to 60 s; 10 s by default. A transaction is retried for
    /// this long, unless its options name another time.
    /// </summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Called once, with the reason, when the silo was declared dead or Orleans met another fatal error. Orleans ends
    /// the process when the task is complete, or after 5 s. Do not call grains or the database here.
    /// </summary>
    public Func<string, Task>? OnLost { get; set; }

    /// <summary>
    /// Changes rarer settings, such as the memory budget, the largest value or the services of sagas. Their values are
    /// not checked.
    /// </summary>
    public Action<NodeOptions, StorageOptions>? ConfigureNode { get; set; }

    /// <summary>Returns the first wrong setting with its bound; null if all are right.</summary>
    internal string? FindProblem()
    {
        var nameBound = $"1 to {MaxNameLength} of a-z A-Z 0-9 - _ . and not begin with a dot";
        if (!IsName(Node))
            return $"{nameof(Node)} is '{Node}'; it must be {nameBound}";
        if (string.IsNullOrWhiteSpace(DataDirectory))
            return $"{nameof(DataDirectory)} is empty; it must name a directory that outlives the process";
        if (
            Bootstrap is not { Count: <= NodeOptions.MaxBootstrapNodes }
            || (Bootstrap.Count > 0 && Bootstrap.Count % 2 == 0)
            || Bootstrap.Distinct().Count() != Bootstrap.Count
        )
            return $"{nameof(Bootstrap)} is '{string.Join(',', Bootstrap ?? [])}'; "
                + $"it must name an odd number of different nodes, at most {NodeOptions.MaxBootstrapNodes}";
        if (!Bootstrap.All(IsName))
            return $"{nameof(Bootstrap)} has '{Bootstrap.First(name => !IsName(name))}'; each name must be {nameBound}";
        if (Weight is not (> 0 and <= MaxWeight))
            return $"{nameof(Weight)} is {Weight}; it must be above 0 and at most {MaxWeight}";
        if (HttpPort is < 1 or > IPEndPoint.MaxPort)
            return $"{nameof(HttpPort)} is {HttpPort}; it must be from 1 to {IPEndPoint.MaxPort}, or null for no HTTP";
        return Timeout.TotalMilliseconds < 1 || Timeout.TotalSeconds > MaxTimeoutSeconds
            ? $"{nameof(Timeout)} is {Timeout}; it must be from 1 ms to {MaxTimeoutSeconds} s"
            : FindBackupProblem();
    }

    private string? FindBackupProblem()
    {
        if (BackupEvery is not null && string.IsNullOrEmpty(BackupDirectory))
            return $"{nameof(BackupEvery)} needs {nameof(BackupDirectory)}";
        try
        {
            if (BucketAddress.IsOne(BackupDirectory))
                _ = BucketAddress.Parse(BackupDirectory!, S3Endpoint, S3Region);
            _ = ServerSideEncryption.Parse(S3Encryption, BackupDirectory);
        }
        catch (FormatException exception)
        {
            return $"{nameof(BackupDirectory)}: {exception.Message}";
        }

        return Check(nameof(BackupEvery), BackupEvery)
            ?? Check(nameof(BackupFullEvery), BackupFullEvery)
            ?? Check(nameof(BackupKeep), BackupKeep);

        static string? Check(string name, TimeSpan? time) =>
            time < BackupSchedule.Shortest || time > BackupSchedule.Longest
                ? $"{name} is {time}; it must be from {BackupSchedule.Shortest.TotalSeconds} s "
                    + $"to {BackupSchedule.Longest.TotalDays} days"
                : null;
    }

    internal NodeOptions ToNodeOptions()
    {
        var node = new NodeOptions
        {
            Name = Node,
            DataDirectory = Path.GetFullPath(Path.Combine(DataDirectory, Node)),
            BootstrapNodes = Bootstrap.Count > 0 ? [.. Bootstrap] : [MemberSilo.Nobody],
            HttpEndpoint = HttpPort is { } port ? $"http://{IPAddress.Loopback}:{port}" : null,
        };
        ApplyTo(node);
        return node;
    }

    /// <summary>Copies all settings of a node except those that place it in its cluster.</summary>
    internal void ApplyTo(NodeOptions node)
    {
        node.Weight = Weight;
        node.BackupDirectory =
            string.IsNullOrEmpty(BackupDirectory) ? null
            : BucketAddress.IsOne(BackupDirectory) ? BackupDirectory
            : Path.GetFullPath(BackupDirectory);
        node.BackupEvery = BackupEvery;
        node.BackupFullEvery = BackupFullEvery;
        node.BackupKeep = BackupKeep;
        node.S3Endpoint = S3Endpoint;
        node.S3Region = S3Region;
        node.S3Encryption = S3Encryption;
    }
}
