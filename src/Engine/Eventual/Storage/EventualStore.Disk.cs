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

    /// <summary>Those of some keys that have a state.</summary>
    public IEnumerable<KeyedState> FindAll(ReadOnlyMemory<byte>[] keys)
    {
        foreach (var key in keys)
        {
            if (Find(key) is { } stored)
                yield return new(key, stored);
        }
    }

    /// <summary>
    /// The keys after a key, in <see cref="Order"/>; all keys if it is empty. It reads past the cache. Each state is at
    /// least as new as the beginning of the walk.
    /// </summary>
    public IEnumerable<KeyedState> After(ReadOnlyMemory<byte> key)
    {
        StateTable table;
        StateTable? frozen;
        StoreView? view;
        lock (gate)
            (table, frozen, view) = (Table, _frozen, OpenRuns());

        var after = key.IsEmpty ? default(ReadOnlyMemory<byte>?) : key;
        var first = key.IsEmpty ? 0 : StateTable.LeafOf(key);
        using (view)
        {
            var inRuns = view is null ? null : LeavesOfRuns(view, first..MerkleTree.Leaves, after, ReadMode.PastCache);
            foreach (var pair in Overlay(InTables(table, frozen, after, static _ => true), inRuns, Order))
            {
                if (!pair.Value.IsForgotten)
                    yield return pair;
            }
        }
    }

    /// <summary>Whether a leaf of the tree matches its states.</summary>
    public bool IsLeafRight(int index)
    {
        var hash = 0UL;
        foreach (var (key, stored) in Leaf(index, after: null, ofTree => hash ^= ofTree))
            hash ^= HashOf(key, DottedSetCodec.Decode(stored.Encoded));
        return hash == 0;
    }

    /// <summary>
    /// The keys that were deleted or expired by a timestamp, in <see cref="Order"/>. It reads one state at a time, and
    /// past the cache. A key of which only an outdated version is dead may come as <see cref="StoredKey.Forgotten"/>,
    /// so that the caller can end a long search anywhere.
    /// </summary>
    /// <param name="notAfter">The timestamp.</param>
    /// <param name="after">The walk begins behind this key; null for the first.</param>
    /// <param name="inRuns">False for only the keys whose states are in memory.</param>
    public IEnumerable<KeyedState> Dead(Timestamp notAfter, ReadOnlyMemory<byte>? after, bool inRuns)
    {
        StateTable table;
        StateTable? frozen;
        StoreView? view;
        lock (gate)
        {
            if (Mortal == 0)
                yield break;
            (table, frozen, view) = (Table, _frozen, inRuns ? OpenRuns() : null);
        }

        var first = after is { } start ? StateTable.LeafOf(start) : 0;
        using (view)
        {
            var inTables = InTables(table, frozen, after, pair => Passes(pair.Value.DeadFrom));
            foreach (var pair in Overlay(inTables, view is null ? null : InRuns(view), Order))
                yield return pair;
        }

        bool Passes(Timestamp deadFrom) => deadFrom != Timestamp.Max && deadFrom <= notAfter;

        IEnumerable<KeyedState> InRuns(StoreView runs)
        {
            // The first cursor skips blocks without a dead state, and one of those may have a key's newest version.
            using var cursor = runs.NewWalk(ReadMode.PastCache, part => Passes(part.FirstExpiry));
            using var newest = runs.NewWalk(ReadMode.PastCache);
            cursor.Seek(
                StateRows.KeyOf(first, after.GetValueOrDefault().Span),
                after is null ? Timestamp.Max : Timestamp.Zero
            );
            for (; cursor.IsValid; cursor.NextKey())
            {
                if (cursor.ExpiresAt.IsZero || !Passes(cursor.ExpiresAt))
                    continue;
                var key = StateRows.UserKeyOf(cursor.Key);
                bool isPresent;
                lock (gate)
                    isPresent = (table.Find(key) ?? frozen?.Find(key)) is null;
                if (isPresent)
                {
                    newest.Seek(cursor.Key, Timestamp.Max);
                    isPresent = newest.Timestamp == cursor.Timestamp;
                }

                yield return new(key, isPresent ? StateRows.Read(cursor.Read())! : StoredKey.Forgotten);
            }
        }
    }

    /// <summary>Writes the frozen table to a run, and frees it. One call at a time.</summary>
    /// <exception cref="DiskFullException">The run does not fit. The table takes changes again.</exception>
    public void FlushFrozen()
    {
        if (_frozen is not { } frozen)
            return;
        try
        {
            Flush(frozen);
        }
        catch (DiskFullException)
        {
            lock (gate)
                Thaw(frozen);
            throw;
        }
    }

    /// <summary>
    /// All states that can still be read, in <see cref="Order"/>, and for each damaged place its leaf without a state.
    /// A key is left out if a damaged block may have a newer state of it.
    /// </summary>
    public IEnumerable<(int Leaf, KeyedState? State)> ReadAround()
    {
        for (var leaf = 0; leaf < MerkleTree.Leaves; leaf++)
        {
            var (keys, areAll) = ReadableKeys(leaf);
            foreach (var key in keys)
            {
                areAll &= TryFind(key, out var stored);
                if (stored is not null)
                    yield return (leaf, new(key, stored));
            }

            if (!areAll)
                yield return (leaf, null);
        }
    }

    /// <summary>
    /// Replaces all runs by one with the states that can be read, and counts those anew. The tables must be empty, and
    /// stay so meanwhile.
    /// </summary>
    /// <param name="progress">Called for each key. It may throw.</param>
    /// <param name="keepDamaged">Called before the old runs go, when all their damage is known.</param>
    /// <returns>False if a merge came between. Nothing has changed then.</returns>
    public bool TryRewrite(Action progress, Action keepDamaged)
    {
        using var old = OpenRuns()!;
        using var writer = new RunWriter(old.Layers.Directory);
        var (totals, buffer) = (new EventualStore(gate), new PayloadWriter());
        foreach (var (leaf, state) in ReadAround())
        {
            progress();
            if (state is not var (key, stored))
                continue;
            StateRows.Write(writer, StateRows.KeyOf(leaf, key.Span), old.Threshold, stored, buffer);
            totals.Count(key, stored.Summary, 1);
        }

        var run = SortedRun.Of(writer.EndRun());
        keepDamaged();
        lock (gate)
        {
            if (!Stack!.TryReplace(old.Layers, run))
                return false;
            TakeTotals(totals);
            return true;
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
            return TryFindWithoutFilters(key, out stored);
        }
    }

    /// <summary>Null without runs.</summary>
    public StoreView? OpenRuns()
    {
        lock (gate)
            return Stack is null ? null : new(Stack.Layers, table: null, Stack.Threshold);
    }

    /// <summary>A damaged filter fails each lookup in its section, but hides no state. Reads only runs.</summary>
    private bool TryFindWithoutFilters(ReadOnlyMemory<byte> key, out StoredKey? stored)
    {
        using var view = OpenRuns()!;
        using var cursor = view.NewWalk(ReadMode.ThroughCache);
        var row = StateRows.KeyOf(StateTable.LeafOf(key), key.Span);
        try
        {
            cursor.Seek(row, Timestamp.Max);
            stored = cursor.IsAt(row) ? StateRows.Read(cursor.Read()) : null;
            return true;
        }
        catch (WalCorruptionException)
        {
            stored = null;
            return false;
        }
    }

    private void Flush(StateTable frozen)
    {
        Stack!.Layers.Directory.EnsureRoom(frozen.RunBytes);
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

    /// <summary>Returns the keys of a leaf in all blocks that are sound, in order.</summary>
    private (List<ReadOnlyMemory<byte>> Keys, bool AreAll) ReadableKeys(int leaf)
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
            using var cursor = new RunCursor(view!.Layers.Directory, run, ReadMode.ThroughCache)
            {
                SkippedDamage = _ => areAll = false,
            };
            for (cursor.Seek(StateRows.KeyOf(leaf, []), Timestamp.Max); cursor.IsBefore(end); cursor.Next())
                keys.Add(StateRows.UserKeyOf(cursor.Key));
        }

        return ([.. keys.Distinct(KeyComparer.Instance).Order(KeyComparer.Instance)], areAll);
    }

    private StoredKey? FindInTables(ReadOnlyMemory<byte> key) => Table.Find(key) ?? _frozen?.Find(key);

    /// <summary>The wanted keys of two tables after a key, in <see cref="Order"/>.</summary>
    private IEnumerable<KeyedState> InTables(
        StateTable table,
        StateTable? frozen,
        ReadOnlyMemory<byte>? after,
        Func<KeyedState, bool> isWanted
    )
    {
        var first = after is { } start ? StateTable.LeafOf(start) : 0;
        for (var leaf = first; leaf < MerkleTree.Leaves; leaf++)
        {
            List<KeyedState> found;
            lock (gate)
            {
                while (leaf < MerkleTree.Leaves - 1 && !table.HasKeysIn(leaf) && frozen?.HasKeysIn(leaf) != true)
                    leaf++;
                var from = leaf == first ? after : null;
                found = [.. Overlay(table.Leaf(leaf, from), frozen?.Leaf(leaf, from)).Where(isWanted)];
            }

            foreach (var pair in found)
                yield return pair;
        }
    }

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
            var inRuns = view is null ? null : LeavesOfRuns(view, index..(index + 1), after, ReadMode.ThroughCache);
            foreach (var pair in Overlay(inMemory, inRuns))
            {
                if (!pair.Value.IsForgotten)
                    yield return pair;
            }
        }
    }

    private static IEnumerable<KeyedState> LeavesOfRuns(
        StoreView view,
        Range leaves,
        ReadOnlyMemory<byte>? after,
        ReadMode mode
    )
    {
        using var cursor = view.NewWalk(mode);
        var end = StateRows.KeyOf(leaves.End.Value, []);
        cursor.Seek(
            StateRows.KeyOf(leaves.Start.Value, after.GetValueOrDefault().Span),
            after is null ? Timestamp.Max : Timestamp.Zero
        );
        for (; cursor.IsBefore(end); cursor.NextKey())
        {
            if (StateRows.Read(cursor.Read()) is { } stored)
                yield return new(StateRows.UserKeyOf(cursor.Key), stored);
        }
    }

    /// <summary>Merges two sorted sequences. Of equal keys the upper one stays.</summary>
    private static IEnumerable<KeyedState> Overlay(IEnumerable<KeyedState> upper, IEnumerable<KeyedState>? lower) =>
        Overlay(upper, lower, KeyComparer.Instance);

    private static IEnumerable<KeyedState> Overlay(
        IEnumerable<KeyedState> upper,
        IEnumerable<KeyedState>? lower,
        IComparer<ReadOnlyMemory<byte>> comparer
    )
    {
        using var below = (lower ?? []).GetEnumerator();
        var hasBelow = below.MoveNext();
        foreach (var pair in upper)
        {
            for (
                ;
                hasBelow && comparer.Compare(below.Current.Key, pair.Key) is <= 0 and var order;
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
