using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Wal;

/// <summary>
/// The checkpoint files of one replica. It keeps the newest two, and the log keeps the records since the older one. So
/// if the newest checkpoint is damaged, only the replay gets longer. While there is only one, the log keeps everything
/// from LSN 1. The two may be a checkpoint and its copy (<see cref="CopyNewest"/>).
/// </summary>
internal sealed class CheckpointStore
{
    private const int Kept = 2;

    private readonly WriteAheadLog _log;
    private readonly string _directory;
    private readonly RangeId _range;
    private readonly Guid _incarnation;
    private readonly Lock _removing;
    private readonly Lock _gate = new();
    private readonly List<Stored> _valid = []; // ascending; only header and footer were checked
    private readonly List<InvalidCheckpoint> _invalid = [];
    private bool _writing;
    private int _installs;

    /// <param name="log">The log that the checkpoints belong to.</param>
    /// <param name="removing">The log's lock for removing and replacing files. It is taken before the gate.</param>
    /// <param name="fileSystem">The files.</param>
    /// <param name="directory">The replica's directory.</param>
    /// <param name="incarnation">The replica's incarnation.</param>
    public CheckpointStore(
        WriteAheadLog log,
        Lock removing,
        IWalFileSystem fileSystem,
        string directory,
        RangeId range,
        Guid incarnation
    )
    {
        _log = log;
        _removing = removing;
        FileSystem = fileSystem;
        _directory = directory;
        _range = range;
        _incarnation = incarnation;
        foreach (var name in fileSystem.ListFiles(directory).Order(StringComparer.Ordinal))
        {
            if (!WalFileNames.TryParseCheckpoint(name, out var lsn))
                continue;
            var path = Path.Combine(directory, name);
            using var reader = CheckpointReader.TryOpen(
                fileSystem,
                path,
                range,
                incarnation,
                [],
                verifyBlocks: false,
                out var problem
            );
            if (reader is null)
            {
                _invalid.Add(new(path, problem));
                continue;
            }

            _valid.Add(new(lsn, path, reader.BlockBytes));
        }
    }

    public IWalFileSystem FileSystem { get; }

    /// <summary>The newest checkpoint that is probably valid; zero if there is none.</summary>
    public Lsn Newest
    {
        get
        {
            lock (_gate)
                return _valid.Count == 0 ? Lsn.Zero : _valid[^1].Lsn;
        }
    }

    /// <summary>Approximate size of the newest checkpoint; zero if there is none.</summary>
    public long NewestBytes
    {
        get
        {
            lock (_gate)
                return _valid.Count == 0 ? 0 : _valid[^1].Bytes;
        }
    }

    /// <summary>Approximate size of all valid checkpoints.</summary>
    public long AllBytes
    {
        get
        {
            lock (_gate)
                return _valid.Sum(stored => stored.Bytes);
        }
    }

    /// <summary>The log must keep the records after this LSN, so that the older checkpoint stays usable.</summary>
    public Lsn Protected
    {
        get
        {
            lock (_gate)
                return _valid.Count < Kept ? Lsn.Zero : _valid[^Kept].Lsn;
        }
    }

    /// <summary>Checkpoints that were found invalid since the log was opened.</summary>
    public IReadOnlyList<InvalidCheckpoint> Invalid
    {
        get
        {
            lock (_gate)
                return [.. _invalid];
        }
    }

    /// <summary>The number of snapshots installed since the log was opened.</summary>
    public int Installs
    {
        get
        {
            lock (_gate)
                return _installs;
        }
    }

    private string PathOf(Lsn lsn) => Path.Combine(_directory, WalFileNames.Checkpoint(lsn));

    public CheckpointHeader Header(Lsn lsn, Epoch epoch, Timestamp timestamp, ReadOnlySpan<byte> meta) =>
        meta.Length <= CheckpointHeader.MaxMetaBytes
            ? new(_range, _incarnation, lsn, epoch, timestamp, meta.ToArray())
            : throw new ArgumentException(
                $"meta has {meta.Length} bytes, at most {CheckpointHeader.MaxMetaBytes}",
                nameof(meta)
            );

    public CheckpointWriter Begin(CheckpointHeader header, CheckpointOrigin origin, CheckpointPace? pace) =>
        Begin(header, PathOf(header.Lsn), origin, pace);

    /// <summary>
    /// Writes the newest checkpoint a second time, and checks each block on the way. The copy takes the place of the
    /// older checkpoint, so the log before them is not needed any more. A manifest replaces the copy's first block.
    /// </summary>
    /// <exception cref="DiskFullException">There is no room for the copy. Nothing has changed.</exception>
    /// <exception cref="WalBrokenException">The checkpoint is damaged, or writing failed.</exception>
    public void CopyNewest(
        CheckpointOrigin origin,
        byte[]? manifest,
        CheckpointPace? pace,
        CancellationToken cancellationToken
    )
    {
        string path;
        lock (_gate)
            path = _valid[^1].Path;
        try
        {
            using var source = CheckpointReader.TryOpen(
                FileSystem,
                path,
                _range,
                _incarnation,
                [],
                verifyBlocks: false,
                out var problem
            ) ?? throw new WalCorruptionException(path, 0, problem);
            using var copy = Begin(
                Header(source.Lsn, source.Epoch, source.Timestamp, source.Meta.Span) with
                {
                    HasRuns = source.HasRuns,
                },
                path == PathOf(source.Lsn)
                    ? Path.Combine(_directory, WalFileNames.CheckpointCopy(source.Lsn))
                    : PathOf(source.Lsn),
                origin,
                pace
            );
            foreach (var block in source.ReadBlocks())
            {
                cancellationToken.ThrowIfCancellationRequested();
                copy.WriteBlock(manifest ?? block.Span);
                manifest = null;
            }

            copy.Commit();
        }
        catch (WalCorruptionException exception)
        {
            throw Broken("the newest checkpoint is damaged", exception);
        }
    }

