using GrainDb.Engine.Records;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;
using KeyedState = System.Collections.Generic.KeyValuePair<
    System.ReadOnlyMemory<byte>,
    GrainDb.Engine.Eventual.StoredKey
>;

namespace GrainDb.Engine.Eventual;

/// <content>The members that may wait for the disk. Call them without the gate; they take it for moments.</content>
internal sealed partial class EventualStore
{
    public StoredKey? Find(ReadOnlyMemory<byte> key)
    {
        StoreView view;
        lock (gate)
        {
            if (FindInTables(key) is var stored && (stored is not null || Stack is null))
                return stored is { IsForgotten: false } ? stored : null;
            view = OpenRuns()!;
        }

        using (view)
            return StateRows.Read(
                view.Find(StateRows.KeyOf(StateTable.LeafOf(key), key.Span), Timestamp.Max, withValue: true)
            );
    }

    /// <summary>The keys of a leaf after <paramref name="after"/>, in order, as they were at one moment.</summary>
    public IEnumerable<KeyedState> Leaf(int index, ReadOnlyMemory<byte>? after) => Leaf(index, after, onHash: null);

    /// <summary>The keys after a key, in <see cref="Order"/>; all keys if it is empty.</summary>
    public IEnumerable<KeyedState> After(ReadOnlyMemory<byte> key)
    {
        var first = key.IsEmpty ? 0 : StateTable.LeafOf(key);
        return Leaf(first, key)
            .Concat(
                Enumerable.Range(first + 1, MerkleTree.Leaves - first - 1).SelectMany(leaf => Leaf(leaf, after: null))
            );
    }

    /// <summary>Whether a leaf of the tree matches its states.</summary>
    public bool IsLeafRight(int index)
    {
        var hash = 0UL;
        foreach (var (key, stored) in Leaf(index, after: null, ofTree => hash ^= ofTree))
            hash ^= HashOf(key, DottedSetCodec.Decode(stored.Encoded));
        return hash == 0;
    }

    /// <summary>Returns up to so many keys that were deleted or expired by a timestamp, and meet a condition.</summary>
    public List<ReadOnlyMemory<byte>> FindDead(
        Timestamp notAfter,
        Func<ReadOnlyMemory<byte>, StoredKey, bool> isWanted,
        int limit
    )
    {
        List<ReadOnlyMemory<byte>> dead;
        StoreView? view;
        lock (gate)
        {
            var frozen = _frozen?.Mortal.Where(pair => Table.Find(pair.Key) is null) ?? [];
            dead =
            [
                .. Table
                    .Mortal.Concat(frozen)
                    .Where(pair => IsDead(pair.Key, pair.Value))
                    .Select(pair => pair.Key)
                    .Take(limit),
            ];
            view = OpenRuns();
        }

        using (view)
            return view is null
                ? dead
                : [.. dead.Union(InRuns(view).Where(key => IsDead(key, Find(key))), KeyComparer.Instance).Take(limit)];

        bool IsDead(ReadOnlyMemory<byte> key, StoredKey? stored) =>
            stored is not null && Passes(stored.DeadFrom) && isWanted(key, stored);

        bool Passes(Timestamp deadFrom) => deadFrom != Timestamp.Max && deadFrom <= notAfter;

        IEnumerable<ReadOnlyMemory<byte>> InRuns(StoreView runs)
        {
            var cursor = runs.NewCursor(ReadMode.PastCache, part => Passes(part.FirstExpiry));
            for (cursor.Seek([], Timestamp.Max); cursor.IsValid; cursor.SkipTo(cursor.Key.Span, Timestamp.Zero))
            {
                if (!cursor.Head.ExpiresAt.IsZero && Passes(cursor.Head.ExpiresAt))
                    yield return StateRows.UserKeyOf(cursor.Key.Span);
            }
        }
    }

    /// <summary>Writes the frozen table to a run, and frees it. One call at a time.</summary>
    public void FlushFrozen()
    {
        if (_frozen is not { } frozen)
            return;
        Stack!.Layers.Directory.EnsureRoom(frozen.AllocatedBytes);
        using var writer = new RunWriter(Stack.Layers.Directory);
        var (flush, buffer) = (Stack.Threshold.Next, new PayloadWriter());
        for (var leaf = 0; leaf < MerkleTree.Leaves; leaf++)
        {
            foreach (var (key, stored) in frozen.Leaf(leaf, after: null))
                StateRows.Write(writer, StateRows.KeyOf(leaf, key.Span), flush, stored, buffer);
        }

        var run = SortedRun.Of(writer.EndRun());
        lock (gate)
        {
            Stack.Add([], run, flush);
            _frozen = null;
        }
    }

