using System.Diagnostics;
using System.IO.Hashing;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Wal;

/// <summary>
/// Keeps the last LSN that a log's segments have made durable in a file of its own, so that an opening can tell a
/// damaged end from an append that a crash has torn. See docs/protocols/turns.md.
/// <para>
/// What holds: the slot never claims more than the segments have durably. It is raised after their flush, and lowered
/// durably before records are removed. It may lag, so raising needs no flush, and a disk that refuses it fails no
/// append: <see cref="Sync"/> makes up for both.
/// </para>
/// The file is open only during a call, so a replica needs no further descriptor. Thread-safe.
/// </summary>
/// <remarks>
/// In the segment's header, each flush would write a second block at another place of the disk, and a torn header would
/// cost the whole segment. An empty frame after the last one would mostly share its block with the records that it
/// vouches for.
/// </remarks>
/// <param name="directory">The replica's directory.</param>
/// <param name="incarnation">The replica.</param>
/// <param name="ends">Syncs it in the background. Without that, only a slot that exists is kept up to date.</param>
internal sealed class LogEnd(IWalFileSystem files, string directory, Guid incarnation, LogEnds? ends)
{
    private readonly string _path = PathIn(directory);
    private readonly ulong _salt = SaltOf(incarnation);

    // Held during a sync, for which an append therefore never waits. Taken before the next lock.
    private readonly Lock _syncing = new();
    private bool _isNameDurable;

    // Guards the following fields, and is held while the slot is written.
    private readonly Lock _writing = new();
    private DurableEnd _durable;
    private bool _exists;
    private bool _needsSync;
    private bool _isAbandoned;

    public DurableEnd Durable
    {
        get
        {
            lock (_writing)
                return _durable;
        }
    }

    public static string PathIn(string directory) => Path.Combine(directory, WalFileNames.End);

    public static DurableEnd Decode(ReadOnlySpan<byte> bytes, Guid incarnation)
    {
        var (last, vital, isClosed) = EndSlot.Decode(bytes, SaltOf(incarnation));
        return new(new(last), new(vital), isClosed);
    }

    /// <summary>Durably raises the slot of a log that is not open, unless the disk refuses that.</summary>
    public static void RaiseOffline(IWalFileSystem files, string directory, Guid incarnation, Lsn last, bool mayCreate)
    {
        var end = new LogEnd(files, directory, incarnation, new(() => mayCreate));
        try
        {
            end.Load(isDirectorySynced: false);
        }
        catch (IOException)
        {
            return; // the next opening raises it
        }

        end.Raise(last);
        end.Sync();
    }

    /// <summary>Reads the slot. Must precede all other calls.</summary>
    /// <exception cref="IOException">The directory is away, or the file cannot be read.</exception>
    public void Load(bool isDirectorySynced)
    {
        var bytes = EndSlot.ReadBytes(files, _path);
        lock (_syncing)
            lock (_writing)
            {
                (_durable, _exists) = (Decode(bytes, incarnation), bytes is not null);
                _isNameDurable = _exists && isDirectorySynced;
            }
    }

    /// <summary>Notes that the segments have these records durably. A kill of the process cannot undo that.</summary>
    /// <param name="last">The last of them.</param>
    /// <param name="vital">See <see cref="DurableEnd.Vital"/>; zero leaves it as it is.</param>
    public void Raise(Lsn last, Lsn vital = default)
    {
        lock (_writing)
        {
            _durable = new(
                last > _durable.Last ? last : _durable.Last,
                vital > _durable.Vital ? vital : _durable.Vital
            );
            Debug.Assert(_durable.Vital <= _durable.Last);
            if (_isAbandoned)
                return;
            AskForSync();
            try
            {
                using var file = OpenUnlessForbidden();
                if (file is not null)
                    Write(file);
            }
            catch (IOException)
            {
                // The sync writes it again.
            }
        }
    }

    /// <summary>Durably makes this record the last one that the slot claims. Needs no disk space.</summary>
    /// <exception cref="IOException">The old end may still stand, so no record may be removed.</exception>
    public void Reset(Lsn last)
    {
        lock (_syncing)
            lock (_writing)
            {
                _durable = new(last, _durable.Vital < last ? _durable.Vital : last);
                if (files.IsMissing(_path))
                    return;
                using var file = files.Open(_path);
                if (file.Length >= EndSlot.Bytes)
                    Write(file);
                file.Sync();
            }
    }

    /// <summary>Makes the slot durable. If the disk refuses, the node's next round tries again.</summary>
    /// <returns>The disk's error, which fails no append; null if there was none.</returns>
    public IOException? Sync()
    {
        lock (_syncing)
        {
            IOException? failure = null;
            try
            {
                if (TrySync())
                    return null;
            }
            catch (IOException exception)
            {
                failure = exception;
            }

            lock (_writing)
                AskForSync();
            return failure;
        }
    }

    /// <summary>Notes that the log has had its last append. The next <see cref="Sync"/> writes that.</summary>
    public void NoteClosed()
    {
        lock (_writing)
        {
            if (!_durable.IsClosed)
                AskForSync();
            _durable = _durable with { IsClosed = true };
        }
    }

    /// <summary>Ends all writes, because the next opening or a removal owns the directory from now on.</summary>
    public void Abandon()
    {
        lock (_syncing)
            lock (_writing)
                _isAbandoned = true;
    }

    private static ulong SaltOf(Guid incarnation) => XxHash3.HashToUInt64(incarnation.ToByteArray(bigEndian: true));

    private bool TrySync()
    {
        Debug.Assert(_syncing.IsHeldByCurrentThread);
        IWalFile? file = null;
        try
        {
            lock (_writing)
            {
                if (_isAbandoned || !_needsSync)
                    return true;
                _needsSync = false;
                file = OpenUnlessForbidden();
                if (file is null)
                    return false;
                Write(file); // again, because the first write or an earlier sync may have failed
            }

            file.SyncData();
        }
        finally
        {
            file?.Dispose();
        }

        if (!_isNameDurable)
            files.SyncDirectory(directory);
        return _isNameDurable = true;
    }

    private void AskForSync()
    {
        Debug.Assert(_writing.IsHeldByCurrentThread);
        if (!_needsSync)
            ends?.Add(this);
        _needsSync = true;
    }

    private IWalFile? OpenUnlessForbidden()
    {
        Debug.Assert(_writing.IsHeldByCurrentThread);
        if (_exists)
            return files.Open(_path);
        var file = ends is { MayCreate: true } ? files.Create(_path) : null;
        _exists = file is not null;
        return file;
    }

    private void Write(IWalFile file)
    {
        Debug.Assert(_writing.IsHeldByCurrentThread);
        new EndSlot(_durable.Last.Value, _durable.Vital.Value, _durable.IsClosed).WriteTo(file, _salt);
    }
}