    private CheckpointWriter Begin(CheckpointHeader header, string path, CheckpointOrigin origin, CheckpointPace? pace)
    {
        var lsn = header.Lsn;
        if (lsn < Newest)
            throw new ArgumentException($"LSN {lsn} is below the newest checkpoint, {Newest}", nameof(header));
        lock (_gate)
        {
            if (_writing)
                throw new InvalidOperationException("another checkpoint is being written");
            _writing = true;
        }

        try
        {
            _log.Leftovers.Reclaim(path + WalFileNames.TemporarySuffix);
            return new(this, header, path, origin, pace);
        }
        catch (Exception exception)
            when (exception is DiskFullException or OutOfMemoryException
                || Descriptors.IsLack(exception)
                || FilesInUse.IsCause(exception)
            )
        {
            _writing = false;
            throw;
        }
        catch (Exception exception)
        {
            throw Broken("creating a checkpoint failed", exception);
        }
    }

    /// <summary>
    /// Opens the newest checkpoint whose blocks are all valid, and moves invalid ones to <see cref="Invalid"/>.
    /// </summary>
    public CheckpointReader? OpenNewest()
    {
        lock (_gate)
        {
            while (_valid.Count > 0)
            {
                var path = _valid[^1].Path;
                var reader = CheckpointReader.TryOpen(
                    FileSystem,
                    path,
                    _range,
                    _incarnation,
                    [.. _invalid],
                    verifyBlocks: true,
                    out var problem
                );
                if (reader is not null)
                    return reader;
                _invalid.Add(new(path, problem));
                _valid.RemoveAt(_valid.Count - 1);
            }

            return null;
        }
    }

    public void Publish(CheckpointWriter writer, string temporary)
    {
        lock (_removing)
        {
            if (writer.Origin.Installs != Installs)
            {
                Abandon(temporary);
                throw new LogReplacedException();
            }

            PublishAlone(writer, temporary);
            _log.CheckpointCommitted(writer);
        }
    }

    /// <summary>Records that a snapshot's checkpoint has replaced all others.</summary>
    public void Installed(Lsn lsn, long bytes)
    {
        lock (_gate)
        {
            _installs++;
            _valid.Clear();
            _invalid.Clear();
            _valid.Add(new(lsn, PathOf(lsn), bytes));
        }
    }

    public void Abandon(string temporary)
    {
        lock (_gate)
            _writing = false;
        _log.CleanUp(() => _log.Leftovers.Delete(temporary));
    }

    public WalBrokenException Broken(string reason, Exception cause) => _log.Break(reason, cause);

    private void PublishAlone(CheckpointWriter writer, string temporary)
    {
        try
        {
            FileSystem.Rename(temporary, writer.FilePath);
        }
        catch (Exception exception) when (FilesInUse.IsCause(exception))
        {
            Abandon(temporary); // the earlier checkpoints and the log still have everything
            throw;
        }
        catch (Exception exception)
        {
            throw Broken("publishing a checkpoint failed", exception);
        }

        try
        {
            _log.Leftovers.Reclaim(writer.FilePath);
            FileSystem.SyncDirectory(_directory);
            List<Stored> superfluous;
            lock (_gate)
            {
                _writing = false;
                _valid.RemoveAll(stored => stored.Path == writer.FilePath); // replaced by one at the same LSN
                _valid.Add(new(writer.Lsn, writer.FilePath, writer.Bytes));
                superfluous = _valid[..^Math.Min(Kept, _valid.Count)];
                _valid.RemoveRange(0, superfluous.Count);
            }

            foreach (var stored in superfluous)
                _log.Leftovers.Delete(stored.Path);
            foreach (var invalid in Invalid)
                DeleteInvalid(invalid);
            FileSystem.SyncDirectory(_directory);
        }
        catch (Exception exception)
        {
            throw Broken("publishing a checkpoint failed", exception);
        }
    }

    /// <summary>Deletes an invalid checkpoint once two valid ones exist. Until then it stays for diagnosis.</summary>
    private void DeleteInvalid(InvalidCheckpoint invalid)
    {
        lock (_gate)
        {
            if (_valid.Count < Kept || _valid.Exists(stored => stored.Path == invalid.File))
                return;
            _invalid.Remove(invalid);
        }

        _log.Leftovers.Delete(invalid.File);
    }

    private readonly record struct Stored(Lsn Lsn, string Path, long Bytes);
}
