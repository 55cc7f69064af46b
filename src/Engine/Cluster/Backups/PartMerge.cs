using GrainDb.Engine.Mvcc;
using GrainDb.Interfaces.Keys;
using GrainDb.Shared.Writes;

namespace GrainDb.Engine.Backups;

/// <summary>
/// Merges the sorted parts of a strong keyspace. Its memory does not depend on their keys or sizes. What it returns is
/// proven sound only at the end, so it must stay hidden until then. Blocks.
/// </summary>
/// <param name="saved">The keyspace.</param>
/// <param name="memoryBytes">What the buffers of the incremental parts share.</param>
internal sealed class PartMerge(SavedKeyspace saved, long memoryBytes) : IDisposable
{
    /// <summary>
    /// A restore commits one returned block after the other. They are as large as the frames of a load, so that the
    /// rounds to the followers and their disks hardly count.
    /// </summary>
    private const int BlockBytes = WriteFrame.FullBytes;

    private const int MinBufferBytes = 4 << 10;
    private const int MaxBufferBytes = 4 << 20;

    private static readonly Comparer<PartCursor> Order = Comparer<PartCursor>.Create(
        (left, right) =>
            left.Key.AsSpan().SequenceCompareTo(right.Key) is not 0 and var order
                ? order
                : right.Timestamp.Value.CompareTo(left.Timestamp.Value)
    );

    private readonly List<PartCursor> _cursors = [];

    /// <summary>
    /// Reads each key's value at <paramref name="floor"/>, and its later versions up to <paramref name="at"/>, in the
    /// order of the keys. Empty blocks let the caller report progress. One enumeration at a time.
    /// </summary>
    /// <exception cref="InvalidDataException">A file is damaged.</exception>
    public IEnumerable<IReadOnlyList<MvccRow>> ReadBetween(Timestamp floor, Timestamp at)
    {
        var heads = new PriorityQueue<PartCursor, PartCursor>(Order);
        foreach (var cursor in Open())
        {
            if (cursor.MoveNext())
                heads.Enqueue(cursor, cursor);
            yield return [];
        }

        // A key's versions come newest first, so its first at or below the floor hides all others.
        ReadOnlyMemory<byte> settled = default;
        var (rows, kept, skipped) = (new List<MvccRow>(), 0, 0);
        while (heads.TryDequeue(out var cursor, out _))
        {
            var row = cursor.ReadVersion();
            if (cursor.MoveNext())
                heads.Enqueue(cursor, cursor);
            var bytes = row.Key.Length + sizeof(ulong) + row.Version.Value.Length;
            if (row.Version.Timestamp > floor ? row.Version.Timestamp <= at : Settles(row))
            {
                rows.Add(row);
                kept += bytes;
            }
            else
                skipped += bytes;
            if (kept < BlockBytes && skipped < MaxBufferBytes)
                continue;
            yield return rows;
            (rows, kept, skipped) = ([], 0, 0);
        }

        yield return rows;

        bool Settles(MvccRow old)
        {
            var isFirst = !old.Key.Span.SequenceEqual(settled.Span);
            settled = old.Key;
            return isFirst && old.Version.IsLiveAt(floor);
        }
    }

    /// <summary>Checks the versions that were returned so far. The enumeration cannot go on afterwards.</summary>
    /// <exception cref="InvalidDataException">A file is damaged.</exception>
    public void CheckReturned() => _cursors.ForEach(cursor => cursor.EndBlock());

    public void Dispose()
    {
        _cursors.ForEach(cursor => cursor.Dispose());
        _cursors.Clear();
    }

    private List<PartCursor> Open()
    {
        Dispose();
        var parts = saved.Parts.Where(each => each.Part.Blocks.Length > 0).ToList();
        var share = (int)Math.Clamp(memoryBytes / Math.Max(1, parts.Count), MinBufferBytes, MaxBufferBytes);
        foreach (var (file, part) in parts)
            _cursors.Add(new(file, part.Blocks, part.IsIncremental ? share : MaxBufferBytes));
        return _cursors;
    }
}
