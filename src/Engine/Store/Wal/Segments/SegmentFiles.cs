using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Values;

namespace GrainDb.Engine.Wal;

/// <summary>Creates, reads and repairs segment files. Every change is durable when the call returns.</summary>
/// <remarks>
/// Segments are deleted, and not used again, so that the space behind the last frame always reads as zeros. Filling
/// them with zeros beforehand would make each sync quicker, but would write everything twice.
/// </remarks>
internal sealed class SegmentFiles(IWalFileSystem fileSystem, string directory, WalOptions options)
{
    /// <summary>Larger than the largest segment, which is one with a single batch of the largest size.</summary>
    public const long MaxSegmentFileBytes = WalBatch.MaxBytes + (1 << 20);

    private const int PageBytes = 4096;

    public IWalFileSystem FileSystem => fileSystem;

    public string Directory => directory;

    public Leftovers Leftovers { get; } = new(fileSystem, directory);

    /// <summary>
    /// What the node keeps free to give space back, beside <see cref="WalOptions.ReservedFreeBytes"/>.
    /// </summary>
    public Func<long> NodeReserve { get; set; } = () => 0;

    /// <summary>
    /// Creates a segment under a temporary name, and renames it once its header and allocation are durable. If the disk
    /// has too little space, it tries smaller sizes, down to the needed one.
    /// </summary>
    /// <exception cref="DiskFullException">
    /// There is no space for <paramref name="neededBytes"/>, and nothing has changed.
    /// </exception>
    public Segment Create(SegmentHeader header, long wantedBytes, long neededBytes) =>
        Create(header, wantedBytes, neededBytes, options.ReservedFreeBytes + NodeReserve());

    /// <summary>
    /// Creates the first segment of a log. It may use the reserve, because a range that nobody has used yet must be
    /// opened before it can be read or deleted. Where room is scarce it has one page, so that all ranges of a keyspace
    /// can be opened.
    /// </summary>
    /// <exception cref="DiskFullException">The disk is full, and nothing has changed.</exception>
    public Segment CreateFirst(SegmentHeader header, long wantedBytes)
    {
        var isScarce = fileSystem.FreeBytes(directory) - wantedBytes < options.ScarceBytes + NodeReserve();
        return Create(header, isScarce ? 0 : wantedBytes, neededBytes: 0, options.FirstSegmentFloor);
    }

    /// <summary>Creates a small segment, and may use a part of the reserved space.</summary>
    /// <exception cref="DiskFullException">The disk is full, and nothing has changed.</exception>
    public Segment CreateFromReserve(SegmentHeader header, long neededBytes, LogRoom room) =>
        room switch
        {
            LogRoom.Sent => Create(
                header,
                options.FirstSegmentBytes,
                neededBytes,
                (options.ReservedFreeBytes * 3 / 4) + (NodeReserve() / 2)
            ),
            LogRoom.Awaited => Create(header, wantedBytes: 0, neededBytes, options.AwaitedFloor),
            LogRoom.Threshold => Create(header, wantedBytes: 0, neededBytes, options.ReservedFreeBytes * 5 / 8),
            _ => Create(header, wantedBytes: 0, neededBytes, options.ReservedFreeBytes / 2),
        };

    private Segment Create(SegmentHeader header, long wantedBytes, long neededBytes, long reserve)
    {
        var segment = Create(header, wantedBytes, neededBytes, reserve, PathOf(header) + WalFileNames.TemporarySuffix);
        fileSystem.Rename(segment.Path + WalFileNames.TemporarySuffix, segment.Path);
        fileSystem.SyncDirectory(directory);
        return segment;
    }

    /// <summary>
    /// Creates an empty segment for a snapshot installation, which renames it later. The content is durable, the name
    /// is not. It may use the reserve, because the installation deletes the log.
    /// </summary>
    /// <exception cref="DiskFullException">The disk is full, and nothing has changed.</exception>
    public Segment CreateForInstall(SegmentHeader header, long wantedBytes) =>
        Create(
            header,
            wantedBytes,
            neededBytes: 0,
            options.ReservedFreeBytes * 5 / 8,
            SnapshotSwitch.SegmentIn(directory)
        );

    private Segment Create(SegmentHeader header, long wantedBytes, long neededBytes, long reserve, string temporary)
    {
        var smallest = RoundUp(SegmentHeader.Bytes + neededBytes + Segment.MarkBytes);
        for (
            var capacity = Math.Max(RoundUp(wantedBytes), smallest);
            ;
            capacity = Math.Max(RoundUp(capacity / 2), smallest)
        )
        {
            try
            {
                return Create(header, capacity, reserve, temporary);
            }
            catch (DiskFullException) when (capacity > smallest)
            {
                // try a smaller one
            }
        }
    }

