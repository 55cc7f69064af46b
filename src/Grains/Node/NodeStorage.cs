using GrainDb.Engine.Catalog;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Life;
using GrainDb.Engine.Runs;
using GrainDb.Engine.State;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Grains.Hosting;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Node;

/// <summary>
/// The node's data directory with its lock, identity, manifest and replicas. It opens before the silo joins the
/// cluster, and closes after all grains have ended. If the directory cannot be used, the node does not start.
/// </summary>
internal sealed class NodeStorage : ILifecycleParticipant<ISiloLifecycle>
{
    private readonly Lock _manifestLock = new();
    private readonly NodeOptions _node;
    private readonly StorageOptions _options;
    private readonly ILogger<NodeStorage> _logger;
    private readonly string _rangesDirectory;
    private readonly TaskCompletionSource<bool> _admission = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private DirectoryLock? _lock;
    private NodeIdentity? _identity;
    private ReplicaManifest? _manifest;
    private volatile MetaPlace? _metaPlace;
    private long _runFailures;

    public NodeStorage(
        NodeOptions node,
        StorageOptions options,
        IWalFileSystem files,
        HybridLogicalClock clock,
        ILogger<NodeStorage> logger
    )
    {
        _node = node;
        _options = options;
        Clock = clock;
        _logger = logger;
        _rangesDirectory = Path.Combine(node.DataDirectory, "ranges");
        var reserve = new DiskReserve { WriteBytes = node.MaxValueBytes };
        Room = new DiskRoom(
            files,
            node.DataDirectory,
            () => options.Wal.ReservedFreeBytes + reserve.Bytes + reserve.WriteBytes,
            options.Wal.MaxSegmentBytes
        );
        Files = new ReservingFileSystem(files, Room);
        Memory = new MemoryGuard(node.Name, options.MemoryBudgetBytes);
        Runs = new RunStorage(Memory, DiskThreads.Schedule)
        {
            Use = options.RunUse,
            Reserve = reserve,
            MayAmendCheckpoints = false, // until the catalog is known
            FoundDamage = damage => NodeStorageLog.DamagedRun(logger, damage.Message),
            Failed = TellRunFailure,
            Blocking = DiskThreads.OfProcess.Run,
        };
    }

    public IWalFileSystem Files { get; }

    public HybridLogicalClock Clock { get; }

    public DiskRoom Room { get; }

    public MemoryGuard Memory { get; }

    public RunStorage Runs { get; }

    public StorageFigures Figures =>
        new(
            Memory.UsedBytes,
            Memory.BudgetBytes,
            Runs.Cache.Bytes,
            Runs.StoredBytes,
            Room.FreeBytes,
            Runs.Cache.Hits,
            Runs.Cache.Misses,
            Runs.CountWaitingMerges(),
            Runs.DamagedReplicas
        );

    public NodeIdentity Identity => _identity ?? throw new InvalidOperationException("the data directory is not open");

    /// <summary>
    /// Whether the node may open replicas and read the catalog. At the first start of this release in a directory, the
    /// answer waits for <see cref="Admit"/>.
    /// </summary>
    public Task<bool> Admission { get; private set; } = Task.FromResult(true);

    /// <summary>The last known location of the catalog. Durable.</summary>
    public RangeDescriptor MetaRange => MetaPlace.MetaRange;

    /// <summary>The last known location of the catalog, with its version.</summary>
    public MetaPlace MetaPlace => _metaPlace ?? new MetaPlace(CatalogRange.Unformed(_node.BootstrapNodes), AsOf: 0);

    private ReplicaManifest Manifest =>
        _manifest ?? throw new InvalidOperationException("the data directory is not open");

    public void Participate(ISiloLifecycle observer) =>
        observer.Subscribe(nameof(NodeStorage), NodeStage.Storage, StartAsync, StopAsync);

    /// <summary>Takes the directory for this release. Earlier ones refuse it from now on.</summary>
    /// <exception cref="IOException">The manifest cannot be written.</exception>
    public void Admit()
    {
        lock (_manifestLock)
            Manifest.Raise();
        _admission.TrySetResult(true);
    }

