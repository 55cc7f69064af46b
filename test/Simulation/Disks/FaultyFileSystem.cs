using GrainDb.Engine.Wal;
using GrainDb.Engine.Wal.Journals;

namespace GrainDb.Simulation.Disks;

/// <summary>
/// A disk in memory that does everything that real ones do to a log: it loses what was not synced, names included;
/// keeps unsynced writes in any order and torn at any byte; fails syncs and drops the data; fills up; flips bits; stops
/// at any operation or byte; refuses to rename or delete a file in use. Deterministic: every choice comes from the
/// test. Knows no test framework.
/// </summary>
internal sealed class FaultyFileSystem : IWalFileSystem
{
    private const int InputOutputError = 5;
    private const int SharingViolation = 32;

    private static readonly char[] Separators = ['/', Path.DirectorySeparatorChar];

    private readonly Lock _gate = new();
    private readonly MemoryDirectory _root;
    private readonly HashSet<string> _locked = [];
    private readonly Dictionary<MemoryInode, int> _handles = [];

    // Each flush looks for the owner's mark, and the simulator's own garbage must not hide that of the product.
    private readonly Dictionary<string, string[]> _partsOfPath = new(StringComparer.Ordinal);
    private MemoryInode? _late; // what a deliberate error acknowledged: durable when anything else happens

    public FaultyFileSystem()
        : this(new MemoryDirectory()) { }

    private FaultyFileSystem(MemoryDirectory root) => _root = root;

    /// <summary>Asked before every operation that changes something or makes it durable.</summary>
    public Func<DiskOperation, DiskFault> Faults { get; set; } = _ => DiskFault.None;

    /// <summary>Asked before a file is renamed, replaced or deleted: whether another program has it open.</summary>
    public Func<string, ForeignUse> ForeignUseOf { get; set; } = _ => ForeignUse.None;

    /// <summary>Asked at each sync: whether the disk would take a slot now. See <see cref="Flush.IsKnown"/>.</summary>
    public Func<bool> TakesSlots { get; set; } = () => true;

    /// <summary>How the error for a missing path begins.</summary>
    public string NotFound { get; init; } = "there is no";

    /// <summary>False as on Windows, where not even a process's own open file can be replaced.</summary>
    public bool ReplacesOpenFiles { get; set; } = true;

    /// <summary>The machine stops in the middle of a write, when this many bytes in all were written.</summary>
    public long CrashAtByte { get; set; } = long.MaxValue;

    /// <summary>Size of the disk. At the bound a write is cut short, as it is on real ones.</summary>
    public long CapacityBytes { get; set; } = long.MaxValue;

    /// <summary>Operations so far, as counted for <see cref="DiskOperation.Index"/>.</summary>
    public int Operations { get; private set; }

    /// <summary>How often a file was opened to be read.</summary>
    public int ReadsBegun { get; private set; }

    public long BytesRead { get; private set; }

    /// <summary>Bytes written so far.</summary>
    public long BytesWritten { get; private set; }

    /// <summary>The machine stopped.</summary>
    public bool Crashed { get; private set; }

    /// <summary>Bytes that the files take, allocated ones included.</summary>
    public long UsedBytes
    {
        get
        {
            lock (_gate)
                return Inodes(_root).Distinct().Sum(i => (long)i.Length);
        }
    }

    /// <summary>The disk after a power loss, in a machine that runs again.</summary>
    public FaultyFileSystem AfterPowerLoss(CrashOutcome outcome)
    {
        lock (_gate)
            return new(_root.AfterPowerLoss(outcome, []));
    }

    /// <summary>
    /// The process was killed and another one starts: the system's cache is still there, locks are gone.
    /// </summary>
    public FaultyFileSystem AfterProcessKill() => new(_root);

    /// <summary>Stops the machine in the middle of what it is doing.</summary>
    /// <exception cref="SimulatedCrashException">Always.</exception>
    public void Crash()
    {
        Crashed = true;
        throw new SimulatedCrashException();
    }

    /// <summary>Flips one bit at rest.</summary>
    public void FlipBit(string path, int offset, int bit)
    {
        lock (_gate)
            File(path).FlipBit(offset, bit);
    }

    /// <summary>Overwrites bytes at rest with zeros.</summary>
    public void Zero(string path, int start, int end)
    {
        lock (_gate)
            File(path).Zero(start, end);
    }

    public Flush LastFlushOf(string path)
    {
        lock (_gate)
            return File(path).LastFlush;
    }

