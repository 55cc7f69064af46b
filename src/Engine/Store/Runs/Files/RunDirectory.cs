using System.Collections.Immutable;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Recovery;

namespace GrainDb.Engine.Runs;

/// <summary>
/// The files of one open replica's runs. A file is deleted once no kept checkpoint names it and nothing holds it. That
/// one rule clears up after merges, splits, snapshots and crashes. Thread-safe.
/// </summary>
internal sealed class RunDirectory : IDisposable
{
    private readonly IWalFileSystem _files;
    private readonly WriteAheadLog _log;

    // Held while the checkpoints change. Taken before the other locks.
    private readonly Lock _checkpointing = new();

    // Held while a name changes. So none changes after the end, when the replica may have been opened again.
    private readonly Lock _changing = new();

    // Guards the following fields. Never held during I/O.
    private readonly Lock _lock = new();
    private readonly HashSet<RunHold> _holds = [];
    private readonly HashSet<long> _present = [];
    private HashSet<long>? _named;
    private long _lastId;

    private ImmutableHashSet<long> _damaged = [];
    private volatile bool _isClosed;

    /// <param name="storage">The node's.</param>
    /// <param name="files">The disk.</param>
    /// <param name="log">The replica's log.</param>
    /// <param name="gate">The replica's gate.</param>
    public RunDirectory(RunStorage storage, IWalFileSystem files, WriteAheadLog log, Lock gate)
    {
        (Storage, _files, _log, Gate, Serial) = (storage, files, log, gate, storage.NextSerial());
        foreach (var name in files.ListFiles(log.Directory))
        {
            if (WalFileNames.TryParseRun(name, out var id))
                _present.Add(id);
            else if (WalFileNames.TryParseDamagedRun(name, out id))
                _damaged = _damaged.Add(id);
        }

        var named = ReadCheckpoints();
        _damaged = _damaged.Union((_named ?? []).Except(_present));
        foreach (var file in named.Where(file => !_damaged.Contains(file.Id)))
            CheckLength(file);
        _present.UnionWith(_damaged);
        _lastId = _present.DefaultIfEmpty().Max();
        Room = new(storage, files, log);
    }

    public RunStorage Storage { get; }

    public Lock Gate { get; }

    public ReplicaRoom Room { get; }

    public GarbageFinder Garbage { get; } = new();

    /// <summary>
    /// Tells its files from those of other directories, and of earlier openings, in the node's caches.
    /// </summary>
    public long Serial { get; }

    public string Path => _log.Directory;

    public bool HasFiles
    {
        get
        {
            lock (_lock)
                return _present.Count > 0;
        }
    }

    /// <summary>Whether a file of a run is known to be damaged or missing.</summary>
    public bool IsDamaged(SortedRun run) =>
        Volatile.Read(ref _damaged) is { IsEmpty: false } damaged
        && run.Files.Select(file => file.Id).Any(damaged.Contains);

    /// <summary>Whether a checkpoint keeps files beside these.</summary>
    public bool NamesMoreThan(RunManifest manifest)
    {
        lock (_lock)
            return _named?.Count > manifest.Files.Count();
    }

    /// <summary>Returns a filter or a large value; null only if <paramref name="mode"/> forbids the disk.</summary>
    /// <exception cref="WalCorruptionException">It is damaged. Its file is marked.</exception>
    public byte[]? Read(RunFile file, BlockHandle handle, ReadMode mode, bool isIndex) =>
        Read(file, handle, mode, isIndex, hasEntries: false);

    /// <summary>The same for a block of entries. The cache gets an old block as it was converted.</summary>
    public RunBlock? ReadBlock(RunFile file, BlockHandle handle, ReadMode mode, bool isIndex = false) =>
        Read(file, handle, mode, isIndex, hasEntries: true) is { } bytes ? RunBlock.Of(bytes) : null;

    /// <inheritdoc cref="BlockCache.NoteMiss"/>
    public bool NoteMiss(RunFile file, BlockHandle handle, bool mayEnter) =>
        Storage.Cache.NoteMiss(new(Serial, file.Id, handle.Offset), mayEnter);

    /// <summary>Reads some blocks as they are stored. The caller checks them.</summary>
    /// <returns>False if they may be damaged. <see cref="ReadBlock"/> then finds out which one is.</returns>
    public bool TryReadStored(RunFile file, int offset, Span<byte> into)
    {
        ThrowUnlessReadable();
        if (file.Image is { } image)
            return image.Read(offset, into) == into.Length;
        try
        {
            using var open = Open(file);
            return open.File.Read(offset, into) == into.Length;
        }
        catch (Exception exception) when (RunVerifier.AsDamage(exception, PathOf(file.Id)) is not null)
        {
            return false;
        }
    }

