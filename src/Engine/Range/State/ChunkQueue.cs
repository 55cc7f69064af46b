using System.Collections;

namespace GrainDb.Engine.State;

/// <summary>
/// A queue that can be captured cheaply, whatever its length. Entries never change, so a capture shares the queue's
/// chunks. The owner synchronizes. Captures are thread-safe.
/// </summary>
internal sealed class ChunkQueue<T>
{
    private const int ChunkLength = 256;

    private readonly List<T[]> _chunks = [];
    private int _head;

    public int Count { get; private set; }

    /// <summary>An entry, counted from the oldest.</summary>
    public ref readonly T this[int index] => ref _chunks[(_head + index) / ChunkLength][(_head + index) % ChunkLength];

    public void Enqueue(T entry)
    {
        var position = _head + Count;
        if (position == _chunks.Count * ChunkLength)
            _chunks.Add(new T[ChunkLength]);
        _chunks[position / ChunkLength][position % ChunkLength] = entry;
        Count++;
    }

    public bool TryPeek(out T entry)
    {
        entry = Count == 0 ? default! : _chunks[0][_head];
        return Count > 0;
    }

    /// <summary>Removes the oldest entry. Its memory is released with the rest of its chunk.</summary>
    public void Dequeue()
    {
        if (Count == 0)
            throw new InvalidOperationException("the queue is empty");
        Count--;
        if (++_head < ChunkLength && Count > 0)
            return;
        _chunks.RemoveAt(0);
        _head = 0;
    }

    public Capture Take() => new([.. _chunks], _head, Count);

    /// <summary>The entries at one moment, oldest first.</summary>
    internal sealed class Capture(T[][] chunks, int head, int count) : IReadOnlyCollection<T>
    {
        public int Count => count;

        public IEnumerator<T> GetEnumerator()
        {
            for (var position = head; position < head + count; position++)
                yield return chunks[position / ChunkLength][position % ChunkLength];
        }

        IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
    }
}
