namespace GrainDb.Engine.Wal.Journals;

/// <summary>
/// The batches that one turn has staged, and how their flush ended. Adding allocates nothing. Reusable.
/// </summary>
internal sealed class JournalFrame(JournalSizes sizes)
{
    private const int MaxLogs = 1024;

    private readonly byte[] _buffer = GC.AllocateUninitializedArray<byte>(Math.Min(sizes.FrameBytes, sizes.LapBytes));
    private int _end = FrameHeader.Bytes;

    public List<WriteAheadLog> Logs { get; } = new(MaxLogs);

    /// <summary>With room for the header.</summary>
    public Span<byte> Bytes => _buffer.AsSpan(0, _end);

    public bool IsDurable { get; set; }

    /// <summary>Why nobody knows what the disk has of the frame; null if it is durable, or was not written.</summary>
    public Exception? Failure { get; set; }

    public bool TryAdd(WriteAheadLog log, EntryKind kind, TailPlace place, ReadOnlySpan<byte> records)
    {
        if (Logs.Count == MaxLogs || JournalEntry.Bytes + records.Length > _buffer.Length - _end)
            return false;
        new JournalEntry(kind, place, records.Length).Encode(_buffer.AsSpan(_end));
        records.CopyTo(_buffer.AsSpan(_end + JournalEntry.Bytes));
        _end += JournalEntry.Bytes + records.Length;
        Logs.Add(log);
        return true;
    }

    public void Clear()
    {
        Logs.Clear();
        (_end, IsDurable, Failure) = (FrameHeader.Bytes, false, null);
    }
}
