using System.Text;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Wal;

/// <summary>The hard state of one replica in two slot files, <c>hard-state-a</c> and <c>hard-state-b</c>.</summary>
/// <remarks>
/// Each write durably updates one slot and then the other. So a crash tears at most one slot, and the newest valid one
/// is used. If the newest slot is damaged later, the other one has the same content, and no older promise returns. The
/// second sync is affordable because writes are rare. After the first write both slots exist. From then on, two invalid
/// slots or a missing one mean corruption. After a failed write the content of the disk is unknown, so the failure is
/// final. Not thread-safe.
/// </remarks>
internal sealed class HardStateFile
{
    /// <summary>The maximum size of <see cref="HardState.Extension"/>.</summary>
    public const int MaxExtensionBytes =
        HardStateSlot.Bytes - HardStateSlot.FixedBytes - HardStateSlot.MaxNameBytes - sizeof(uint);

    private readonly IWalFileSystem _fileSystem;
    private readonly string _directory;
    private readonly RangeId _range;
    private readonly Guid _incarnation;
    private HardState? _current;
    private ulong _sequence;
    private Exception? _brokenBy;

    private HardStateFile(IWalFileSystem fileSystem, string directory, RangeId range, Guid incarnation)
    {
        _fileSystem = fileSystem;
        _directory = directory;
        _range = range;
        _incarnation = incarnation;
    }

    /// <summary>Whether <see cref="Open"/> found a torn or outdated slot and rewrote it.</summary>
    public bool Repaired { get; private set; }

    /// <summary>
    /// Reads both slots, and repairs one that a crash has torn. Both are durable when this returns, even if a failed
    /// sync had left them only in the system's cache.
    /// </summary>
    /// <exception cref="WalCorruptionException">
    /// Both slots exist and none is valid, or a slot belongs to another replica.
    /// </exception>
    /// <exception cref="WalIOException">A system call failed.</exception>
    public static HardStateFile Open(IWalFileSystem fs, string directory, RangeId range, Guid incarnation)
    {
        var file = new HardStateFile(fs, directory, range, incarnation);
        file.Load();
        return file;
    }

    /// <summary>
    /// Returns the newest readable state without repairing anything; null if no slot of this replica is valid. The
    /// files may be in use, and the state may not be durable yet.
    /// </summary>
    /// <exception cref="WalIOException">A system call failed.</exception>
    public static HardState? Peek(IWalFileSystem fs, string directory, RangeId range, Guid incarnation)
    {
        HardStateSlot? newest = null;
        foreach (var name in (ReadOnlySpan<string>)[WalFileNames.HardStateA, WalFileNames.HardStateB])
        {
            if (
                ReadSlot(fs, Path.Combine(directory, name), out _) is { } slot
                && slot.Range == range
                && slot.Incarnation == incarnation
                && !(slot.Sequence <= newest?.Sequence)
            )
                newest = slot;
        }

        return newest?.State;
    }

    /// <summary>
    /// The last written state; null before the first write. If the process crashed during a write, it is the old or the
    /// new state.
    /// </summary>
    public HardState? Read() => _current;

    /// <summary>Replaces the state. Durable when it returns.</summary>
    /// <exception cref="ArgumentException">The name or the extension is too long.</exception>
    /// <exception cref="DiskFullException">
    /// There is no space for the slots. Only the first write can fail like this.
    /// </exception>
    /// <exception cref="WalBrokenException">
    /// This write or an earlier one failed. After a restart, the file has either the old or the new state.
    /// </exception>
    public void Write(HardState state)
    {
        if (
            Encoding.UTF8.GetByteCount(state.PromisedNode) > HardStateSlot.MaxNameBytes
            || state.Extension.Length > MaxExtensionBytes
        )
            throw new ArgumentException(
                $"the node name is limited to {HardStateSlot.MaxNameBytes} bytes, "
                    + $"and the extension to {MaxExtensionBytes}",
                nameof(state)
            );
        if (_brokenBy is not null)
            throw new WalBrokenException(_brokenBy.Message, _brokenBy);
        state = state with { Extension = state.Extension.ToArray() };
        try
        {
            // Each slot is durable before the next one is written, so one of them is always valid.
            WriteSlot(WalFileNames.HardStateA, state, _sequence + 1);
            WriteSlot(WalFileNames.HardStateB, state, _sequence + 1);
        }
        catch (DiskFullException) when (_current is null)
        {
            throw; // opening ignores a torn first slot if there is no second one
        }
        catch (Exception exception)
        {
            _brokenBy = exception;
            throw new WalBrokenException($"writing a hard state failed: {exception.Message}", exception);
        }

        _current = state;
        _sequence++;
    }