    /// <summary>Notes that a file is damaged, also for the next opening if the disk allows.</summary>
    public void MarkDamaged(long id, WalCorruptionException damage)
    {
        lock (_changing)
        {
            if (_isClosed || !ImmutableInterlocked.Update(ref _damaged, damaged => damaged.Add(id)))
                return;
            RunVerifier.Mark(_files, Path, id);
        }

        Storage.FoundDamage?.Invoke(damage);
    }

    /// <param name="runs">Runs that something else still holds; null for all files.</param>
    public RunHold Hold(SortedRun[]? runs)
    {
        var hold = new RunHold(this, runs);
        lock (_lock)
            _holds.Add(hold);
        return hold;
    }

    public void Release(RunHold hold)
    {
        lock (_lock)
            _holds.Remove(hold);
    }

    public (long Id, IWalFile File) Create(RunHold hold)
    {
        EnsureRoom(0);
        lock (_changing)
        {
            var id = NextId(hold);
            return (id, _files.Create(PathOf(id)));
        }
    }

    /// <summary>A number for a <see cref="RunImage"/>. No file on disk ever gets it.</summary>
    public long NextImageId()
    {
        lock (_lock)
            return ++_lastId;
    }

    public RunFile Link(RunDirectory from, RunFile file, RunHold hold)
    {
        lock (_changing)
        {
            var id = NextId(hold);
            _files.Link(from.PathOf(file.Id), PathOf(id));
            if (from.IsDamaged(new([file])))
                MarkDamaged(id, new(PathOf(id), 0, "the file was damaged before its range was split"));
            return file with { Id = id };
        }
    }

    public void Sync() => _files.SyncDirectory(Path);

    /// <summary>Runs leave the log's reserve free.</summary>
    /// <exception cref="DiskFullException">So many more bytes do not fit.</exception>
    public void EnsureRoom(long bytes)
    {
        if (!HasRoom(bytes))
            throw new DiskFullException(Path, "there is no free space for a run");
    }

    public bool HasRoom(long bytes) => Room.Measure().WithReserve >= bytes;

    public WalBrokenException Break(WalIOException cause) => _log.Break("writing a run failed", cause);

    /// <summary>Runs a change of the log's checkpoints. No file is deleted meanwhile. One at a time.</summary>
    public void ChangeCheckpoints(Action change)
    {
        using var alone = _checkpointing.EnterScope();
        lock (_lock)
            _named = null;
        try
        {
            change();
        }
        finally
        {
            // After a failure only a restart can tell which checkpoints are durable.
            if (_log.Status != WalStatus.Broken)
                TryReadCheckpoints();
        }
    }

    /// <summary>Deletes the files that are not needed any more. One in use waits for the next sweep. Blocks.</summary>
    public void Sweep()
    {
        SweepLog();
        foreach (var id in FindUnneeded())
        {
            lock (_changing)
            {
                if (_isClosed)
                    return;
                Storage.OpenFiles.Close(Serial, id);
                if (!_files.TryDelete(PathOf(id)))
                    continue;
                Room.Borrow(id, bytes: 0);
                if (
                    _damaged.Contains(id)
                    && !_files.TryDelete(System.IO.Path.Combine(Path, WalFileNames.DamagedRun(id)))
                )
                    continue;
                ImmutableInterlocked.Update(ref _damaged, damaged => damaged.Remove(id));
                lock (_lock)
                    _present.Remove(id);
            }
        }
    }

    public void Dispose()
    {
        lock (_changing)
            _isClosed = true;
        Room.Dispose();
        Storage.OpenFiles.Close(Serial, file: null);
    }

    /// <summary>The log's leftovers may include a checkpoint, which keeps its runs until it is gone.</summary>
    private void SweepLog()
    {
        if (_log.Leftovers.IsEmpty || _checkpointing.IsHeldByCurrentThread || !_checkpointing.TryEnter())
            return;
        try
        {
            lock (_changing)
            {
                // Reading a checkpoint that is still in use could wait for seconds, in every sweep.
                if (!_isClosed && _log.Status != WalStatus.Broken && _log.DeleteLeftovers())
                    TryReadCheckpoints();
            }
        }
        finally
        {
            _checkpointing.Exit();
        }
    }

    private string PathOf(long id) => System.IO.Path.Combine(Path, WalFileNames.Run(id));