    /// <summary>Whether a file says where a log or the journal ends.</summary>
    public static bool IsSlot(string path) =>
        Path.GetFileName(path.AsSpan()) is WalFileNames.End or Journal.FileName + JournalEnd.Suffix;

    /// <summary>A copy of a file's bytes.</summary>
    public byte[] ReadAll(string path)
    {
        lock (_gate)
            return File(path).Bytes.ToArray();
    }

    public bool DirectoryExists(string path)
    {
        lock (_gate)
            return TryFind(path) is MemoryDirectory;
    }

    public void CreateDirectory(string path)
    {
        lock (_gate)
        {
            Begin(DiskOperationKind.CreateDirectory, path);
            if (TryFind(path) is null)
                Parent(path).Set(Path.GetFileName(path), new MemoryDirectory());
        }
    }

    public void DeleteDirectory(string path)
    {
        lock (_gate)
        {
            Begin(DiskOperationKind.DeleteDirectory, path);
            if (Directory(path).Names.Count > 0)
                throw new WalIOException("rmdir", path, 39, "not empty");
            Parent(path).Remove(Path.GetFileName(path));
        }
    }

    public IReadOnlyList<string> ListFiles(string directory)
    {
        lock (_gate)
            return [.. Directory(directory).Names.Where(n => n.Value is MemoryInode).Select(n => n.Key)];
    }

    public IReadOnlyList<string> ListDirectories(string directory)
    {
        lock (_gate)
            return [.. Directory(directory).Names.Where(n => n.Value is MemoryDirectory).Select(n => n.Key)];
    }

    public void SyncDirectory(string path)
    {
        lock (_gate)
        {
            Begin(DiskOperationKind.SyncDirectory, path);
            Directory(path).Sync();
        }
    }

    public bool FileExists(string path)
    {
        lock (_gate)
            return TryFind(path) is MemoryInode;
    }

    public IWalFile Create(string path)
    {
        lock (_gate)
        {
            Begin(DiskOperationKind.Create, path);
            if (TryFind(path) is MemoryInode present)
            {
                present.SetLength(0);
                return NewHandle(path, present);
            }

            var inode = new MemoryInode();
            Parent(path).Set(Path.GetFileName(path), inode);
            return NewHandle(path, inode);
        }
    }

    public IWalFile Open(string path)
    {
        lock (_gate)
            return NewHandle(path, File(path));
    }

    public IWalFile OpenRead(string path)
    {
        ReadsBegun++;
        return Open(path);
    }

    public void Delete(string path)
    {
        if (!TryDelete(path, outwaited: ForeignUse.Brief))
            throw InUse("unlink", path);
    }

    bool IWalFileSystem.TryDelete(string path) => TryDelete(path, outwaited: ForeignUse.None);

    public void Link(string from, string to)
    {
        lock (_gate)
        {
            Begin(DiskOperationKind.Create, to);
            Parent(to).Set(Path.GetFileName(to), File(from));
        }
    }

    public void Rename(string from, string to)
    {
        lock (_gate)
        {
            Begin(DiskOperationKind.Rename, from);
            _ = TryFind(from) ?? throw new FileNotFoundException($"{NotFound} {from}", from);
            if (ForeignUseOf(from) == ForeignUse.Lasting || !CanReplace(to))
                throw InUse("rename", from);
            Parent(from).Rename(Path.GetFileName(from), Path.GetFileName(to));
        }
    }

    public long FreeBytes(string directory) =>
        CapacityBytes == long.MaxValue ? long.MaxValue : CapacityBytes - UsedBytes;

    public IDisposable? TryLockDirectory(string directory)
    {
        lock (_gate)
            return _locked.Add(directory) ? new HeldLock(this, directory) : null;
    }

    internal int Read(MemoryInode inode, long offset, Span<byte> destination)
    {
        lock (_gate)
        {
            ThrowIfCrashed();
            if (offset >= inode.Length)
                return 0;
            var count = (int)Math.Min(destination.Length, inode.Length - offset);
            inode.Bytes.Slice((int)offset, count).CopyTo(destination);
            BytesRead += count;
            return count;
        }
    }