    /// <summary>
    /// Reads a slot for the offline tools. Returns null without a problem if it is missing, and null with a problem if
    /// it is invalid.
    /// </summary>
    internal static HardStateSlot? ReadSlot(IWalFileSystem fileSystem, string path, out string problem)
    {
        problem = "";
        return fileSystem.IsMissing(path) ? null : HardStateSlot.TryDecode(ReadBytes(fileSystem, path), out problem);
    }

    /// <summary>Returns the bytes of a slot; empty if the file has a wrong length.</summary>
    private static byte[] ReadBytes(IWalFileSystem fileSystem, string path)
    {
        using var file = fileSystem.OpenRead(path);
        var bytes = new byte[HardStateSlot.Bytes];
        return file.Length == bytes.Length && file.Read(0, bytes) == bytes.Length ? bytes : [];
    }

    private void Load()
    {
        var (pathA, pathB) = (
            Path.Combine(_directory, WalFileNames.HardStateA),
            Path.Combine(_directory, WalFileNames.HardStateB)
        );
        var (existsA, existsB) = (!_fileSystem.IsMissing(pathA), !_fileSystem.IsMissing(pathB));
        if (!existsA && !existsB)
            return;
        if (!existsA)
            // The first write creates it before slot b.
            throw new WalCorruptionException(pathA, 0, "the hard state is missing");
        SyncSlots(pathA, pathB);
        var a = ReadOwn(pathA, out var problemA);
        var b = ReadOwn(pathB, out var problemB);
        if (a is null && b is null)
        {
            if (existsB)
                throw new WalCorruptionException(pathA, 0, $"both hard states are invalid: {problemA}; {problemB}");
            return; // a crash interrupted the very first write
        }

        var newest = b is null || a?.Sequence >= b.Value.Sequence ? a!.Value : b.Value;
        if (!existsB && newest.Sequence > 1)
            throw new WalCorruptionException(pathB, 0, "the hard state is missing");
        (_current, _sequence) = (newest.State, newest.Sequence);

        // After a failed sync, the previous process may have left these bytes only in the system's cache, from where
        // they never reach the disk. Slot a is certainly durable only if slot b, which is written later, has the same
        // content.
        Repaired = a?.Sequence != b?.Sequence;
        if (existsB && b is null)
            // First, because slot a is the only valid one, and a crash may tear the slot that is being written.
            WriteSlot(WalFileNames.HardStateB, newest.State, newest.Sequence);
        if (Repaired)
            WriteSlot(WalFileNames.HardStateA, newest.State, newest.Sequence);
        if (!existsB || b is not null)
            WriteSlot(WalFileNames.HardStateB, newest.State, newest.Sequence);
    }

    /// <summary>Syncs the slots, because a killed process may have left them only in the system's cache.</summary>
    private void SyncSlots(params ReadOnlySpan<string> paths)
    {
        foreach (var path in paths)
        {
            if (_fileSystem.IsMissing(path))
                continue;
            using var file = _fileSystem.Open(path);
            file.Sync();
        }

        _fileSystem.SyncDirectory(_directory);
    }

    private HardStateSlot? ReadOwn(string path, out string problem)
    {
        var slot = ReadSlot(_fileSystem, path, out problem);
        if (
            slot is null
            && !_fileSystem.IsMissing(path)
            && HardStateSlot.NewerVersionOf(ReadBytes(_fileSystem, path)) is { } newer
        )
            throw new UnknownFormatException(path, newer);
        return slot is { } found && (found.Range != _range || found.Incarnation != _incarnation)
            ? throw new WalCorruptionException(
                path,
                0,
                $"the hard state belongs to range {found.Range}, incarnation {found.Incarnation}"
            )
            : slot;
    }

    private void WriteSlot(string name, HardState state, ulong sequence)
    {
        var bytes = new byte[HardStateSlot.Bytes];
        new HardStateSlot(_range, _incarnation, sequence, state).Encode(bytes);
        var path = Path.Combine(_directory, name);
        using (var file = _fileSystem.IsMissing(path) ? _fileSystem.Create(path) : _fileSystem.Open(path))
        {
            file.SetLength(bytes.Length);
            file.Write(0, bytes);
            file.Sync();
        }

        _fileSystem.SyncDirectory(_directory);
    }
}
