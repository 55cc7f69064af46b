using System.IO.Hashing;

namespace GrainDb.Client.Core.Bulk;

/// <summary>Where the ranges of a keyspace begin. It is only a guess, because a range can split at any time.</summary>
/// <param name="IsHashed">Whether the ranges divide the hashes of the keys.</param>
/// <param name="Starts">The first key or hash of each range, in ascending order.</param>
internal sealed record RangeBounds(bool IsHashed, IReadOnlyList<byte[]> Starts)
{
    /// <summary>Stands for bounds that are not known.</summary>
    public static RangeBounds OneRange { get; } = new(IsHashed: false, []);

    /// <summary>Divides the rows that win by their ranges. Each part is in the order of its keys.</summary>
    public IReadOnlyCollection<List<int>> Divide(RowBatch batch)
    {
        var parts = new Dictionary<int, List<int>>();
        Span<byte> hash = stackalloc byte[sizeof(ulong)];
        foreach (var place in batch.Sorted)
        {
            var key = batch.KeyAt(place).Bytes.Span;
            var range = Find(IsHashed ? hash[..XxHash3.Hash(key, hash)] : key);
            if (!parts.TryGetValue(range, out var part))
                parts[range] = part = [];
            part.Add(place);
        }

        return parts.Values;
    }

    /// <summary>Returns the index of the last range that does not begin above a position.</summary>
    private int Find(ReadOnlySpan<byte> position)
    {
        var low = 0;
        var high = Starts.Count - 1;
        while (low < high)
        {
            var middle = (low + high + 1) / 2;
            if (position.SequenceCompareTo(Starts[middle]) >= 0)
                low = middle;
            else
                high = middle - 1;
        }

        return low;
    }
}