    internal void Write(MemoryInode inode, string path, long offset, ReadOnlySpan<byte> source)
    {
        lock (_gate)
        {
            Begin(DiskOperationKind.Write, path);
            var room = FreeBytes(path) - Math.Max(0, offset - inode.Length);
            var growth = offset + source.Length - Math.Max(offset, inode.Length);
            var fitting = growth <= room ? source.Length : (int)Math.Max(0, source.Length - (growth - room));
            var untilCrash = (int)Math.Min(fitting, CrashAtByte - BytesWritten);
            if (untilCrash > 0)
                inode.Write((int)offset, source[..untilCrash]);
            BytesWritten += untilCrash;
            if (BytesWritten >= CrashAtByte)
                Crash();
            if (fitting < source.Length)
                throw new DiskFullException(path, "no space left on the simulated disk");
        }
    }

    internal void SetLength(MemoryInode inode, string path, long length, DiskOperationKind kind)
    {
        lock (_gate)
        {
            Begin(kind, path);
            if (length - inode.Length > FreeBytes(path))
                throw new DiskFullException(path, "no space left on the simulated disk");
            inode.SetLength((int)length);
        }
    }

    internal void Sync(MemoryInode inode, string path, bool isLate = false)
    {
        lock (_gate)
        {
            try
            {
                Begin(DiskOperationKind.SyncFile, path);
            }
            catch (WalIOException)
            {
                inode.FailSync();
                throw;
            }

            if (isLate && !IsSlot(path))
                _late = inode;
            else
                inode.Sync(TakesSlots());
        }
    }

    internal void Close(MemoryInode inode)
    {
        lock (_gate)
        {
            if (--_handles[inode] == 0)
                _handles.Remove(inode);
        }
    }

    private MemoryFile NewHandle(string path, MemoryInode inode)
    {
        _handles[inode] = _handles.GetValueOrDefault(inode) + 1;
        return new(this, path, inode);
    }

    private bool CanReplace(string path) =>
        TryFind(path) is not MemoryInode present
        || ((ReplacesOpenFiles || !_handles.ContainsKey(present)) && ForeignUseOf(path) != ForeignUse.Lasting);

    private bool TryDelete(string path, ForeignUse outwaited)
    {
        lock (_gate)
        {
            Begin(DiskOperationKind.Delete, path);
            if (TryFind(path) is not MemoryInode)
                return true;
            if (ForeignUseOf(path) > outwaited)
                return false;
            Parent(path).Remove(Path.GetFileName(path));
            return true;
        }
    }

    private static WalIOException InUse(string operation, string path) =>
        new(operation, path, SharingViolation, "the simulated file is in use") { IsInUse = true };

    private void Begin(DiskOperationKind kind, string path)
    {
        ThrowIfCrashed();
        switch (Faults(new(Operations++, kind, path)))
        {
            case DiskFault.InputOutput:
                throw new WalIOException(kind.ToString(), path, InputOutputError, "simulated I/O error");
            case DiskFault.Full:
                throw new DiskFullException(path, "simulated full disk");
            case DiskFault.Crash:
                Crash();
                break;
        }

        if (IsSlot(path))
            return; // it follows each flush at once, and so would hide the error
        _late?.Sync();
        _late = null;
    }

    private void ThrowIfCrashed()
    {
        if (Crashed)
            throw new SimulatedCrashException();
    }

    private static IEnumerable<MemoryInode> Inodes(MemoryDirectory directory) =>
        directory.Names.Values.SelectMany(n => n is MemoryDirectory d ? Inodes(d) : [(MemoryInode)n]);

    private object? TryFind(string path)
    {
        ThrowIfCrashed();
        object? node = _root;
        if (!_partsOfPath.TryGetValue(path, out var parts))
            _partsOfPath[path] = parts = path.Split(Separators, StringSplitOptions.RemoveEmptyEntries);
        foreach (var part in parts)
            node = node is MemoryDirectory directory && directory.Names.TryGetValue(part, out var child) ? child : null;
        return node;
    }

    private MemoryDirectory Directory(string path) =>
        TryFind(path) as MemoryDirectory ?? throw new DirectoryNotFoundException($"{NotFound} {path}");

    private MemoryDirectory Parent(string path) => Directory(Path.GetDirectoryName(path) ?? "/");

    private MemoryInode File(string path) =>
        TryFind(path) as MemoryInode ?? throw new FileNotFoundException($"{NotFound} {path}", path);

    private sealed class HeldLock(FaultyFileSystem disk, string directory) : IDisposable
    {
        public void Dispose()
        {
            lock (disk._gate)
                disk._locked.Remove(directory);
        }
    }
}
