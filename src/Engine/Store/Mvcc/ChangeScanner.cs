namespace GrainDb.Engine.Mvcc;

/// <summary>
/// One slice of a walk over all versions, which selects those of a time interval and the expiries in it. It skips
/// blocks that can have neither.
/// </summary>
internal readonly ref struct ChangeScanner(VersionSlabs slabs, ChangeSelection selection)
{
    /// <summary>The most versions and skipped blocks of one slice.</summary>
    public const int MaxExamined = 2 * 1024;

    /// <summary>Scans from one entry to before another one.</summary>
    /// <returns>The position of the next slice; the end if nothing is left.</returns>
    public TreePosition Scan(TreePosition from, TreePosition to)
    {
        var (leaf, index) = from;
        for (var examined = 0; leaf is not null && examined < MaxExamined; (leaf, index) = (leaf.Next, 0))
        {
            var isLast = ReferenceEquals(leaf, to.Leaf);
            var end = isLast ? to.Index : leaf.Count;
            if (leaf.NewestTimestamp > selection.After.Value)
            {
                ScanLeaf(leaf, index, end);
                examined += end - index;
            }

            if (leaf.MayExpire && selection.WithExpiries)
            {
                ScanExpiries(leaf, index, end);
                examined += end - index;
            }

            examined++;
            if (isLast)
                return TreePosition.End;
        }

        return leaf is null ? TreePosition.End : new(leaf, index);
    }

    private void ScanLeaf(LeafBlock leaf, int index, int end)
    {
        for (; index < end; index++)
        {
            ref var entry = ref leaf.Entries[index];
            if (!selection.Contains(entry.Timestamp) || !selection.Counts(entry.Key(slabs)))
                continue;
            selection.Add(ChangeAt(slabs, leaf, index));
        }
    }

    private void ScanExpiries(LeafBlock leaf, int index, int end)
    {
        for (; index < end; index++)
        {
            var at = ExpiryOf(slabs, leaf, index);
            if (selection.Contains(at) && selection.CountsExpiry(at, leaf.Entries[index].Key(slabs)))
                selection.Add(ExpiryAsChange(slabs, leaf.Entries[index]));
        }
    }

    /// <summary>Returns when a version expires; zero if it does not, or if a newer one replaces it before.</summary>
    public static ulong ExpiryOf(VersionSlabs slabs, LeafBlock leaf, int index)
    {
        var at = leaf.Entries[index].ExpiresAt(slabs);
        if (at <= leaf.Entries[index].Timestamp)
            return 0;
        if (!(index > 0 ? leaf.ContinuesKey(slabs, index) : leaf.ContinuesKeyOfPrevious(slabs)))
            return at;
        var newer = index > 0 ? leaf.Entries[index - 1] : leaf.Previous!.Entries[leaf.Previous.Count - 1];
        return newer.Timestamp < at ? 0 : at;
    }

    public static MvccChange ExpiryAsChange(VersionSlabs slabs, in VersionEntry entry) =>
        new(
            slabs.Keys.Memory(entry.KeyPage, entry.KeyOffset, entry.KeyLength),
            new MvccVersion(new(entry.ExpiresAt(slabs)), IsTombstone: true, ExpiresAt: default, Value: default),
            new(entry.Timestamp)
        )
        {
            IsExpiry = true,
        };

    public static MvccChange ChangeAt(VersionSlabs slabs, LeafBlock leaf, int index)
    {
        ref var entry = ref leaf.Entries[index];
        var previous = default(Interfaces.Keys.Timestamp);
        if (
            index + 1 < leaf.Count
                ? leaf.ContinuesKey(slabs, index + 1)
                : leaf.Next?.ContinuesKeyOfPrevious(slabs) ?? false
        )
        {
            ref var older = ref index + 1 < leaf.Count ? ref leaf.Entries[index + 1] : ref leaf.Next!.Entries[0];
            if (older.IsLiveAt(slabs, entry.Timestamp))
                previous = new(older.Timestamp);
        }

        return new(
            slabs.Keys.Memory(entry.KeyPage, entry.KeyOffset, entry.KeyLength),
            entry.ToVersion(slabs),
            previous
        );
    }
}
