using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Wal;

/// <summary>
/// What remains of a damaged log that is not open: its newest sound checkpoint, and the sound records that follow that
/// without a gap. It only reads; <see cref="LogSalvage"/> makes a log of it. The log's timestamps must grow with its
/// LSNs, as those of a replica do.
/// </summary>
internal sealed class LogRemains
{
    private readonly SegmentFiles _files;
    private readonly ReadOnlyMemory<byte> _tail;
    private readonly List<Piece> _pieces = [];
    private readonly HashSet<string> _whole = new(StringComparer.Ordinal);
    private readonly Lsn? _truncatedFrom;
    private Epoch _lastEpoch;

    /// <param name="files">The disk.</param>
    /// <param name="directory">The replica's directory.</param>
    /// <param name="range">Its range.</param>
    /// <param name="incarnation">Its id.</param>
    /// <param name="tail">Checked records from the journal, which the segments could not take.</param>
    /// <exception cref="UnknownFormatException">A newer program has written one of the files.</exception>
    /// <exception cref="IOException">A file cannot be read, which proves no damage.</exception>
    public LogRemains(
        IWalFileSystem files,
        string directory,
        RangeId range,
        Guid incarnation,
        ReadOnlyMemory<byte> tail = default
    )
    {
        // A log without a vote may use the disk's reserve for its few new bytes.
        _files = new(files, directory, WalOptions.Default with { ReservedFreeBytes = 0 });
        _tail = tail;
        var names = files.ListFiles(directory);
        var checkpoint = FindCheckpoint(names, range, incarnation);
        Start = checkpoint ?? new(range, incarnation, new(1), Epoch.Zero, Timestamp.Zero);
        LastLsn = new(Start.FirstLsn.Value - 1);
        HighestEpoch = _lastEpoch = Start.PreviousEpoch;
        _truncatedFrom = SuffixTruncation.FindPending(_files, range, incarnation);
        foreach (var name in LogRecovery.SegmentNames(names))
            ReadSegment(name);
        Keep(source: null, WalRecordCodec.Enumerate(tail));
        IsUsable =
            (checkpoint is not null || names.Contains(WalFileNames.Segment(new(1))))
            && Start.PreviousTimestamp != Timestamp.Max
            && !names.Contains(WalFileNames.Discard);
    }

    public SegmentFiles Files => _files;

    /// <summary>False if no checkpoint can be read and the log does not begin with its first record either.</summary>
    public bool IsUsable { get; }

    /// <summary>The header of the segment that follows the checkpoint.</summary>
    public SegmentHeader Start { get; private set; }

    /// <summary>The same if the checkpoint is a snapshot whose installation is decided; otherwise null.</summary>
    public SegmentHeader? Installed { get; private set; }

    /// <summary>The last record that remains, in the checkpoint or behind it.</summary>
    public Lsn LastLsn { get; private set; }

    /// <summary>The highest epoch that any sound part of the files names, also behind the gap.</summary>
    public Epoch HighestEpoch { get; private set; }

    /// <summary>The records behind the checkpoint, in their order.</summary>
    public IReadOnlyList<Piece> Pieces => _pieces;

    /// <summary>Whether a segment has no damage, and no record that its piece lacks.</summary>
    public bool IsWhole(string name) => _whole.Contains(name);

    /// <summary>Reads the records of a piece again, because all pieces together may not fit into memory.</summary>
    /// <exception cref="WalCorruptionException">The file has got more damage meanwhile.</exception>
    public List<WalRecord> Read(Piece piece)
    {
        var all = piece.Source is { } name ? Load(name).Records : [.. WalRecordCodec.Enumerate(_tail)];
        var records = all.FindAll(record => record.Lsn >= piece.First && record.Lsn <= piece.Last);
        return (ulong)records.Count == piece.Last.Next.Value - piece.First.Value
            ? records
            : throw new WalCorruptionException(_files.Directory, 0, $"{piece.Source} has changed while it was read");
    }