    /// <summary>Answers an <see cref="Admission"/> that is still open with no.</summary>
    public void EndAdmission() => _admission.TrySetResult(false);

    /// <summary>Permanently assigns the data directory to a database.</summary>
    public void JoinDatabase(Guid databaseId)
    {
        var joined = Identity with { DatabaseId = databaseId };
        joined.Save(Files, _node.DataDirectory);
        _identity = joined;
    }

    /// <summary>
    /// Stores the location of the catalog if it is newer than the known one. Versions of different databases cannot
    /// be compared. So a node that belongs to a database ignores locations from elsewhere. If the write fails, the node
    /// keeps the old location until it hears the new one again.
    /// </summary>
    /// <param name="metaRange">The catalog's descriptor.</param>
    /// <param name="asOf">
    /// Version of the catalog in which the descriptor was found; zero if it came from elsewhere.
    /// </param>
    /// <param name="database">The database of the node that sent it; null if it has none.</param>
    public void RememberMetaRange(RangeDescriptor metaRange, Timestamp asOf, Guid? database)
    {
        var found = new MetaPlace(metaRange, asOf.Value);
        lock (_manifestLock)
        {
            if ((Identity.DatabaseId is { } own && database != own) || !MetaRangeFile.IsNewer(found, MetaPlace))
                return;
            try
            {
                MetaRangeFile.Save(Files, _node.DataDirectory, found);
                _metaPlace = found;
            }
            catch (IOException exception)
            {
                NodeStorageLog.MetaRangeNotSaved(_logger, exception);
            }
        }
    }

    /// <summary>Creates empty replicas, all or none.</summary>
    /// <returns>Null if all exist, otherwise the reason why not.</returns>
    public Failure? CreateReplicas(ReplicaCreation creation)
    {
        if (creation.Incarnation != Identity.Incarnation)
        {
            return Failure.NotApplied(
                ErrorCode.Unavailable,
                $"the data directory of node {_node.Name} was replaced: "
                    + $"its incarnation is {Identity.Incarnation}, not {creation.Incarnation}"
            );
        }

        lock (_manifestLock)
        {
            if (Manifest.Add(creation.Replicas) is { } refused)
                return refused;
            foreach (var directory in creation.Replicas.Select(replica => DirectoryOf(replica.Range)))
            {
                if (!Files.DirectoryExists(directory))
                    Files.CreateDirectory(directory);
            }

            Files.SyncDirectory(_rangesDirectory);
            return null;
        }
    }

    /// <summary>Returns the manifest's entry for this node's replica of a range; null if there is none.</summary>
    public ReplicaManifest.Entry? FindReplica(RangeId range)
    {
        lock (_manifestLock)
            return Manifest.Find(range);
    }

    /// <summary>The ranges of which this node has or had a replica.</summary>
    public IReadOnlyList<RangeId> KnownRanges()
    {
        lock (_manifestLock)
            return Manifest.KnownRanges();
    }

    /// <summary>Commits this node's replica of the catalog to the replica that forms the range.</summary>
    public MetaReplicaOffer OfferMetaReplica(Guid formingReplica)
    {
        lock (_manifestLock)
        {
            if (Identity.DatabaseId is { } database)
                return new(null, $"node {_node.Name} belongs to database {NodeIdentity.NameOf(database)}");
            if (Manifest.Find(RangeId.Meta) is not { IsOpened: false } entry)
                return new(null, $"node {_node.Name} has no unused replica of the catalog");
            if (Manifest.MetaOfferedTo is { } other && other != formingReplica)
                return new(
                    null,
                    $"node {_node.Name} has already committed its replica of the catalog to {other}; "
                        + $"it refuses {formingReplica}"
                );
            Manifest.OfferMeta(formingReplica);
            return new(entry.Id, null);
        }
    }

    /// <summary>The last step of forming the catalog. From now on this node's replica may campaign.</summary>
    public void FormMetaRange(Guid formingReplica, RangeConfiguration initial)
    {
        lock (_manifestLock)
            Manifest.SetInitial(RangeId.Meta, formingReplica, initial);
    }

