using GrainDb.Engine.Catalog;
using GrainDb.Engine.Runs;
using GrainDb.Engine.State;
using GrainDb.Engine.Wal;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Storage;

/// <summary>
/// The node's data directory with its lock, identity, manifest and replicas. It opens before the node joins the
/// cluster, and closes after all calls have ended. If the directory cannot be used, the node does not start.
/// </summary>
internal sealed class NodeStorage
{
    public const string RangesName = "ranges";

    private readonly Lock _manifestLock = new();

    // The replicas whose logs looked short at the start, until they have been opened. Guarded by the manifest's lock.
    private readonly HashSet<Guid> _short = [];
    private readonly INodeSettings _node;
    private readonly ILogger<NodeStorage> _logger;
    private readonly Func<Guid> _newId;
    private readonly string _rangesDirectory;
    private readonly IStorageSettings _options;
    private readonly TaskCompletionSource<bool> _admission = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private IDisposable? _directoryLock;
    private NodeIdentity? _identity;
    private ReplicaManifest? _manifest;
    private Tails? _tails;
    private volatile MetaPlace? _metaPlace;
    private bool _hasDeleted;

    public NodeStorage(
        INodeSettings node,
        IStorageSettings options,
        JournalSizes journal,
        IWalFileSystem files,
        Func<Guid> newId,
        ILogger<NodeStorage> logger,
        DirectoryOwnership? ownership = null
    )
    {
        _node = node;
        _options = options;
        _newId = newId;
        _logger = logger;
        _rangesDirectory = Path.Combine(node.DataDirectory, RangesName);
        Ownership = ownership ?? new(files, node.DataDirectory, newId());
        Reserve = new DiskReserve { WriteBytes = node.MaxValueBytes };
        Room = new DiskRoom(
            files,
            node.DataDirectory,
            () => options.Wal.ReservedFreeBytes + Reserve.Bytes + Reserve.WriteBytes,
            options.Wal.MaxSegmentBytes
        );
        Files = new ReservingFileSystem(new AnchoredFileSystem(files, Ownership), Room);
        Journal = new(Files, JournalPath, journal, tail => Tails.Park(tail));
        LogEnds = new(() => _manifest is { IsRaised: true });
        Aside = new(this, _rangesDirectory, newId, logger);
    }

    public DirectoryOwnership Ownership { get; }

    public IWalFileSystem Files { get; }

    public Journal Journal { get; }

    public LogEnds LogEnds { get; }

    public FilesAside Aside { get; }

    public DiskRoom Room { get; }

    public DiskReserve Reserve { get; }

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

    private string JournalPath => Path.Combine(_node.DataDirectory, Journal.FileName);

    private ReplicaManifest Manifest =>
        _manifest ?? throw new InvalidOperationException("the data directory is not open");

    public Tails Tails => _tails ?? throw new InvalidOperationException("the data directory is not open");

