using GrainDb.Engine.Mvcc;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Recovery;

namespace GrainDb.Engine.Runs;

/// <summary>
/// The immutable part of a store: tables that wait for their flush, and runs. Their times may overlap, because an
/// import or a late commit adds old versions.
/// </summary>
internal sealed class Layers(RunDirectory directory, MvccStore[] frozen, SortedRun[] runs)
{
    public RunDirectory Directory => directory;

    public MvccStore[] Frozen { get; } = frozen;

    /// <summary>Newest first, so that a lookup can skip most.</summary>
    public SortedRun[] Runs { get; } = [.. runs.OrderByDescending(run => run.Summary.Newest.Value)];

    public VersionSummary Summary { get; } =
        VersionSummary.Of(frozen.Select(SummaryOf).Concat(runs.Select(run => run.Summary)));

    public static VersionSummary SummaryOf(MvccStore table) =>
        new(
            table.Oldest,
            table.Newest,
            table.HasExpiringVersions ? Timestamp.Zero : Timestamp.Max,
            Timestamp.Max,
            table.PayloadBytes
        );

    /// <summary>A walk over all layers.</summary>
    /// <param name="mode">A mode that allows the disk.</param>
    /// <param name="isWanted">The walk may skip versions whose summary is not wanted; null to skip none.</param>
    /// <param name="skipped">If set, the walk tells of a damaged block, and goes on behind it.</param>
    /// <param name="above">A further layer.</param>
    public VersionWalk NewWalk(
        ReadMode mode,
        Func<VersionSummary, bool>? isWanted = null,
        Action<KeyGap>? skipped = null,
        VersionCursor? above = null
    )
    {
        var cursors = new List<VersionCursor>(1 + Frozen.Length + Runs.Length);
        if (above is not null)
            cursors.Add(above);
        foreach (var table in Frozen)
            cursors.Add(new TableCursor(table, gate: null));
        foreach (var run in Runs)
            cursors.Add(new RunCursor(directory, run, mode, isWanted) { SkippedDamage = skipped });
        return new([.. cursors]);
    }

    /// <summary>Looks for the newest version of a key up to a timestamp. It may be a tombstone.</summary>
    /// <param name="at">The timestamp.</param>
    /// <param name="withValue">Whether the value is needed.</param>
    /// <param name="mode">Whether to use the disk.</param>
    /// <param name="newest">
    /// What is known so far, with a zero timestamp for nothing. Only a newer version replaces it.
    /// </param>
    /// <returns>False if a block is missing in the cache. Nothing is known then.</returns>
    public bool TryFind(ReadOnlySpan<byte> key, Timestamp at, bool withValue, ReadMode mode, ref MvccVersion newest)
    {
        foreach (var table in Frozen)
        {
            if (table.FindUpTo(key, at) is var found && found.Timestamp > newest.Timestamp)
                newest = found;
        }

        var hash = BloomFilter.HashOf(key);
        foreach (var run in Runs)
        {
            if (run.Summary.Newest <= newest.Timestamp)
                break;
            if (run.Summary.Oldest > at || run.LowerBound(key, at) is var index && index == run.Files.Length)
                continue;
            var file = run.Files[index];
            if (FindIn(file, key, hash, (newest.Timestamp, at), mode) is not var (_, version, isApart))
                return false;
            if (version.Timestamp <= newest.Timestamp)
                continue;
            if (isApart)
            {
                if (
                    (
                        withValue
                            ? directory.Read(file, BlockHandle.Decode(version.Value.Span), mode, isIndex: false)
                            : []
                    )
                    is not { } value
                )
                    return false;
                version = version with { Value = value };
            }

            newest = version;
        }

        return true;
    }

    /// <returns>An empty entry if the file has no such version; null if a block is missing.</returns>
    private BlockEntry? FindIn(
        RunFile file,
        ReadOnlySpan<byte> key,
        ulong hash,
        (Timestamp After, Timestamp UpTo) time,
        ReadMode mode
    )
    {
        var absent = default(BlockEntry);
        if (key.SequenceCompareTo(file.FirstKey) < 0)
            return absent;
        if (Step(file.Root, key, isIndex: true) is not { } section)
            return null;
        if (section.Summary.Newest <= time.After)
            return absent;
        if (directory.Read(file, section.Filter, mode, isIndex: true) is not { } filter)
            return null;
        if (!BloomFilter.MayContain(filter, hash))
            return absent;
        if (
            Step(section.Handle, key, isIndex: true) is not { } block
            || Step(block.Handle, key, isIndex: false) is not { } version
        )
            return null;
        return key.SequenceEqual(version.Key.Span) ? version : absent;

        BlockEntry? Step(BlockHandle handle, ReadOnlySpan<byte> key, bool isIndex)
        {
            if (directory.ReadBlock(file, handle, mode, isIndex) is not { } entries)
                return null;
            return entries[entries.LowerBound(key, time.UpTo)];
        }
    }
}