    /// <returns>False if a damaged block hides the state.</returns>
    public bool TryFind(ReadOnlyMemory<byte> key, out StoredKey? stored)
    {
        try
        {
            stored = Find(key);
            return true;
        }
        catch (WalCorruptionException)
        {
            stored = null;
            return false;
        }
    }

    /// <summary>Returns the keys of a leaf in all blocks that are sound.</summary>
    public (List<ReadOnlyMemory<byte>> Keys, bool AreAll) ReadableKeys(int leaf)
    {
        List<ReadOnlyMemory<byte>> keys;
        lock (gate)
            keys =
            [
                .. Overlay(Table.Leaf(leaf, after: null), _frozen?.Leaf(leaf, after: null)).Select(pair => pair.Key),
            ];
        using var view = OpenRuns();
        var (end, areAll) = (StateRows.KeyOf(leaf + 1, []), true);
        foreach (var run in view?.Layers.Runs ?? [])
        {
            var cursor = new RunCursor(view!.Layers.Directory, run, ReadMode.ThroughCache)
            {
                SkippedDamage = _ => areAll = false,
            };
            for (cursor.Seek(StateRows.KeyOf(leaf, []), Timestamp.Max); cursor.IsBefore(end); cursor.Next())
                keys.Add(StateRows.UserKeyOf(cursor.Key.Span));
        }

        return ([.. keys.Distinct(KeyComparer.Instance)], areAll);
    }

    /// <summary>Null without runs.</summary>
    public StoreView? OpenRuns()
    {
        lock (gate)
            return Stack is null ? null : new(Stack.Layers, table: null, Stack.Threshold);
    }

    private StoredKey? FindInTables(ReadOnlyMemory<byte> key) => Table.Find(key) ?? _frozen?.Find(key);

    private IEnumerable<KeyedState> Leaf(int index, ReadOnlyMemory<byte>? after, Action<ulong>? onHash)
    {
        List<KeyedState> inMemory;
        StoreView? view;
        lock (gate)
        {
            inMemory = [.. Overlay(Table.Leaf(index, after), _frozen?.Leaf(index, after))];
            onHash?.Invoke(Tree.HashOf(MerkleTree.Levels - 1, index));
            view = OpenRuns();
        }

        using (view)
        {
            foreach (var pair in Overlay(inMemory, view is null ? null : LeafOfRuns(view, index, after)))
            {
                if (!pair.Value.IsForgotten)
                    yield return pair;
            }
        }
    }

    private static IEnumerable<KeyedState> LeafOfRuns(StoreView view, int index, ReadOnlyMemory<byte>? after)
    {
        var (cursor, end) = (view.NewCursor(ReadMode.ThroughCache), StateRows.KeyOf(index + 1, []));
        cursor.Seek(
            StateRows.KeyOf(index, after.GetValueOrDefault().Span),
            after is null ? Timestamp.Max : Timestamp.Zero
        );
        for (; cursor.IsBefore(end); cursor.SkipTo(cursor.Key.Span, Timestamp.Zero))
        {
            if (StateRows.Read(cursor.Read()) is { } stored)
                yield return new(StateRows.UserKeyOf(cursor.Key.Span), stored);
        }
    }

    /// <summary>Merges two sorted sequences. Of equal keys the upper one stays.</summary>
    private static IEnumerable<KeyedState> Overlay(IEnumerable<KeyedState> upper, IEnumerable<KeyedState>? lower)
    {
        using var below = (lower ?? []).GetEnumerator();
        var hasBelow = below.MoveNext();
        foreach (var pair in upper)
        {
            for (
                ;
                hasBelow && KeyComparer.Instance.Compare(below.Current.Key, pair.Key) is <= 0 and var order;
                hasBelow = below.MoveNext()
            )
            {
                if (order < 0)
                    yield return below.Current;
            }

            yield return pair;
        }

        for (; hasBelow; hasBelow = below.MoveNext())
            yield return below.Current;
    }
}
