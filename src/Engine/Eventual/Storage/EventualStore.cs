using System.Diagnostics;
using System.IO.Hashing;
using GrainDb.Engine.Records;
using GrainDb.Engine.Runs;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// The states of one replica's keys: a table, and under it a frozen one and runs once memory has been short. What
/// holds: the tree and the counts match the states. The members here require the gate, and do not read the disk.
/// </summary>
internal sealed partial class EventualStore(Lock gate)
{
    private StateTable? _frozen;

    /// <summary>The order of all keys: by leaf, then by their bytes.</summary>
    public static Comparer<ReadOnlyMemory<byte>> Order { get; } =
        Comparer<ReadOnlyMemory<byte>>.Create(
            (left, right) =>
                StateTable.LeafOf(left) - StateTable.LeafOf(right) is not 0 and var byLeaf
                    ? byLeaf
                    : left.Span.SequenceCompareTo(right.Span)
        );

    /// <summary>Kept with every change.</summary>
    public MerkleTree Tree { get; } = new();

    /// <summary>Number of keys, including deleted ones with a tombstone.</summary>
    public long Keys { get; private set; }

    /// <summary>Bytes of keys and states.</summary>
    public long Bytes { get; private set; }

    /// <summary>Keys with more than one sibling.</summary>
    public long Conflicted { get; private set; }

    /// <summary>Keys that are deleted or will expire.</summary>
    public long Mortal { get; private set; }

    /// <summary>Takes all changes. It has all states while <see cref="Stack"/> is null.</summary>
    public StateTable Table { get; private set; } = new();

    public LayerStack? Stack { get; set; }

    public long AllocatedBytes => Table.AllocatedBytes + (_frozen?.AllocatedBytes ?? 0);

    /// <summary>About what a flush of the tables would write.</summary>
    public long FlushBytes => Table.RunBytes + (_frozen?.RunBytes ?? 0);

    /// <summary>Replaces the state of a key, or removes the key.</summary>
    /// <param name="key">The key. The store keeps its memory.</param>
    /// <param name="before">Its present state, which the caller has read outside the gate.</param>
    /// <param name="encoded">The new state; null for none.</param>
    /// <param name="lsn">The record that brings it.</param>
    public void Set(ReadOnlyMemory<byte> key, KeySummary? before, byte[]? encoded, Lsn lsn) =>
        Set(key, before, encoded is null ? null : ToStored(key, DottedSetCodec.Decode(encoded), encoded, lsn));

    public static StoredKey ToStored(ReadOnlyMemory<byte> key, DottedSet set, byte[] encoded, Lsn lsn) =>
        new(encoded, HashOf(key, set), lsn, DeadFrom(set), set.Siblings.Count);

    /// <summary>Replaces the state of a key; null removes it.</summary>
    public void Set(ReadOnlyMemory<byte> key, KeySummary? before, StoredKey? stored)
    {
        Debug.Assert(gate.IsHeldByCurrentThread);
        Table.Set(key, stored ?? (Stack is null ? null : StoredKey.Forgotten));
        if (before is { } old)
            Count(key, old, -1);
        if (stored is not null)
            Count(key, stored.Summary, 1);
    }

    /// <summary>Sets the table aside for <see cref="FlushFrozen"/>, unless another one still waits for that.</summary>
    public void Freeze(RunDirectory directory)
    {
        Debug.Assert(gate.IsHeldByCurrentThread);
        Stack ??= LayerStack.Begin(directory);
        if (_frozen is null && Table.AllocatedBytes > 0)
            (_frozen, Table) = (Table, new());
    }

    /// <summary>Writes the counts and the tree, which only a walk over all runs could give otherwise.</summary>
    public void WriteTotals(PayloadWriter to)
    {
        Debug.Assert(gate.IsHeldByCurrentThread);
        foreach (var count in (long[])[Keys, Bytes, Conflicted, Mortal])
            to.Int64(count);
        for (var leaf = 0; leaf < MerkleTree.Leaves; leaf++)
            to.Varint(Tree.HashOf(MerkleTree.Levels - 1, leaf));
    }

    public void LoadTotals(PayloadReader from)
    {
        Debug.Assert(gate.IsHeldByCurrentThread);
        (Keys, Bytes, Conflicted, Mortal) = (from.Int64(), from.Int64(), from.Int64(), from.Int64());
        for (var leaf = 0; leaf < MerkleTree.Leaves; leaf++)
            Tree.Toggle(leaf, from.Varint());
    }

    /// <summary>Hashes a key with its context and its siblings: what two replicas must agree on.</summary>
    private static ulong HashOf(ReadOnlyMemory<byte> key, DottedSet set)
    {
        const int MaxDotBytes = 16 + Mvcc.Varint.MaxBytes;
        var writer = PayloadWriter.OfThread((set.Context.Count + set.Siblings.Count) * MaxDotBytes);
        VersionVectorCodec.Write(writer, set.Context);
        for (var index = 0; index < set.Siblings.Count; index++)
            writer.Dot(set.Siblings[index].Dot);

        return XxHash3.HashToUInt64(writer.Written, unchecked((long)XxHash3.HashToUInt64(key.Span)));
    }

    private static Timestamp DeadFrom(DottedSet set) =>
        set.Siblings.Aggregate(Timestamp.Zero, (dead, sibling) => Timestamp.Later(
                dead,
                sibling.IsTombstone ? sibling.Timestamp
                    : sibling.ExpiresAt.IsZero ? Timestamp.Max
                    : sibling.ExpiresAt
            ));

    private void Count(ReadOnlyMemory<byte> key, KeySummary state, int sign)
    {
        Tree.Toggle(StateTable.LeafOf(key), state.Hash);
        Keys += sign;
        Mortal += state.IsMortal ? sign : 0;
        Bytes += sign * (key.Length + state.Bytes);
        Conflicted += state.IsConflicted ? sign : 0;
    }

    private void TakeTotals(EventualStore from)
    {
        Debug.Assert(gate.IsHeldByCurrentThread);
        const int Level = MerkleTree.Levels - 1;
        (Keys, Bytes, Conflicted, Mortal) = (from.Keys, from.Bytes, from.Conflicted, from.Mortal);
        for (var leaf = 0; leaf < MerkleTree.Leaves; leaf++)
            Tree.Toggle(leaf, Tree.HashOf(Level, leaf) ^ from.Tree.HashOf(Level, leaf));
    }

    /// <summary>
    /// Makes the frozen table the active one again. A table that does not fit on the disk can only shrink there.
    /// </summary>
    private void Thaw(StateTable frozen)
    {
        Debug.Assert(gate.IsHeldByCurrentThread);
        for (var leaf = 0; leaf < MerkleTree.Leaves; leaf++)
        {
            foreach (var (key, stored) in Table.Leaf(leaf, after: null))
                frozen.Set(key, stored);
        }

        (Table, _frozen) = (frozen, null);
    }
}