    /// <summary>
    /// Durably retires a replica id, before any of the replica's files are deleted. The id can never be created again.
    /// </summary>
    /// <returns>Whether the node has this replica. The caller must then delete its files.</returns>
    public bool RetireReplica(RangeId range, Guid replica)
    {
        lock (_manifestLock)
        {
            Manifest.Retire(range, replica);
            return Manifest.Find(range)?.Id == replica;
        }
    }

    /// <summary>Deletes the files of a retired replica that is not in use.</summary>
    public void DeleteReplica(RangeId range, Guid replica)
    {
        DeleteFiles(DirectoryOf(range));
        lock (_manifestLock)
            Manifest.Unlist(range, replica);
        NodeStorageLog.Removed(_logger, range);
    }

    /// <summary>Where the files of a replica stay that was set aside. Only an operator deletes them.</summary>
    public string AsidePathOf(RangeId range, Guid replica) => $"{DirectoryOf(range)}.aside-{replica:N}";

    /// <summary>
    /// Removes a replica that is not in use, and keeps its files. After a crash behind the rename, the replica counts
    /// as damaged, and is set aside again without files.
    /// </summary>
    /// <returns>False if the node does not have this replica.</returns>
    public bool TrySetAside(RangeId range, Guid replica)
    {
        if (FindReplica(range)?.Id != replica)
            return false;
        if (Files.DirectoryExists(DirectoryOf(range)))
            Files.Rename(DirectoryOf(range), AsidePathOf(range, replica));
        Files.SyncDirectory(_rangesDirectory);
        RetireReplica(range, replica);
        DeleteReplica(range, replica);
        return true;
    }

    /// <summary>
    /// Gives the runs of a replica second names, under which only an operator deletes them. That includes the sound
    /// ones: they have the states that a damaged block may have replaced, and a small file may cover all keys.
    /// </summary>
    /// <returns>Their new directory.</returns>
    public string KeepRuns(RangeId range)
    {
        var (directory, aside) = (DirectoryOf(range), AsidePathOf(range, Guid.NewGuid()));
        Files.CreateDirectory(aside);
        foreach (var name in Files.ListFiles(directory).Where(name => WalFileNames.TryParseRun(name, out _)))
            Files.Link(Path.Combine(directory, name), Path.Combine(aside, name));
        Files.SyncDirectory(aside);
        Files.SyncDirectory(_rangesDirectory);
        return aside;
    }

    /// <summary>Deletes everything about a deleted range. Its replica must not be in use.</summary>
    public void ForgetRange(RangeId range)
    {
        DeleteFiles(DirectoryOf(range));
        lock (_manifestLock)
            Manifest.Forget(range);
        NodeStorageLog.Removed(_logger, range);
    }

    /// <summary>The replicas in the manifest, by range id.</summary>
    public IReadOnlyDictionary<long, ReplicaManifest.Entry> Replicas
    {
        get
        {
            lock (_manifestLock)
                return Manifest.Replicas;
        }
    }

    /// <summary>
    /// Opens a replica without loading its state. The manifest marks it as opened after its log exists, and before the
    /// first record.
    /// </summary>
    /// <exception cref="WalCorruptionException">A file is damaged or missing.</exception>
    /// <exception cref="IOException">The files cannot be opened now.</exception>
    public RangeReplica OpenReplica(RangeId range) =>
        Open(
            range,
            isEventual: false,
            entry => RangeReplica.OpenUnloaded(OptionsOf(range, entry), Files, Clock),
            replica => replica.Recovery
        );

    /// <summary>
    /// Opens a replica of an eventual partition with its state. The manifest marks it as opened before other nodes
    /// learn of it.
    /// </summary>
    /// <exception cref="WalCorruptionException">
    /// A file is damaged or missing, so another replica must replace this one.
    /// </exception>
    /// <exception cref="IOException">The files cannot be opened now.</exception>
    public EventualReplica OpenEventualReplica(RangeId range, Action<Action> schedule) =>
        Open(
            range,
            isEventual: true,
            entry => EventualReplica.Open(EventualOptionsOf(range, entry), Files, Clock, schedule),
            replica => replica.Recovery
        );

