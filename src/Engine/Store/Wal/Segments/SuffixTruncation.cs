using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Wal;

/// <summary>
/// Atomically removes the records from one LSN on. The steps: (1) Durably write an intent file with the LSN.
/// (2) Durably lower the slot, and delete later segments. (3) Replace the last remaining segment by a copy that ends
/// before the LSN and has no seal. (4) Delete the intent. After a crash before step 1 the log is unchanged. After
/// step 1, recovery repeats steps 2 to 4, which are idempotent.
/// </summary>
/// <remarks>
/// Segments are not truncated in place. A shorter batch needs a new header, and if a crash tore that header, the
/// batch's acknowledged records would be lost.
/// </remarks>
internal static class SuffixTruncation
{
    private static ReadOnlySpan<byte> Magic => "GRDBCUT\n"u8;

    public static string PathIn(string directory) => Path.Combine(directory, WalFileNames.SuffixTruncation);

    /// <summary>Does step 1.</summary>
    /// <exception cref="DiskFullException">There is no space for the intent, and nothing has happened.</exception>
    public static void Begin(SegmentFiles files, RangeId range, Guid incarnation, Lsn from) =>
        IntentFile.Write(files.FileSystem, PathIn(files.Directory), Magic, range, incarnation, from.Value);

    /// <summary>Completes an interrupted truncation. The caller must have synced the directory.</summary>
    public static void CompletePending(SegmentFiles files, LogEnd end, RangeId range, Guid incarnation)
    {
        var path = PathIn(files.Directory);
        if (files.FileSystem.IsMissing(path))
            return;
        var from = new Lsn(IntentFile.Read(files.FileSystem, path, Magic, range, incarnation));
        Complete(files, end, from);
    }

    /// <summary>The first LSN that an interrupted truncation removes; null without a readable intent.</summary>
    public static Lsn? FindPending(SegmentFiles files, RangeId range, Guid incarnation)
    {
        var path = PathIn(files.Directory);
        if (files.FileSystem.IsMissing(path))
            return null;
        try
        {
            return new Lsn(IntentFile.Read(files.FileSystem, path, Magic, range, incarnation));
        }
        catch (WalCorruptionException damage) when (damage is not UnknownFormatException)
        {
            return null; // the replica has acknowledged nothing since, so the log may stay as it was before
        }
    }

    /// <summary>Does steps 2 to 4.</summary>
    public static void Complete(SegmentFiles files, LogEnd end, Lsn from)
    {
        end.Reset(new(from.Value - 1));
        var names = LogRecovery.SegmentNames(files.FileSystem.ListFiles(files.Directory));
        while (names.Count > 1 && FirstLsn(names[^1]) >= from)
        {
            Delete(files, names[^1]);
            names.RemoveAt(names.Count - 1);
        }

        if (names.Count == 0)
            throw new WalCorruptionException(
                files.Directory,
                0,
                "a suffix truncation is pending, but there is no log segment"
            );
        Shorten(files, names[^1], from);
        Delete(files, WalFileNames.SuffixTruncation);
    }

    private static void Shorten(SegmentFiles files, string name, Lsn from)
    {
        var path = Path.Combine(files.Directory, name);
        var temporary = path + WalFileNames.TemporarySuffix;
        files.Leftovers.Reclaim(temporary);
        files.Read(name, (bytes, header) =>
        {
            using var file = files.FileSystem.Create(temporary);
            file.Write(0, Shortened(path, bytes, header, from));
            try
            {
                file.Preallocate(bytes.Length);
            }
            catch (DiskFullException)
            {
                // the segment stays full; the next append begins another one
            }

            file.Sync();
            return true;
        });
        files.FileSystem.Rename(temporary, path);
        files.FileSystem.SyncDirectory(files.Directory);
    }

    private static byte[] Shortened(string path, ReadOnlyMemory<byte> bytes, SegmentHeader header, Lsn from)
    {
        var scan = SegmentScan.Run(bytes, header);
        if (scan.LastLsn.Next < from && scan.ProblemOffset is { } offset)
            throw new WalCorruptionException(path, offset, scan.Problem);
        using var output = new MemoryStream();
        using var batch = new WalBatch();
        output.Write(bytes.Span[..SegmentHeader.Bytes]);
        for (var position = SegmentHeader.Bytes; position < scan.End; )
        {
            if (!BatchFrame.TryDecode(bytes.Span[position..], header.Salt(), out var frame))
                throw new WalCorruptionException(path, position, "batch header is damaged");
            position += BatchFrame.Bytes;
            batch.Clear();
            for (
                var rest = bytes.Slice(position, frame.RecordBytes).Span;
                !rest.IsEmpty && WalRecordCodec.LsnOf(rest) < from;

            )
            {
                _ = WalRecordCodec.TryReadSize(rest, out var size);
                batch.AddEncoded(rest[..size]);
                rest = rest[size..];
            }

            if (!batch.IsEmpty)
                output.Write(batch.Framed(header.Salt()));
            position += frame.RecordBytes;
        }

        return output.ToArray();
    }

    private static Lsn FirstLsn(string name) =>
        WalFileNames.TryParseSegment(name, out var lsn) ? lsn : throw new ArgumentException(name, nameof(name));

    private static void Delete(SegmentFiles files, string name)
    {
        files.FileSystem.Delete(Path.Combine(files.Directory, name));
        files.FileSystem.SyncDirectory(files.Directory);
    }
}
