using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Mvcc;

/// <summary>
/// The recently written keys, ordered by timestamp and then by key. So changes after a recent timestamp are found
/// without a walk over the tree. Versions arrive almost in the order of their timestamps, so inserts happen at or near
/// the end. Beyond a limit the oldest are forgotten first.
/// </summary>
internal sealed class RecentVersions(Timestamp completeAfter, int maxVersions)
{
    /// <summary>The most versions in the product: some seconds of a range under full load.</summary>
    public const int MaxVersions = 16 * 1024;

    /// <summary>The most bytes of their keys.</summary>
    public const int MaxKeyBytes = 4 * 1024 * 1024;

    /// <summary>A deletion that begins so long after the previous one gets an interval of its own.</summary>
    private static readonly TimeSpan BetweenDeletions = TimeSpan.FromSeconds(10);

    private readonly List<Entry> _entries = [];
    private int _first;
    private long _keyBytes;

    internal readonly record struct Entry(ulong Timestamp, byte[] Key);

    /// <summary>Every version above this timestamp is remembered, except those of <see cref="Deletion"/>.</summary>
    public Timestamp CompleteAfter { get; private set; } = completeAfter;

    /// <summary>Covers the large deletions above <see cref="CompleteAfter"/>; null if there was none.</summary>
    public RecentDeletion? Deletion { get; private set; }

    /// <summary>Whether the versions that are added now belong to a large deletion.</summary>
    public bool IsInDeletion { get; set; }

    public int Count => _entries.Count - _first;

    /// <summary>About the memory of the keys, their arrays and their entries.</summary>
    public long AllocatedBytes => _keyBytes + (Count * 56L);

    /// <summary>Adds a version that is new in the store.</summary>
    public void Add(ReadOnlySpan<byte> key, ulong timestamp)
    {
        if (IsInDeletion || timestamp <= CompleteAfter.Value)
            return;
        var index = _entries.Count;
        while (index > _first && IsAfter(_entries[index - 1], timestamp, key))
            index--;
        _entries.Insert(index, new(timestamp, key.ToArray()));
        _keyBytes += key.Length;
        while (Count > maxVersions || _keyBytes > MaxKeyBytes)
            ForgetOldest();
    }

    public void EndDeletion(RecentDeletion step)
    {
        IsInDeletion = false;
        if (Deletion is { } earlier && step.Newest > earlier.Newest.Add(BetweenDeletions))
        {
            CompleteAfter = Timestamp.Later(CompleteAfter, earlier.Newest);
            Deletion = null;
        }

        Deletion = Deletion?.With(step) ?? step;
    }

    /// <summary>
    /// Returns the remembered versions above <paramref name="after"/>, in order. They are complete if
    /// <paramref name="after"/> is not below <see cref="CompleteAfter"/>.
    /// </summary>
    public ReadOnlySpan<Entry> After(Timestamp after)
    {
        var (low, high) = (_first, _entries.Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (_entries[middle].Timestamp <= after.Value)
                low = middle + 1;
            else
                high = middle;
        }

        return System.Runtime.InteropServices.CollectionsMarshal.AsSpan(_entries)[low..];
    }

    /// <summary>An empty list for the versions after those that have left the store.</summary>
    public RecentVersions Restart(Timestamp newest) =>
        new(Timestamp.Later(CompleteAfter, newest), maxVersions) { Deletion = Deletion };

    private static bool IsAfter(in Entry entry, ulong timestamp, ReadOnlySpan<byte> key) =>
        entry.Timestamp > timestamp || (entry.Timestamp == timestamp && entry.Key.AsSpan().SequenceCompareTo(key) > 0);

    private void ForgetOldest()
    {
        var oldest = _entries[_first];
        _entries[_first++] = default;
        _keyBytes -= oldest.Key.Length;
        CompleteAfter = Timestamp.Later(CompleteAfter, new Timestamp(oldest.Timestamp));
        if (_first < MaxVersions)
            return;
        _entries.RemoveRange(0, _first);
        _first = 0;
    }
}