    /// <summary>
    /// Puts a damaged log aside, so that the other replicas can restore this one. Until then it does not vote. The old
    /// files stay until a leader has returned its vote, which takes a quorum without this replica.
    /// </summary>
    /// <returns>
    /// False if the replica's promised epoch is lost too. Then it may never vote again under this id.
    /// </returns>
    public bool TryDiscardDamaged(RangeId range)
    {
        var directory = DirectoryOf(range);
        if (
            FindReplica(range) is not { } entry
            || !HasFiles(directory)
            || !ReplicaFiles.TryDiscardDamaged(OptionsOf(range, entry), Files)
        )
            return false;
        NodeStorageLog.Rebuilding(_logger, range);
        return true;
    }

    /// <summary>
    /// The epoch that a replica of a strong range has promised; zero if there is none or it is unreadable.
    /// </summary>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public Epoch FindPromisedEpoch(RangeId range) =>
        FindReplica(range) is { IsEventual: false, IsOpened: true } entry && HasFiles(DirectoryOf(range))
            ? ReplicaFiles.ReadPromisedEpoch(OptionsOf(range, entry), Files)
            : Epoch.Zero;

    private Task StartAsync(CancellationToken cancellationToken)
    {
        if (_node.BootstrapNodes.Count is var count && (count % 2 == 0 || count > NodeOptions.MaxBootstrapNodes))
            throw new NodeStartException(
                $"node {_node.Name}: {count} bootstrap nodes: "
                    + $"must be an odd number, at most {NodeOptions.MaxBootstrapNodes}"
            );
        try
        {
            _lock = DirectoryLock.Acquire(Files, _node.DataDirectory);
            _identity = NodeIdentity.LoadOrCreate(Files, _node.DataDirectory, _node.Name);
            _manifest = ReplicaManifest.Load(Files, _node.DataDirectory);
            _metaPlace = MetaRangeFile.Load(Files, _node.DataDirectory);
            if (!Files.DirectoryExists(_rangesDirectory))
            {
                Files.CreateDirectory(_rangesDirectory);
                Files.SyncDirectory(_node.DataDirectory);
            }

            foreach (var (range, replica) in _manifest.PartlyRemoved)
            {
                DeleteFiles(DirectoryOf(range));
                _manifest.Unlist(range, replica);
            }

            CreateMetaReplica();
            if (!_manifest.IsRaised || _identity.DatabaseId is null)
                Admission = _admission.Task;
        }
        catch (Exception exception)
        {
            _lock?.Dispose();
            if (exception is IOException or UnauthorizedAccessException or WalCorruptionException)
                throw new NodeStartException($"node {_node.Name}: {exception.Message}");
            throw;
        }

        NodeStorageLog.Opened(_logger, _node.DataDirectory, _node.Name, Identity.Incarnation, _manifest.Replicas.Count);
        return Task.CompletedTask;
    }

    private Task StopAsync(CancellationToken cancellationToken)
    {
        _lock?.Dispose();
        return Task.CompletedTask;
    }

    /// <summary>Each bootstrap node creates its replica of the catalog itself; see <c>MetaFormation</c>.</summary>
    private void CreateMetaReplica()
    {
        if (
            Identity.DatabaseId is null
            && _node.BootstrapNodes.Contains(_node.Name)
            && !Manifest.KnownRanges().Contains(RangeId.Meta)
        )
            CreateReplicas(
                new ReplicaCreation(
                    Identity.Incarnation,
                    [new PlannedReplica(RangeId.Meta, Guid.NewGuid(), RangeConfiguration.Unknown)]
                )
            );
    }

    /// <summary>The manifest still lists the replica, so after a crash the deletion starts again.</summary>
    private void DeleteFiles(string directory)
    {
        Room.Release(directory);
        if (!Files.DirectoryExists(directory))
            return;
        Clear(directory);
        Files.DeleteDirectory(directory);
        Files.SyncDirectory(_rangesDirectory);
    }

