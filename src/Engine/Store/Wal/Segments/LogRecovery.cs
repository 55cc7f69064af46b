using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Wal;

/// <summary>Repairs what a crash has left of a log, or reports corruption.</summary>
/// <remarks>
/// A crash can leave the following, which recovery repairs: temporary files; an unfinished suffix truncation, snapshot
/// installation or discard, which it completes; an unfinished append at the end of the last segment, with its pages
/// written in any order, which it removes because it was never acknowledged; a new, empty segment after one that is not
/// sealed yet, which it seals. Everything else is corruption. The proof is the order of writes: a frame, a seal and the
/// first frame of the next segment are each written only after everything before them is durable. So if one of them is
/// valid after damaged bytes, those bytes had been durable. For the end of the log, which nothing follows, its slot is
/// the proof (<see cref="LogEnd"/>).
/// </remarks>
internal sealed class LogRecovery(SegmentFiles files, LogEnd end, RangeId range, Guid incarnation)
{
    private readonly List<(string Name, SegmentScan Scan, long FileBytes)> _scans = [];

    public List<Segment> Segments { get; } = [];

    public bool Created { get; private set; }

    public Epoch LastEpoch { get; private set; }

    public Timestamp LargestTimestamp { get; private set; }

    public long Records { get; private set; }

    public long TornBytes { get; private set; }

    public string? TornFile { get; private set; }

    public long TornOffset { get; private set; }

    public bool ClosedCleanly { get; private set; }

    /// <summary>
    /// Opens the log at the start: completes or removes interrupted changes, and reads the log or creates it.
    /// </summary>
    public void Open(long firstSegmentBytes)
    {
        // A killed process may have left the names of new files, such as an intent, only in the system's cache. Make
        // them durable before acting on them: otherwise a power loss could remove the cause and keep the effect.
        files.FileSystem.SyncDirectory(files.Directory);
        RemoveTemporaryFiles();
        var discarded = LogDiscard.ContinuePending(files, range, incarnation);
        end.Load(isDirectorySynced: true);
        SnapshotSwitch.CompletePending(files, end, range, incarnation);
        SuffixTruncation.CompletePending(files, end, range, incarnation);
        var names = SegmentNames(files.FileSystem.ListFiles(files.Directory));
        if (names.Count > 0)
        {
            Read();
            return;
        }

        if (!discarded)
            CheckNoOtherFiles();
        DurableDirectory.SyncEntry(files.FileSystem, files.Directory);
        Segments.Add(files.CreateFirst(new(range, incarnation, new(1), Epoch.Zero, Timestamp.Zero), firstSegmentBytes));
        if (discarded)
            LogDiscard.End(files); // must happen before the first append, or the mark would discard it too
        Created = true;
    }

    /// <summary>Reads the segments, and repairs an interrupted append or rotation.</summary>
    public void Read()
    {
        foreach (var name in SegmentNames(files.FileSystem.ListFiles(files.Directory)))
        {
            _scans.Add(files.Read(name, (bytes, header) => (name, SegmentScan.Run(bytes, header), (long)bytes.Length)));
            CheckHeader(_scans.Count - 1);
        }

        for (var i = 0; i < _scans.Count; i++)
            Segments.Add(ToSegment(i));
        RewriteLastFrames();
        var last = _scans[^1].Scan;
        (LastEpoch, LargestTimestamp, ClosedCleanly) = (
            last.LastEpoch,
            last.LargestTimestamp,
            last.Closed && TornBytes == 0
        );
        Records = _scans.Sum(s => s.Scan.Records);
    }

    /// <summary>The log's segment files in LSN order.</summary>
    public static List<string> SegmentNames(IReadOnlyList<string> files) => // 20 digits: ordinal order is LSN order
        [.. files.Where(f => WalFileNames.TryParseSegment(f, out _)).Order(StringComparer.Ordinal)];

    /// <summary>
    /// Returns the damage in a segment that no crash can explain; null if there is none. Also used by the offline
    /// tools.
    /// </summary>
    public static (long Offset, string Reason)? FindCorruption(SegmentScan scan, SegmentScan? next, bool nextIsLast)
    {
        if (scan.IsCorrupt)
            return (scan.ProblemOffset!.Value, scan.Problem);
        if (next is null)
        {
            if (scan.Sealed)
                return (scan.End, "the segment is sealed, but the next segment is missing");
            if (scan.LaterFrame is not { } later)
                return null;
            return (scan.ProblemOffset ?? scan.End, $"{Describe(scan)}, but a later batch follows at offset {later}");
        }

        if (scan.Sealed)
            return null;
        if (nextIsLast && IsUntouched(next) && scan.LaterFrame is null && scan.TailBytes <= BatchFrame.Bytes)
            return null; // a crash interrupted the seal
        return (scan.ProblemOffset ?? scan.End, $"{Describe(scan)}, in a segment that is not the last one");
    }