    private byte[]? Read(RunFile file, BlockHandle handle, ReadMode mode, bool isIndex, bool hasEntries)
    {
        var address = new BlockAddress(Serial, file.Id, handle.Offset);
        if (mode != ReadMode.PastCache && Storage.Cache.Find(address, isIndex) is { } cached)
            return cached;
        if (mode == ReadMode.CacheOnly)
            return null;
        var block = Load(file, handle);
        if (hasEntries)
            block = RunBlock.Of(block).Bytes;
        if (mode != ReadMode.PastCache)
            Storage.Cache.Offer(address, block, isIndex, onlyIfRepeated: mode == ReadMode.CacheIfRepeated);
        return block;
    }

    private void ThrowUnlessReadable()
    {
        if (Gate.IsHeldByCurrentThread)
            throw new InvalidOperationException("nobody may read the disk under a replica's gate");
        ObjectDisposedException.ThrowIf(_isClosed, this);
    }

    private byte[] Load(RunFile file, BlockHandle handle)
    {
        ThrowUnlessReadable();
        try
        {
            return ReadFromDisk(file, handle);
        }
        catch (Exception exception) when (RunVerifier.AsDamage(exception, PathOf(file.Id)) is { } damage)
        {
            ObjectDisposedException.ThrowIf(_isClosed, this);
            var gap = GapLocator.Find(file, handle, other => TryReadFromDisk(file, other));
            var reason = $"{damage.Reason}, at {gap.Describe()}";
            MarkDamaged(file.Id, new(damage.File, damage.Offset, reason));
            throw new WalCorruptionException(damage.File, damage.Offset, reason) { Gap = gap };
        }
    }

    private byte[] ReadFromDisk(RunFile file, BlockHandle handle) =>
        RunVerifier.ReadTwice(() => ReadOnce(file, handle), failure => PrepareSecondRead(file, failure));

    private void PrepareSecondRead(RunFile file, IOException failure)
    {
        Storage.OpenFiles.Close(Serial, file.Id);
        lock (_changing)
        {
            ObjectDisposedException.ThrowIf(_isClosed, this);
            RunVerifier.CheckDisk(_files, Path, failure);
        }
    }

    private byte[] ReadOnce(RunFile file, BlockHandle handle)
    {
        if (file.Image is { } image)
            return handle.ReadFrom(image);
        using var open = Open(file);
        return handle.ReadFrom(open.File);
    }

    private OpenFiles.SharedFile Open(RunFile file)
    {
        var open = Storage.OpenFiles.Use(Serial, file.Id, () => _files.OpenRead(PathOf(file.Id)));
        if (_isClosed)
            Storage.OpenFiles.Close(Serial, file.Id);
        return open;
    }

    private byte[]? TryReadFromDisk(RunFile file, BlockHandle handle)
    {
        try
        {
            return ReadFromDisk(file, handle);
        }
        catch (Exception exception) when (RunVerifier.AsDamage(exception, PathOf(file.Id)) is not null)
        {
            return null;
        }
    }

    /// <summary>A file that was cut short must not count as sound until somebody reads it.</summary>
    private void CheckLength(RunFile file)
    {
        using var open = _files.OpenRead(PathOf(file.Id));
        if (open.Length is var length && length != file.Bytes)
            MarkDamaged(file.Id, new(open.Path, 0, $"the file has {length} bytes, but its manifest says {file.Bytes}"));
    }

    private long NextId(RunHold hold)
    {
        ObjectDisposedException.ThrowIf(_isClosed, this);
        lock (_lock)
        {
            hold.Created.Add(++_lastId);
            _present.Add(_lastId);
            return _lastId;
        }
    }

    private void TryReadCheckpoints()
    {
        try
        {
            ReadCheckpoints();
        }
        catch (IOException)
        {
            // The change counts, and its caller must go on. All files stay until the next one.
        }
    }

    private List<RunFile> ReadCheckpoints()
    {
        var files = RunVerifier.FilesOf(_files, Path);
        HashSet<long> named = [.. files.Select(file => file.Id)];
        lock (_lock)
            _named = named;
        return files;
    }

    private List<long> FindUnneeded()
    {
        lock (_lock)
        {
            if (_named is null || _present.Count == _named.Count || _holds.Any(hold => hold.Runs is null))
                return [];
            var held = _holds
                .SelectMany(hold => hold.Runs!)
                .Distinct()
                .SelectMany(run => run.Files, (_, file) => file.Id);
            return [.. _present.Except(_named).Except(held).Except(_holds.SelectMany(hold => hold.Created)).Order()];
        }
    }
}