    private T Open<T>(
        RangeId range,
        bool isEventual,
        Func<ReplicaManifest.Entry, T> open,
        Func<T, WalRecovery> recoveryOf
    )
        where T : IDisposable
    {
        var directory = DirectoryOf(range);
        var entry = FindReplica(range) ?? throw new IOException($"this node has no replica of range {range}");
        if (entry.IsEventual != isEventual)
            throw new InvalidOperationException(
                $"the replica of range {range} is {(entry.IsEventual ? "eventual" : "strong")}"
            );
        if (entry.IsOpened && !HasFiles(directory))
            throw new WalCorruptionException(
                directory,
                0,
                "the manifest lists this replica, but its files are missing"
            );
        if (!entry.IsOpened)
            MakeEmpty(directory);
        var replica = open(entry);
        try
        {
            lock (_manifestLock)
                Manifest.MarkOpened(range, entry.Id);
        }
        catch
        {
            replica.Dispose();
            throw;
        }

        if (recoveryOf(replica).TornBytes > 0)
            NodeStorageLog.TornTail(_logger, range, recoveryOf(replica).TornBytes);
        return replica;
    }

    /// <summary>
    /// The first replicas of a partition know that it is empty. A later one must first copy the data of the others.
    /// </summary>
    private EventualReplicaOptions EventualOptionsOf(RangeId range, ReplicaManifest.Entry entry) =>
        new(
            range,
            entry.Id,
            DirectoryOf(range),
            entry.Conflict!.Value,
            entry.Initial == RangeConfiguration.Unknown ? ReplicaStanding.Later : ReplicaStanding.First,
            _options.Wal,
            _options.GroupCommit
        )
        {
            Idempotency = _node.Idempotency,
            Runs = Runs,
            Memory = Memory,
        };

    private RangeReplicaOptions OptionsOf(RangeId range, ReplicaManifest.Entry entry) =>
        new(range, entry.Id, DirectoryOf(range), _options.Wal, _options.GroupCommit, entry.Initial)
        {
            IsUnfilled = entry.IsUnfilled,
            Runs = range == RangeId.Meta ? null : Runs,
            Memory = Memory,
        };

    /// <summary>
    /// About how many bytes a new replica needs of one that is not in memory; zero if its files have just been deleted.
    /// </summary>
    public long EstimateBytes(RangeId range)
    {
        try
        {
            return ClosedLogSize.Estimate(Files, DirectoryOf(range));
        }
        catch (IOException)
        {
            return 0;
        }
    }

    /// <summary>The size of all files of a replica; zero if they have just been deleted.</summary>
    public long FileBytes(RangeId range)
    {
        var directory = DirectoryOf(range);
        try
        {
            return Files
                .ListFiles(directory)
                .Sum(name =>
                {
                    using var file = Files.OpenRead(Path.Combine(directory, name));
                    return file.Length;
                });
        }
        catch (IOException)
        {
            return 0;
        }
    }

    /// <summary>The size of the newest checkpoint of a closed replica; zero if it has none.</summary>
    public long CheckpointBytes(RangeId range)
    {
        try
        {
            return Files.DirectoryExists(DirectoryOf(range))
                ? ClosedLogSize.OfCheckpoint(Files, DirectoryOf(range))
                : 0;
        }
        catch (IOException)
        {
            return 0; // opening the replica meets the error again, and reports it
        }
    }

    /// <summary>Ever more rarely, because each round tries again.</summary>
    private void TellRunFailure(Exception exception)
    {
        if (long.IsPow2(Interlocked.Increment(ref _runFailures)))
            NodeStorageLog.RunNotWritten(_logger, exception.Message);
    }

    private bool HasFiles(string directory) => Files.DirectoryExists(directory) && Files.ListFiles(directory).Count > 0;

    /// <summary>
    /// Removes leftovers of a crash before the replica was marked as opened. No other node has seen them.
    /// </summary>
    private void MakeEmpty(string directory)
    {
        if (Files.DirectoryExists(directory))
        {
            Clear(directory);
            return;
        }

        Files.CreateDirectory(directory);
        Files.SyncDirectory(_rangesDirectory);
    }

    private void Clear(string directory)
    {
        foreach (var file in Files.ListFiles(directory))
            Files.Delete(Path.Combine(directory, file));
    }

    /// <summary>Where the replica of a range has its files.</summary>
    public string DirectoryOf(RangeId range) => Path.Combine(_rangesDirectory, range.ToString());
}