    /// <summary>Checks that a segment continues the previous one without a gap. Returns the problem, or null.</summary>
    public static string? FindGap(SegmentScan previous, SegmentHeader next)
    {
        if (next.FirstLsn != previous.LastLsn.Next)
            return $"the segment begins at LSN {next.FirstLsn} instead of {previous.LastLsn.Next}";
        return next.PreviousEpoch != previous.LastEpoch || next.PreviousTimestamp != previous.LargestTimestamp
            ? "the header does not continue the epoch and timestamp of the previous segment"
            : null;
    }

    private static string Describe(SegmentScan scan) =>
        scan.ProblemOffset is null ? "the records end here" : scan.Problem;

    private static bool IsUntouched(SegmentScan scan) => scan.End == SegmentHeader.Bytes && scan.TailBytes == 0;

    private Segment ToSegment(int i)
    {
        var (name, scan, fileBytes) = _scans[i];
        var path = Path.Combine(files.Directory, name);
        var next = i + 1 < _scans.Count ? _scans[i + 1].Scan : null;
        if (FindCorruption(scan, next, i + 2 == _scans.Count) is { } corruption)
            throw new WalCorruptionException(path, corruption.Offset, corruption.Reason);
        if (next is not null && FindGap(scan, next.Header) is { } gap)
            throw new WalCorruptionException(Path.Combine(files.Directory, _scans[i + 1].Name), 0, gap);
        if (next is null && end.Durable.FindLoss(path, scan) is { } loss)
            throw loss;

        if (next is null)
            fileBytes = files.SecureRoom(path, scan.End, fileBytes);
        if (scan.TailBytes > 0 && !scan.Sealed)
        {
            fileBytes = files.CutTail(path, scan.End, fileBytes);
            (TornFile, TornOffset) = (path, scan.End);
            TornBytes += scan.TailBytes;
        }

        var segment = new Segment(path, scan, fileBytes);
        if (next is null || scan.Sealed)
            return segment;
        using var file = files.FileSystem.Open(path);
        SegmentFiles.WriteMark(file, segment, BatchFrameKind.Seal);
        segment.ExtendByMark();
        return segment;
    }

    /// <summary>
    /// Rewrites the last frame of the last two segments (of the second one, its seal) and syncs it, before the log
    /// relies on it. The bytes may be only in the system's cache: the previous process may have been killed before its
    /// sync, or the sync failed, after which a new sync of the same pages succeeds without writing them.
    /// </summary>
    private void RewriteLastFrames()
    {
        foreach (var (name, scan, _) in _scans.TakeLast(2))
        {
            using var file = files.FileSystem.Open(Path.Combine(files.Directory, name));
            var frame = new byte[scan.End - scan.LastFrame];
            if (file.Read(scan.LastFrame, frame) != frame.Length)
                throw new WalCorruptionException(
                    file.Path,
                    scan.LastFrame,
                    "the file was truncated while it was being read"
                );
            file.Write(scan.LastFrame, frame);
            file.Sync();
        }
    }

    private void CheckHeader(int i)
    {
        var (name, scan, _) = _scans[i];
        SegmentFiles.CheckOwner(Path.Combine(files.Directory, name), scan.Header, range, incarnation);
    }

    /// <summary>
    /// A replica's log is created before its other files. So a directory that has other files and no log has lost it.
    /// </summary>
    private void CheckNoOtherFiles()
    {
        var other = files
            .FileSystem.ListFiles(files.Directory)
            .FirstOrDefault(f =>
                f is WalFileNames.HardStateA or WalFileNames.HardStateB or WalFileNames.End
                || WalFileNames.TryParseCheckpoint(f, out _)
            );
        if (other is not null)
            throw new WalCorruptionException(files.Directory, 0, $"{other} exists, but no log segment");
    }

    /// <summary>One that is in use stays until the next opening, unless a new file overwrites it.</summary>
    private void RemoveTemporaryFiles()
    {
        foreach (var name in files.FileSystem.ListFiles(files.Directory).Where(WalFileNames.IsTemporary))
            files.FileSystem.TryDelete(Path.Combine(files.Directory, name));
    }
}
