namespace GrainDb.Engine.Wal.Journals;

/// <summary>The last tail of a replica, as the journal has it. It may have been spilled.</summary>
internal sealed record JournalTail(TailPlace Place, List<ReadOnlyMemory<byte>> Batches)
{
    public WalBatch ToBatch()
    {
        var records = new WalBatch();
        foreach (var batch in Batches)
            records.AddChecked(batch.Span);
        return records;
    }
}

/// <summary>
/// Reads a journal, and changes nothing. A frame is written only after the one before is durable. So damage before a
/// sound frame is corruption, and damage after the last one is a flush that a crash has torn.
/// </summary>
internal static class JournalReader
{
    /// <exception cref="WalCorruptionException">The journal is missing, or has lost a durable frame.</exception>
    public static List<JournalTail> ReadTails(IWalFileSystem files, string path)
    {
        if (!files.FileExists(path))
            throw new WalCorruptionException(path, 0, "the journal is missing");
        using var file = files.OpenRead(path);
        var bytes = new byte[JournalHeader.Bytes];
        if (JournalHeader.Decode(bytes.AsSpan(0, file.Read(0, bytes)), path) is not { } header)
            return [];
        if (file.Length < header.FileBytes || file.Read(0, bytes = new byte[header.FileBytes]) < bytes.Length)
            throw new WalCorruptionException(path, file.Length, "the journal is truncated");

        var tails = new Dictionary<Guid, JournalTail>();
        foreach (var (offset, frame) in FindLive(FindFrames(bytes, header.Salt), header, path))
            Apply(bytes.AsMemory(offset + FrameHeader.Bytes, frame.EntryBytes), tails);
        return [.. tails.Values.OrderBy(tail => tail.Place.Range.Value)];
    }

    private static List<Found> FindFrames(byte[] bytes, ulong salt)
    {
        List<Found> found = [];
        for (var offset = JournalHeader.Bytes; bytes.AsSpan(offset).IndexOf(FrameHeader.Marker) is >= 0 and var next; )
        {
            offset += next;
            var frame = FrameHeader.Decode(bytes.AsSpan(offset), salt);
            if (frame is not null)
                found.Add(new(offset, frame.Value));
            offset += frame?.FrameBytes ?? FrameHeader.Marker.Length;
        }

        return found;
    }

    /// <summary>The frames of the newest lap, after those of the lap before unless that is void.</summary>
    private static List<Found> FindLive(List<Found> all, JournalHeader header, string path)
    {
        if (all is [])
            return all;
        var (at, last) = all.MaxBy(each => (each.Frame.Lap, each.Offset));
        var newest = Lap(last.Lap, at + last.FrameBytes);
        return last.PreviousBytes == 0
            ? newest
            : [.. Lap(last.Lap - 1, header.OffsetOf(last.Lap - 1) + last.PreviousBytes), .. newest];

        List<Found> Lap(ulong lap, int end)
        {
            var (frames, offset) = (all.FindAll(each => each.Frame.Lap == lap), header.OffsetOf(lap));
            foreach (var each in frames.TakeWhile(each => each.Offset == offset))
                offset += each.Frame.FrameBytes;
            return offset == end
                ? frames
                : throw new WalCorruptionException(path, offset, "a frame is damaged, and a later one is sound");
        }
    }

    private static void Apply(ReadOnlyMemory<byte> entries, Dictionary<Guid, JournalTail> tails)
    {
        while (!entries.IsEmpty)
        {
            var (kind, place, bytes) = JournalEntry.Decode(entries.Span);
            var records = entries.Slice(JournalEntry.Bytes, bytes);
            entries = entries[(JournalEntry.Bytes + bytes)..];

            // A tail that began in a void lap was spilled as a whole.
            if (kind == EntryKind.Continue)
                tails.GetValueOrDefault(place.Replica)?.Batches.Add(records);
            else if (kind == EntryKind.Begin)
                tails[place.Replica] = new(place, [records]);
            else
                tails.Remove(place.Replica);
        }
    }

    private readonly record struct Found(int Offset, FrameHeader Frame);
}
