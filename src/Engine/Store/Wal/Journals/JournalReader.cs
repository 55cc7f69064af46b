namespace GrainDb.Engine.Wal.Journals;

/// <summary>What a journal has.</summary>
/// <param name="Tails">The last tail of each replica; after damage, of the frames before that.</param>
/// <param name="Damage">Why durable frames may be lost; null if none is.</param>
internal sealed record JournalContent(List<JournalTail> Tails, WalCorruptionException? Damage);

/// <summary>
/// Reads a journal, and changes nothing. A frame is written only after the one before is durable. So damage before a
/// sound frame is corruption, and so is an end before the one in its slot (<see cref="JournalEnd"/>). Other damage
/// after the last sound frame is a flush that a crash has torn.
/// </summary>
internal static class JournalReader
{
    /// <summary>Far above the size of any journal. A damaged header must not decide how much is read.</summary>
    private const int MaxFileBytes = 64 << 20;

    public static JournalContent Read(IWalFileSystem files, string path)
    {
        if (!files.FileExists(path))
            return new([], new(path, 0, "the journal is missing"));
        using var file = files.OpenRead(path);
        var slot = ReadSlot(files, path, file); // before the frames, because the node may be running
        var bytes = new byte[Math.Clamp(file.Length, JournalHeader.Bytes, MaxFileBytes)];
        var length = file.Read(0, bytes);
        if (JournalHeader.IsEmpty(bytes.AsSpan(0, length)))
            return new([], Damage: null);

        // Frames have their own checksums, so the fields of a damaged header are worth a try.
        var header = JournalHeader.Decode(bytes, out var isSound);
        var tails = new Dictionary<Guid, JournalTail>();
        var live = FindLive(FindFrames(bytes, header.Salt), header, out var gap);
        foreach (var (offset, frame) in live)
            Apply(bytes.AsMemory(offset + FrameHeader.Bytes, frame.EntryBytes), tails);
        return new(
            [.. tails.Values.OrderBy(tail => tail.Place.Range.Value)],
            !isSound ? new(path, 0, "the journal's header is damaged")
                : length < header.FileBytes ? new(path, length, "the journal is truncated")
                : gap is { } at ? new(path, at, "a frame is damaged, and a later one is sound")
                : FindLoss(path, header, live, EndSlot.Decode(slot, header.Salt))
        );
    }

    /// <summary>An empty journal needs no slot, so an unreadable one stops no start after an orderly stop.</summary>
    private static byte[]? ReadSlot(IWalFileSystem files, string path, IWalFile journal)
    {
        Span<byte> header = stackalloc byte[JournalHeader.Bytes];
        return JournalHeader.IsEmpty(header[..journal.Read(0, header)])
            ? null
            : EndSlot.ReadBytes(files, path + JournalEnd.Suffix);
    }

    private static WalCorruptionException? FindLoss(string path, JournalHeader header, List<Found> live, EndSlot slot)
    {
        var (lap, end) = live is [.., var (at, last)] ? (last.Lap, at + last.FrameBytes) : (0UL, header.OffsetOf(0));
        var isShort = lap == slot.First ? (ulong)(end - header.OffsetOf(lap)) < slot.Second : lap < slot.First;
        return isShort && !JournalFaults.TrustShortSegment
            ? new(path, end, "the last frames were durable, and are damaged or missing")
            : null;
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

    /// <summary>
    /// The frames of the newest lap, after those of the lap before unless that is void. They end at the first gap.
    /// </summary>
    private static List<Found> FindLive(List<Found> all, JournalHeader header, out int? gap)
    {
        List<Found> live = [];
        gap = null;
        if (all is [])
            return live;
        var (at, last) = all.MaxBy(each => (each.Frame.Lap, each.Offset));
        if (last.PreviousBytes > 0)
            gap = AddUntilGap(last.Lap - 1, header.OffsetOf(last.Lap - 1) + last.PreviousBytes);
        gap ??= AddUntilGap(last.Lap, at + last.FrameBytes);
        return live;

        int? AddUntilGap(ulong lap, int end)
        {
            var offset = header.OffsetOf(lap);
            foreach (var each in all.Where(each => each.Frame.Lap == lap).TakeWhile(each => each.Offset == offset))
            {
                live.Add(each);
                offset += each.Frame.FrameBytes;
            }

            return offset == end ? null : offset;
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
