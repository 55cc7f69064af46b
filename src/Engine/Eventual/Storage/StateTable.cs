using System.IO.Hashing;
using GrainDb.Engine.Records;

namespace GrainDb.Engine.Eventual;

/// <summary>States in memory, sorted by the leaves of the tree over them. Not thread-safe.</summary>
internal sealed class StateTable
{
    /// <summary>About what a run adds to a key and its state.</summary>
    private const int RunBytesPerKey = 64;

    private readonly SortedList<ReadOnlyMemory<byte>, StoredKey>?[] _leaves = new SortedList<
        ReadOnlyMemory<byte>,
        StoredKey
    >?[MerkleTree.Leaves];

    /// <summary>About the memory that it takes.</summary>
    public long AllocatedBytes { get; private set; }

    /// <summary>About the size of its run, if nothing compresses.</summary>
    public long RunBytes { get; private set; }

    public static int LeafOf(ReadOnlyMemory<byte> key) => MerkleTree.LeafOf(XxHash3.HashToUInt64(key.Span));

    public StoredKey? Find(ReadOnlyMemory<byte> key) =>
        _leaves[LeafOf(key)] is { } leaf && leaf.TryGetValue(key, out var stored) ? stored : null;

    /// <summary>Replaces the state of a key, or removes it.</summary>
    public void Set(ReadOnlyMemory<byte> key, StoredKey? stored)
    {
        ref var leaf = ref _leaves[LeafOf(key)];
        if (leaf is not null && leaf.Remove(key, out var old))
            Count(key, old, -1);

        if (stored is null)
        {
            leaf = leaf?.Count > 0 ? leaf : null;
            return;
        }

        (leaf ??= new(KeyComparer.Instance)).Add(key, stored);
        Count(key, stored, 1);
    }

    /// <summary>The keys of a leaf after <paramref name="after"/>, in order.</summary>
    public IEnumerable<KeyValuePair<ReadOnlyMemory<byte>, StoredKey>> Leaf(int index, ReadOnlyMemory<byte>? after) =>
        _leaves[index] is not { } leaf ? []
        : after is { } start ? leaf.SkipWhile(pair => pair.Key.Span.SequenceCompareTo(start.Span) <= 0)
        : leaf;

    public bool HasKeysIn(int leaf) => _leaves[leaf] is not null;

    private void Count(ReadOnlyMemory<byte> key, StoredKey stored, int sign)
    {
        var bytes = key.Length + stored.Encoded.Length;
        AllocatedBytes += sign * (bytes + EventualReplicaFigures.OverheadPerKey);
        RunBytes += sign * (bytes + RunBytesPerKey);
    }
}