    /// <summary>A decided installation comes first, because it has made all other files void.</summary>
    private SegmentHeader? FindCheckpoint(IReadOnlyList<string> names, RangeId range, Guid incarnation)
    {
        SegmentHeader? found = null;
        var candidates = names
            .Where(name => name == WalFileNames.InstallCheckpoint || WalFileNames.TryParseCheckpoint(name, out _))
            .OrderByDescending(name => name == WalFileNames.InstallCheckpoint)
            .ThenByDescending(name => name, StringComparer.Ordinal);
        foreach (var name in candidates)
        {
            // The older ones are opened too, because one of a newer format must stop everything.
            using var reader = CheckpointReader.TryOpen(
                _files.FileSystem,
                Path.Combine(_files.Directory, name),
                range,
                incarnation,
                [],
                verifyBlocks: found is null,
                out _
            );
            if (reader is null || found is not null)
                continue;
            reader.LargestOfLog = Timestamp.Max; // a checkpoint of 0.1.0 has no timestamp, so a record must tell
            found = new(range, incarnation, reader.Lsn.Next, reader.Epoch, reader.Timestamp);
            if (name == WalFileNames.InstallCheckpoint)
                Installed = found;
        }

        return found;
    }

    private void ReadSegment(string name)
    {
        var (bytes, header, records) = Load(name);
        var kept = Keep(name, records);
        if (header is not { } sound)
            return;
        Note(new(sound.FirstLsn.Value - 1), sound.PreviousEpoch, sound.PreviousTimestamp);
        if (SegmentScan.Run(bytes, sound) is { TailBytes: 0 } scan && scan.Records == kept)
            _whole.Add(name);
    }

    /// <returns>The header is null if it is damaged. The segment of another replica has no records either.</returns>
    private (byte[] Bytes, SegmentHeader? Header, List<WalRecord> Records) Load(string name)
    {
        var path = Path.Combine(_files.Directory, name);
        using var file = _files.FileSystem.OpenRead(path);
        var bytes = new byte[Math.Min(file.Length, SegmentFiles.MaxSegmentFileBytes)];
        _ = file.Read(0, bytes);
        if (SegmentHeader.NewerVersionOf(bytes) is { } newer)
            throw new UnknownFormatException(path, newer);
        _ = WalFileNames.TryParseSegment(name, out var first);
        var salt = (Start with { FirstLsn = first }).Salt();
        var isOwn = SegmentHeader.TryDecode(bytes, out var header, out _) && header.Salt() == salt;
        return (bytes, isOwn ? header : null, SoundRecords.Find(bytes, salt, isOwn));
    }

    /// <summary>Makes a piece of the records that continue the log, and returns their number.</summary>
    private int Keep(string? source, IEnumerable<WalRecord> records)
    {
        var (first, largest, count) = (LastLsn.Next, Timestamp.Zero, 0);
        foreach (var record in records)
        {
            Note(record.Lsn, record.Epoch, record.Timestamp);
            if (
                record.Lsn != LastLsn.Next
                || record.Epoch < _lastEpoch
                || record.Lsn >= _truncatedFrom
                || Installed is not null
            )
                continue;
            LastLsn = record.Lsn;
            _lastEpoch = record.Epoch;
            largest = Timestamp.Later(largest, record.Timestamp);
            count++;
        }

        if (count > 0)
            _pieces.Add(new(source, first, LastLsn, _lastEpoch, largest));
        return count;
    }

    /// <summary>
    /// A checkpoint's own timestamp may be that of a later record, which is lost now. A recovery cuts at the log's last
    /// timestamp, so that must be the lowest bound which any record from the checkpoint on gives.
    /// </summary>
    private void Note(Lsn lsn, Epoch epoch, Timestamp timestamp)
    {
        if (epoch > HighestEpoch)
            HighestEpoch = epoch;
        if (Installed is null && lsn.Next >= Start.FirstLsn && !timestamp.IsZero && timestamp < Start.PreviousTimestamp)
            Start = Start with { PreviousTimestamp = timestamp };
    }

    /// <summary>Consecutive records of one file.</summary>
    /// <param name="Source">The segment's name; null for the tail.</param>
    /// <param name="First">The first record.</param>
    /// <param name="Last">The last record.</param>
    /// <param name="LastEpoch">Its epoch.</param>
    /// <param name="Largest">The largest timestamp of these records.</param>
    internal sealed record Piece(string? Source, Lsn First, Lsn Last, Epoch LastEpoch, Timestamp Largest);
}
