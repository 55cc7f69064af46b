namespace GrainDb.Engine.Wal.Journals;

/// <summary>
/// Keeps the end of the journal's last durable frame in a file of its own. In the journal's file it would be a second
/// block for each flush. The slot has the journal's salt, so it claims nothing of a journal that was emptied.
/// <para>
/// What holds: it is raised after the frame's flush. It may lag, so that needs no flush of its own, and a disk that
/// refuses it fails no frame.
/// </para>
/// <see cref="Raise"/> may run beside <see cref="Sync"/>.
/// </summary>
internal sealed class JournalEnd : IDisposable
{
    public const string Suffix = "-end";

    private readonly IWalFile _file;
    private readonly ulong _salt;

    // Guards the following fields, and is held while the slot is written, but not while it is synced.
    private readonly Lock _writing = new();
    private EndSlot _slot;
    private EndSlot _synced;

    private JournalEnd(IWalFile file, ulong salt) => (_file, _salt) = (file, salt);

    /// <summary>Durably creates a slot that claims nothing.</summary>
    public static JournalEnd Create(IWalFileSystem files, string journal, ulong salt)
    {
        var file = files.Create(journal + Suffix);
        try
        {
            default(EndSlot).WriteTo(file, salt);
            file.Sync();
            files.SyncDirectory(Path.GetDirectoryName(journal)!);
            return new(file, salt);
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>Notes that a lap is durable up to a length. A kill of the process cannot undo that.</summary>
    public void Raise(ulong lap, int bytes)
    {
        try
        {
            lock (_writing)
            {
                _slot = new(lap, (ulong)bytes);
                _slot.WriteTo(_file, _salt);
            }
        }
        catch (IOException)
        {
            // The sync writes it again.
        }
    }

    /// <summary>Makes the slot durable. If the disk refuses, the next call tries again. One caller at a time.</summary>
    /// <returns>The disk's error, which fails no frame; null if there was none.</returns>
    public IOException? Sync()
    {
        try
        {
            EndSlot written;
            lock (_writing)
            {
                if (_slot == _synced)
                    return null;
                written = _slot;
                written.WriteTo(_file, _salt); // again, because the first write or an earlier sync may have failed
            }

            _file.SyncData();
            lock (_writing)
                _synced = written;
            return null;
        }
        catch (IOException exception)
        {
            return exception;
        }
    }

    public void Dispose() => _file.Dispose();
}
