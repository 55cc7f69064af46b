using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Wal;

/// <summary>
/// Turns what remains of a damaged log into a sound one, which begins behind its checkpoint. The owner must have noted
/// its loss durably. The steps: (1) Write a new segment for each piece, the last one first. (2) Put the other
/// segments aside, and the checkpoints that the log does not reach. (3) Lower the slot.
/// <para>
/// It needs no intent: the files have the same remains after each step. So after a crash the log either opens with
/// them, or is found damaged again. No byte is lost, because a file that is not written anew as a whole stays under
/// another name until <see cref="LogDiscard.DropAside"/>.
/// </para>
/// </summary>
internal sealed class LogSalvage(LogRemains remains)
{
    /// <summary>A reader begins at a frame, so the frames stay as small as those of a spill.</summary>
    private const int FrameBytes = 256 << 10;

    private IWalFileSystem FileSystem => remains.Files.FileSystem;

    private string Directory => remains.Files.Directory;

    /// <exception cref="IOException">The call may be repeated, with remains that were read anew.</exception>
    public void Run()
    {
        if (remains.Installed is { } header)
        {
            // The opening completes the installation, which lacks only its empty segment.
            remains.Files.CreateForInstall(header, wantedBytes: 0);
            return;
        }

        var written = WriteSegments();
        var names = FileSystem.ListFiles(Directory);
        foreach (var name in LogRecovery.SegmentNames(names).Except(written, StringComparer.Ordinal))
            PutAside(name);
        PutCheckpointsAside(names);
        FileSystem.SyncDirectory(Directory);

        // Only now, because until here this intent has kept the records behind it out of the remains.
        FileSystem.Delete(SuffixTruncation.PathIn(Directory));
        FileSystem.SyncDirectory(Directory);
        var end = new LogEnd(FileSystem, Directory, remains.Start.Incarnation, ends: null);
        end.Load(isDirectorySynced: true);
        end.Reset(remains.LastLsn);
    }

    /// <summary>The last one comes first, so that no segment replaces a file whose records are still needed.</summary>
    /// <returns>Their names.</returns>
    private List<string> WriteSegments()
    {
        var pieces = remains.Pieces;
        List<SegmentHeader> headers = [remains.Start];
        foreach (var piece in pieces.SkipLast(1))
            headers.Add(
                remains.Start with
                {
                    FirstLsn = piece.Last.Next,
                    PreviousEpoch = piece.LastEpoch,
                    PreviousTimestamp = Timestamp.Later(headers[^1].PreviousTimestamp, piece.Largest),
                }
            );
        for (var i = headers.Count - 1; i >= 0; i--)
            WriteSegment(headers[i], i < pieces.Count ? remains.Read(pieces[i]) : [], isSealed: i + 1 < pieces.Count);
        return headers.ConvertAll(header => WalFileNames.Segment(header.FirstLsn));
    }

    private void WriteSegment(SegmentHeader header, List<WalRecord> records, bool isSealed)
    {
        var name = WalFileNames.Segment(header.FirstLsn);
        var temporary = PathOf(name + WalFileNames.TemporarySuffix);
        try
        {
            using var file = FileSystem.Create(temporary);
            Write(file, header, records, isSealed);
        }
        catch (DiskFullException)
        {
            FileSystem.Delete(temporary); // releases the allocated space
            throw;
        }

        if (!remains.IsWhole(name) && !FileSystem.IsMissing(PathOf(name)))
        {
            FileSystem.Link(PathOf(name), FreeAsidePath(name));
            FileSystem.SyncDirectory(Directory);
        }

        FileSystem.Rename(temporary, PathOf(name));
        FileSystem.SyncDirectory(Directory);
    }

    private static void Write(IWalFile file, SegmentHeader header, List<WalRecord> records, bool isSealed)
    {
        var (end, salt) = (0L, header.Salt());
        var bytes = new byte[SegmentHeader.Bytes];
        header.Encode(bytes);
        Append(bytes);
        using var batch = new WalBatch();
        foreach (var record in records)
        {
            batch.Add(record.Type, record.Flags, record.Epoch, record.Lsn, record.Timestamp, record.Payload.Span);
            if (batch.RecordBytes < FrameBytes && record.Lsn != records[^1].Lsn)
                continue;
            Append(batch.Framed(salt));
            batch.Clear();
        }

        var marks = new byte[Segment.MarkBytes];
        if (isSealed)
            new BatchFrame(BatchFrameKind.Seal, records[^1].Lsn.Next, 0, 0).Encode(marks, salt);
        Append(marks);
        file.Sync();

        void Append(ReadOnlySpan<byte> part)
        {
            file.Write(end, part);
            end += part.Length;
        }
    }

    /// <summary>
    /// These checkpoints are all damaged. The runs that only they name would be deleted without them, and may have the
    /// only copy of the records behind the gap. So all runs get a second name first.
    /// </summary>
    private void PutCheckpointsAside(IReadOnlyList<string> names)
    {
        var unreached = names.Where(IsUnreached).ToList();
        if (unreached is [])
            return;
        foreach (var run in names.Where(name => WalFileNames.TryParseRun(name, out _)))
            FileSystem.Link(PathOf(run), FreeAsidePath(run));
        FileSystem.SyncDirectory(Directory);
        unreached.ForEach(PutAside);

        bool IsUnreached(string name) =>
            name == WalFileNames.InstallCheckpoint
            || (WalFileNames.TryParseCheckpoint(name, out var lsn) && lsn > remains.LastLsn);
    }

    private void PutAside(string name) => FileSystem.Rename(PathOf(name), FreeAsidePath(name));

    /// <summary>Earlier damage may have put a file of the same name aside, with other records.</summary>
    private string FreeAsidePath(string name) =>
        Enumerable
            .Range(1, int.MaxValue - 1)
            .Select(number => PathOf(WalFileNames.Aside($"{number}-{name}")))
            .First(path => !FileSystem.FileExists(path));

    private string PathOf(string name) => Path.Combine(Directory, name);
}
