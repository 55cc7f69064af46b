using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Wal.Journals;

/// <summary>The last tail of a replica, as the journal has it. It may have been spilled.</summary>
internal sealed record JournalTail(TailPlace Place, List<ReadOnlyMemory<byte>> Batches)
{
    /// <summary>The file in a node's directory that has a range's tail while its segment does not take it.</summary>
    public static string ParkedPath(string node, RangeId range) => Path.Combine(node, $"tail-{range}");

    /// <exception cref="WalCorruptionException">The file is missing or damaged.</exception>
    public static JournalTail ReadParked(IWalFileSystem files, string path)
    {
        if (!files.FileExists(path))
            throw new WalCorruptionException(path, 0, "the parked tail is missing");
        using var file = files.OpenRead(path);
        var bytes = new byte[Math.Min(file.Length, JournalSizes.Default.FrameBytes)];
        if (FrameHeader.Decode(bytes.AsSpan(0, file.Read(0, bytes)), salt: 0) is null)
            throw new WalCorruptionException(path, 0, "the parked tail is damaged");
        var entry = JournalEntry.Decode(bytes.AsSpan(FrameHeader.Bytes));
        return new(entry.Place, [bytes.AsMemory(FrameHeader.Bytes + JournalEntry.Bytes, entry.RecordBytes)]);
    }

    /// <summary>The content of its own file: one frame with one entry.</summary>
    public byte[] EncodeParked()
    {
        using var records = ToBatch();
        byte[] bytes = [.. new byte[FrameHeader.Bytes + JournalEntry.Bytes], .. records.Bytes.Span];
        new JournalEntry(EntryKind.Begin, Place, records.Bytes.Length).Encode(bytes.AsSpan(FrameHeader.Bytes));
        new FrameHeader(Lap: 0, PreviousBytes: 0, bytes.Length - FrameHeader.Bytes).Encode(bytes, salt: 0);
        return bytes;
    }

    public WalBatch ToBatch()
    {
        var records = new WalBatch();
        foreach (var batch in Batches)
            records.AddChecked(batch.Span);
        return records;
    }
}
