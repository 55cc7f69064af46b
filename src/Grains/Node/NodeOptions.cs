using GrainDb.Engine.Backups;
using GrainDb.Engine.State;
using GrainDb.Engine.Storage;
using GrainDb.Grains.Sagas.Http;

namespace GrainDb.Grains.Node;

/// <summary>The settings of a node. The host fills them from the command line and the configuration.</summary>
public sealed class NodeOptions : INodeSettings
{
    /// <summary>
    /// Stable name: 1 to 64 of <c>a-z A-Z 0-9 - _ .</c>; a new node cannot be called <c>.</c> or <c>..</c>.
    /// </summary>
    public required string Name { get; set; }

    /// <summary>Region of the node.</summary>
    public string Region { get; set; } = "local";

    /// <summary>
    /// Whether the node only votes for the catalog, as the third place beside two regions. It holds no keys of
    /// clients.
    /// </summary>
    public bool IsWitness { get; set; }

    /// <summary>Relative capacity: above 0, at most 1000.</summary>
    public double Weight { get; set; } = 1;

    /// <summary>
    /// The node's own directory, <c>DATA/NODE</c>. The node creates it if it is missing, and locks it while running.
    /// </summary>
    public required string DataDirectory { get; set; }

    /// <summary>The most bootstrap nodes. Each holds a replica of the catalog.</summary>
    public const int MaxBootstrapNodes = Interfaces.Keyspaces.KeyspaceLimits.MaxReplicationFactor;

    /// <summary>
    /// The nodes that hold the first catalog. Their number is odd and at most <see cref="MaxBootstrapNodes"/>, and
    /// all nodes have the same list in the same order. The first one creates the database.
    /// </summary>
    public required IReadOnlyList<string> BootstrapNodes { get; set; }

    /// <summary>If this node creates the database: the nodes for which clients' first writes wait; or null.</summary>
    public int? AwaitedNodes { get; set; }

    /// <summary>The address at which this node serves HTTP; null if it does not.</summary>
    public string? HttpEndpoint { get; set; }

    /// <summary>The HTTP services that sagas may call; the same on every node.</summary>
    public SagaHttpOptions SagaHttp { get; set; } = SagaHttpOptions.None;

    /// <summary>
    /// How long an ended saga is kept, with its log and its effect records. It must be several times the longest
    /// timeout of a step, and the same on every node.
    /// </summary>
    public TimeSpan SagaRetention { get; set; } = TimeSpan.FromDays(7);

    /// <summary>What this node's leaders and eventual replicas promise for idempotency keys.</summary>
    public IdempotencyBounds Idempotency { get; set; } = DefaultIdempotency;

    /// <summary>The default of <see cref="Idempotency"/>, which follows the limit of this process's heap.</summary>
    public static IdempotencyBounds DefaultIdempotency =>
        IdempotencyBounds.ForHeap(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes);

    /// <summary>
    /// How long a node may be down before its replicas are made anew on others. The same on every node.
    /// </summary>
    public TimeSpan DeadNodeTimeout { get; set; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// How long the nodes must stay the same before ranges are spread over them: several that join at once are one
    /// change.
    /// </summary>
    public TimeSpan BalanceAfter { get; set; } = TimeSpan.FromSeconds(3);

    /// <summary>
    /// The directory, <c>s3://BUCKET/PREFIX</c> or <c>azure://CONTAINER/PREFIX</c> in which this node writes and reads
    /// backups; null if it does neither. Requests reach no file outside it.
    /// </summary>
    public string? BackupDirectory { get; set; }

    /// <summary>The time between scheduled backups, at least 10 s; null for none.</summary>
    public TimeSpan? BackupEvery { get; set; }

    /// <summary>The time between the schedule's full backups; one day by default.</summary>
    public TimeSpan BackupFullEvery { get; set; } = BackupSchedule.DefaultFullEvery;

    /// <summary>The schedule keeps every moment that young restorable; seven days by default.</summary>
    public TimeSpan BackupKeep { get; set; } = BackupSchedule.DefaultKeep;

    /// <summary>The URL of the store for an <c>s3://</c> address; null for AWS.</summary>
    public string? S3Endpoint { get; set; }

    /// <summary>The region of the bucket; null for the one that the AWS SDK finds.</summary>
    public string? S3Region { get; set; }

    /// <summary>
    /// Has S3 encrypt new backups: <c>AES256</c>, <c>aws:kms</c> or <c>aws:kms:dsse</c>. The last two can name a key,
    /// as in <c>aws:kms=KEY</c>. Null leaves it to the bucket's default.
    /// </summary>
    public string? S3Encryption { get; set; }

    /// <summary>The most bytes a second that a backup or restore on this node moves.</summary>
    public long BackupBytesPerSecond { get; set; } = DefaultBackupBytesPerSecond;

    /// <summary>The default of <see cref="BackupBytesPerSecond"/>.</summary>
    public const long DefaultBackupBytesPerSecond = 32 << 20;

    /// <summary>A range with more bytes of keys and values than this is split in the middle.</summary>
    public long MaxRangeBytes { get; set; } = DefaultMaxRangeBytes;

    /// <summary>The default of <see cref="MaxRangeBytes"/>. Few large ranges are faster than many small ones.</summary>
    public const long DefaultMaxRangeBytes = 512L << 20;

    /// <summary>A range whose requests keep more processor cores than this busy is split. Zero: never.</summary>
    public double SplitAboveCores { get; set; } = 1;

    /// <summary>How long they must do so.</summary>
    public TimeSpan SplitAfter { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>The largest value that a client may write, in bytes.</summary>
    public int MaxValueBytes { get; set; } = Interfaces.Keys.KeyLimits.DefaultMaxValueBytes;

    /// <summary>
    /// Whether the host may freeze the machine together with all its clocks, as some hypervisors do. The node then asks
    /// other nodes before it answers a read of the present or begins a transaction, which costs a round trip.
    /// </summary>
    public bool ClocksMayFreeze { get; set; }

    /// <summary>Shortens the pauses between the attempts of a saga's step. Only a test cluster sets it.</summary>
    internal TimeSpan? LongestSagaPause { get; init; }

    /// <summary>The version of the program that runs the node.</summary>
    internal string Version { get; init; } = ProgramVersion.Of(typeof(NodeOptions).Assembly);

    /// <summary>
    /// Further settings that must be the same on every node, and that only the host knows, by their names.
    /// </summary>
    internal Dictionary<string, string> SharedHostSettings { get; } = new(StringComparer.Ordinal);
}