    /// <summary>
    /// Returns the capacity of the last segment. A copy that skips zeros keeps the file's length without its room, and
    /// appends would then take the disk's reserve. So the holes are allocated while room is plenty. Otherwise the
    /// segment ends with its records, and the next append asks for a new one.
    /// </summary>
    public long SecureRoom(string path, long end, long fileBytes) =>
        fileSystem.TryFillHoles(path, () => fileSystem.FreeBytes(directory) - options.ScarceBytes) ? fileBytes : end;

    /// <summary>Removes everything after the last valid frame, so that the space reads as zeros again.</summary>
    /// <returns>
    /// The remaining capacity. It is smaller if the disk is full; the next append then begins a new segment.
    /// </returns>
    public long CutTail(string path, long end, long capacity)
    {
        using var file = fileSystem.Open(path);
        file.SetLength(end);
        try
        {
            file.Preallocate(capacity);
        }
        catch (DiskFullException)
        {
            capacity = end;
        }

        file.Sync();
        return capacity;
    }

    /// <summary>Durably writes a mark after the last frame. The caller must extend the segment.</summary>
    public static void WriteMark(IWalFile file, Segment segment, BatchFrameKind kind)
    {
        var bytes = new byte[BatchFrame.Bytes];
        new BatchFrame(kind, segment.LastLsn.Next, 0, 0).Encode(bytes, segment.Salt);
        file.Write(segment.End, bytes);
        file.SyncData();
    }

    /// <summary>
    /// Reads a whole segment into a pooled buffer, checks its header, and passes both to <paramref name="use"/>.
    /// </summary>
    /// <exception cref="WalCorruptionException">The header is invalid.</exception>
    public T Read<T>(string name, Func<ReadOnlyMemory<byte>, SegmentHeader, T> use)
    {
        var path = Path.Combine(directory, name);
        using var file = fileSystem.OpenRead(path);
        var length = file.Length;
        if (length > MaxSegmentFileBytes)
            throw new WalCorruptionException(path, 0, $"the file has {length} bytes, more than the largest segment");
        var buffer = BufferPool.Rent((int)length);
        try
        {
            var bytes = buffer.AsMemory(0, (int)length);
            if (file.Read(0, bytes.Span) != length)
                throw new WalCorruptionException(path, 0, "the file was truncated while it was being read");
            if (SegmentHeader.NewerVersionOf(bytes.Span) is { } newer)
                throw new UnknownFormatException(path, newer);
            if (!SegmentHeader.TryDecode(bytes.Span, out var header, out var problem))
                throw new WalCorruptionException(path, 0, problem);
            if (WalFileNames.Segment(header.FirstLsn) != name)
                throw new WalCorruptionException(
                    path,
                    0,
                    $"the first LSN in the header, {header.FirstLsn}, differs from the file name"
                );
            return use(bytes, header);
        }
        finally
        {
            BufferPool.Return(buffer);
        }
    }

    public static void CheckOwner(string path, SegmentHeader header, RangeId range, Guid incarnation)
    {
        if (header.Range != range)
            throw new WalCorruptionException(path, 0, $"the segment belongs to range {header.Range}, not {range}");
        if (header.Incarnation != incarnation)
            throw new WalCorruptionException(
                path,
                0,
                $"the segment belongs to incarnation {header.Incarnation}, not {incarnation}"
            );
    }

    private string PathOf(SegmentHeader header) => Path.Combine(directory, WalFileNames.Segment(header.FirstLsn));

    private Segment Create(SegmentHeader header, long capacity, long reserve, string temporary)
    {
        var path = PathOf(header);
        if (fileSystem.FreeBytes(directory) - reserve < capacity)
            throw new DiskFullException(path, $"fewer than {capacity} bytes are free above the reserve of {reserve}");
        Leftovers.Reclaim(temporary);
        try
        {
            using var file = fileSystem.Create(temporary);
            file.Preallocate(capacity);
            var bytes = new byte[SegmentHeader.Bytes];
            header.Encode(bytes);
            file.Write(0, bytes);
            file.Sync();
        }
        catch (DiskFullException)
        {
            Leftovers.Delete(temporary); // releases the allocated space
            throw;
        }

        return new(path, header, capacity);
    }

    private static long RoundUp(long bytes) => (bytes + PageBytes - 1) / PageBytes * PageBytes;
}