    /// <summary>Where the replica of a range has its files, in the data directory of a node.</summary>
    public static string DirectoryOf(string node, RangeId range) => Path.Combine(node, RangesName, range.ToString());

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
        Ownership.NoteJoined();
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
            foreach (var range in creation.Replicas.Select(replica => replica.Range))
            {
                // The directory of an opened replica may be away, and an empty one must not take its place.
                if (!Manifest.Find(range)!.IsOpened && !Files.DirectoryExists(DirectoryOf(range)))
                    Files.CreateDirectory(DirectoryOf(range));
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

    /// <summary>
    /// Whether a replica's log may lack records. It is then opened although nobody needs it, because an idle replica
    /// passes for a sound one.
    /// </summary>
    public bool MayLackRecords(ReplicaManifest.Entry entry)
    {
        lock (_manifestLock)
            return entry.HasParkedTail || entry.HasForgotten || _short.Contains(entry.Id);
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

    /// <summary>
    /// Whether a replica's removal has begun. It stays listed while a file cannot be deleted. A report asks this of
    /// every closed replica, so it takes no lock, which each write of the manifest holds until its sync.
    /// </summary>
    public bool IsRetired(RangeId range, Guid replica) => Manifest.IsRemoved(range, replica);

    /// <summary>Deletes the files of a retired replica that is not in use.</summary>
    public void DeleteReplica(RangeId range, Guid replica)
    {
        DeleteFiles(DirectoryOf(range));
        Unlist(range, () => Manifest.Unlist(range, replica));
    }

    /// <summary>
    /// Removes a replica that is not in use, and keeps its files. After a crash or a failure behind the rename, the
    /// replica is still listed, and a second call ends the removal. Whoever opens it before that finds it damaged.
    /// </summary>
    /// <returns>False if the node does not have this replica.</returns>
    public bool TrySetAside(RangeId range, Guid replica)
    {
        if (FindReplica(range)?.Id != replica)
            return false;
        Journal.Release(replica);
        if (IsThere(DirectoryOf(range)))
            Files.Rename(DirectoryOf(range), Aside.PathOf(range, replica));
        Files.SyncDirectory(_rangesDirectory);
        Tails.KeepCopy(range, replica);

        // The replica is not retired, and its directory may come back. So its tail goes only after its entry.
        lock (_manifestLock)
            Manifest.Unlist(range, replica);
        Unlist(range, changeManifest: null);
        return true;
    }

    /// <summary>Deletes everything about a deleted range. Its replica must not be in use.</summary>
    public void ForgetRange(RangeId range)
    {
        try
        {
            // Else a crash would leave half of the files, and the node would report them as damaged.
            if (FindReplica(range) is { IsOpened: true } entry)
                RetireReplica(range, entry.Id);
        }
        catch (DiskFullException)
        {
            // The deletion makes the room.
        }

        DeleteFiles(DirectoryOf(range));
        Unlist(range, () => Manifest.Forget(range));
    }

    /// <inheritdoc cref="ReplicaManifest.HintLog"/>
    public Guid? HintLog
    {
        get
        {
            lock (_manifestLock)
                return Manifest.HintLog;
        }
    }

    /// <inheritdoc cref="ReplicaManifest.SetHintLog"/>
    public void SetHintLog(Guid? log)
    {
        lock (_manifestLock)
            Manifest.SetHintLog(log);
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

    /// <summary>Locks and reads the directory, and finishes the removals that a crash has interrupted.</summary>
    /// <exception cref="NodeStartException">The directory cannot be used.</exception>
    public void Open()
    {
        if (_node.BootstrapNodes.Count is var count && (count % 2 == 0 || count > KeyspaceLimits.MaxReplicationFactor))
            throw new NodeStartException(
                $"node {_node.Name}: {count} bootstrap nodes: "
                    + $"must be an odd number, at most {KeyspaceLimits.MaxReplicationFactor}"
            );
        try
        {
            _directoryLock = Ownership.Acquire();
            _identity = NodeIdentity.LoadOrCreate(Files, _node.DataDirectory, _node.Name, _newId);
            Files.SyncDirectory(_node.DataDirectory); // a killed process may have left its manifest only in the cache
            _manifest = ReplicaManifest.Load(Files, _node.DataDirectory);
            _tails = new(Files, _node.DataDirectory, _manifest, _manifestLock, _logger);
            _metaPlace = MetaRangeFile.Load(Files, _node.DataDirectory);
            if (!Files.DirectoryExists(_rangesDirectory))
            {
                if (_manifest.Replicas.Values.Any(replica => replica.IsOpened))
                    throw new DirectoryNotFoundException(
                        $"{_rangesDirectory} is missing. Put it back, or create it empty if its replicas are lost"
                    );
                Files.CreateDirectory(_rangesDirectory);
                Files.SyncDirectory(_node.DataDirectory);
            }

            if (!_manifest.IsRaised || _identity.DatabaseId is null)
                Admission = _admission.Task;
            foreach (var (range, replica) in _manifest.PartlyRemoved)
                FinishRemoval(range, replica);
            new JournalReplay(Files, _node.DataDirectory, _manifest, _tails, _logger).Run();
            foreach (var (range, entry) in _manifest.Replicas)
            {
                if (entry.IsOpened && _tails.LooksShort(new(range), entry.Id, skipsClosed: true))
                    _short.Add(entry.Id);
            }

            CreateMetaReplica();
        }
        catch (Exception exception)
        {
            _directoryLock?.Dispose();
            if (exception is IOException or UnauthorizedAccessException or WalCorruptionException)
                throw new NodeStartException($"node {_node.Name}: {exception.Message}");
            throw;
        }

        NodeStorageLog.Opened(_logger, _node.DataDirectory, _node.Name, Identity.Incarnation, _manifest.Replicas.Count);
    }

    /// <summary>Leaves the journal empty, unless the disk fails.</summary>
    public void Close()
    {
        try
        {
            Journal.Empty();
        }
        catch (IOException exception)
        {
            NodeStorageLog.JournalNotEmptied(_logger, exception.Message);
        }
        finally
        {
            Journal.Dispose();
            _directoryLock?.Dispose();
        }
    }

    /// <summary>
    /// Creates an empty journal if there is none. Earlier releases must already refuse the directory.
    /// </summary>
    public void CreateJournal()
    {
        lock (_manifestLock)
        {
            if (Manifest.HasJournal)
                return;
            Journal.Create(Files, JournalPath);
            Manifest.SetJournal(exists: true);
        }
    }

    /// <summary>Whether a replica was deleted since the last call.</summary>
    public bool TakeDeletions() => Interlocked.Exchange(ref _hasDeleted, false);

    /// <summary>A file that cannot be deleted must not keep the other ranges from starting.</summary>
    private void FinishRemoval(RangeId range, Guid replica)
    {
        try
        {
            DeleteReplica(range, replica);
        }
        catch (IOException exception)
        {
            NodeStorageLog.NotRemoved(_logger, range, exception.Message);
        }
    }

    /// <summary>The last step of each removal. No tail can be parked between its two parts.</summary>
    private void Unlist(RangeId range, Action? changeManifest)
    {
        Room.Release(DirectoryOf(range));
        lock (_manifestLock)
        {
            Tails.Delete(range);
            changeManifest?.Invoke();
        }

        NodeStorageLog.Removed(_logger, range);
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
                    [new PlannedReplica(RangeId.Meta, _newId(), RangeConfiguration.Unknown)]
                )
            );
    }

    /// <summary>The manifest still lists the replica, so after a crash the deletion starts again.</summary>
    private void DeleteFiles(string directory)
    {
        Volatile.Write(ref _hasDeleted, true); // also if a file stays
        if (!IsThere(directory))
            return;
        Clear(directory);
        Files.DeleteDirectory(directory);
        Files.SyncDirectory(_rangesDirectory);
    }

    /// <summary>
    /// Completes the log of a listed replica with its tail, opens its files, and then marks it as opened. If it has
    /// forgotten records, its files say so before the manifest stops saying it.
    /// </summary>
    public T OpenReplica<T>(
        RangeId range,
        bool isEventual,
        Func<ReplicaManifest.Entry, T> open,
        Func<T, WalRecovery> recoveryOf
    )
        where T : IDisposable
    {
        try
        {
            return OpenListed(range, isEventual, open, recoveryOf);
        }
        catch (ShortLogException loss) when (isEventual && FindReplica(range) is { } entry)
        {
            Tails.AcceptLoss(range, entry.Id, loss);
        }
        catch (WalCorruptionException damage) when (!isEventual && FindReplica(range) is { IsOpened: true } entry)
        {
            if (!Tails.TrySalvage(range, entry, DirectoryOf(range), damage))
                throw;
        }

        return OpenListed(range, isEventual, open, recoveryOf);
    }

    private T OpenListed<T>(
        RangeId range,
        bool isEventual,
        Func<ReplicaManifest.Entry, T> open,
        Func<T, WalRecovery> recoveryOf
    )
        where T : IDisposable
    {
        var directory = DirectoryOf(range);
        var entry = FindReplica(range) ?? throw new IOException($"this node has no replica of range {range}");
        if (IsRetired(range, entry.Id))
            throw new IOException($"the replica of range {range} is being deleted");
        if (entry.IsEventual != isEventual)
            throw new InvalidOperationException(
                $"the replica of range {range} is {(entry.IsEventual ? "eventual" : "strong")}"
            );
        if (StorageFaults.OpenMissingAsEmpty && !HasFiles(directory))
            entry = entry with { IsOpened = false };
        if (entry.IsOpened)
            entry = Complete(range, entry.Id);
        else
            MakeEmpty(range, entry);
        var replica = open(entry);
        try
        {
            lock (_manifestLock)
            {
                Manifest.MarkOpened(range, entry.Id);
                _short.Remove(entry.Id);
                if (entry.HasForgotten)
                    Manifest.Change([range], _ => entry with { HasForgotten = false });
            }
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

    public bool HasFiles(string directory) => IsThere(directory) && Files.ListFiles(directory).Count > 0;

    /// <exception cref="IOException">Nobody knows, because all ranges are away.</exception>
    public bool IsThere(string directory) =>
        Files.DirectoryExists(directory)
        || Files.ListDirectories(_rangesDirectory).Contains(Path.GetFileName(directory));

    /// <returns>The entry with which the replica opens.</returns>
    private ReplicaManifest.Entry Complete(RangeId range, Guid replica)
    {
        var directory = DirectoryOf(range);
        Journal.Release(replica);
        if (!HasFiles(directory))
            throw new WalCorruptionException(directory, 0, "the manifest lists this replica, but its files are missing")
            {
                LacksAllFiles = true,
            };

        // An eventual replica has no hard state that would keep it from beginning a new log, with its old dots.
        if (FindReplica(range)!.IsEventual && LogRecovery.SegmentNames(Files.ListFiles(directory)) is [])
            throw new WalCorruptionException(directory, 0, "it has no log segment");
        Tails.Unpark(range, _options.Wal);
        var entry = FindReplica(range)!;
        if (entry is { HasForgotten: true, IsEventual: true })
            return entry with { LaterActors = [.. entry.LaterActors ?? [], _newId()] };
        if (entry.HasForgotten)
            ReplicaFiles.GiveVoteUp(Files, directory, range, replica);
        return entry;
    }

    /// <summary>
    /// Removes leftovers of a crash before the replica was marked as opened. No other node has seen them. But the
    /// directory of a replaced eventual replica may have come back, with writes that only it has.
    /// </summary>
    private void MakeEmpty(RangeId range, ReplicaManifest.Entry entry)
    {
        var directory = DirectoryOf(range);
        if (entry.IsEventual && HasLogOfAnother(directory, entry.Id))
        {
            var aside = Aside.PathOf(range, _newId());
            NodeStorageLog.DamagedSetAside(_logger, range, aside);
            Files.Rename(directory, aside);
        }

        if (Files.DirectoryExists(directory))
        {
            Clear(directory);
            return;
        }

        Files.CreateDirectory(directory);
        Files.SyncDirectory(_rangesDirectory);
    }

    private bool HasLogOfAnother(string directory, Guid replica)
    {
        if (!HasFiles(directory) || LogRecovery.SegmentNames(Files.ListFiles(directory)) is not [var name, ..])
            return false;
        using var file = Files.OpenRead(Path.Combine(directory, name));
        Span<byte> first = stackalloc byte[SegmentHeader.Bytes];
        return !SegmentHeader.TryDecode(first[..file.Read(0, first)], out var header, out _)
            || header.Incarnation != replica;
    }

    private void Clear(string directory)
    {
        foreach (var file in Files.ListFiles(directory))
            Files.Delete(Path.Combine(directory, file));
    }

    /// <summary>Where the replica of a range has its files.</summary>
    public string DirectoryOf(RangeId range) => DirectoryOf(_node.DataDirectory, range);
}
