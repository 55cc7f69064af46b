using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Recovery;

namespace GrainDb.Engine.Runs;

/// <summary>
/// Writes one file of a run anew: with its gaps filled, and without what was given up. All members block.
/// </summary>
internal sealed class FileMending(RunDirectory directory, SortedRun run, RunFile file)
{
    public RunFile File => file;

    public bool IsDamaged => directory.IsDamaged(new([file]));

    /// <summary>Reads all versions. A damaged filter or footer leaves no gap.</summary>
    public List<KeyGap> FindGaps()
    {
        var gaps = new List<KeyGap>();
        _ = Read(gaps.Add).Count();
        return gaps;
    }

    /// <summary>Whether it may have a version that goes with some gaps.</summary>
    public bool MayLose(KeyGap[] givenUp) =>
        Touching(givenUp) is [_, ..] gaps && (IsDamaged || HasTaken(gaps) || IsDamaged); // reading may find damage

    /// <summary>Returns the files that take its place in the run.</summary>
    /// <param name="into">Writes them.</param>
    /// <param name="filled">The gaps that it is known to have.</param>
    /// <param name="fill">The versions that take their place.</param>
    /// <param name="givenUp">Gaps whose versions it leaves out.</param>
    /// <exception cref="WalCorruptionException">It has another gap.</exception>
    public RunFile[] Rewrite(RunWriter into, List<KeyGap> filled, List<MvccRow> fill, KeyGap[] givenUp)
    {
        directory.EnsureRoom(file.Bytes);
        fill.Sort(Compare);
        var (erased, next) = (Touching(givenUp), 0);
        foreach (var row in Read(RequireFilled))
        {
            for (; next < fill.Count && Compare(fill[next], row) < 0; next++)
                Add(fill[next]);
            Add(row);
        }

        fill[next..].ForEach(Add);
        return into.EndRun();

        void RequireFilled(KeyGap gap)
        {
            if (!filled.Exists(known => known.Covers(gap)))
                throw new WalCorruptionException(directory.Path, 0, $"more is damaged meanwhile: {gap.Describe()}");
        }

        // A gap that can be read again has its versions twice.
        void Add(MvccRow row)
        {
            var at = row.Version.Timestamp;
            if (into.Precedes(row.Key.Span, at) && !erased.Take(row.Key.Span, at))
                into.Add(row.Key.Span, row.Version);
        }
    }

    private static int Compare(MvccRow left, MvccRow right) =>
        BlockEntry.Compare(left.Key.Span, left.Version.Timestamp, right.Key.Span, right.Version.Timestamp);

    private KeyGap[] Touching(KeyGap[] gaps) =>
        Array.FindAll(gaps, gap =>
            file.Summary.Oldest <= gap.Newest && !file.EndsBefore(gap.FirstKey) && !gap.EndsBefore(file.FirstKey)
        );

    private bool HasTaken(KeyGap[] gaps) =>
        Read(static _ => { }).Any(row => gaps.Take(row.Key.Span, row.Version.Timestamp));

    /// <summary>Each row is valid only until the next one.</summary>
    private IEnumerable<MvccRow> Read(Action<KeyGap> skipped)
    {
        using var cursor = new RunCursor(directory, new([file]), ReadMode.PastCache)
        {
            SkippedDamage = gap => skipped(BehindEarlierFile(gap)),
        };
        for (cursor.Seek([], Timestamp.Max); cursor.IsValid; cursor.Next())
        {
            MvccVersion version;
            try
            {
                version = cursor.Read();
            }
            catch (WalCorruptionException damage) when (damage.Gap is { } gap)
            {
                skipped(gap);
                continue;
            }

            yield return new(cursor.KeyMemory, version);
        }
    }

    /// <summary>The newer versions of a file's first key may lie in the file before it.</summary>
    private KeyGap BehindEarlierFile(KeyGap gap) =>
        gap.Before == Timestamp.Max
        && run.Files.TakeWhile(each => each.Id != file.Id).LastOrDefault() is { } earlier
        && earlier.LastKey.AsSpan().SequenceEqual(gap.FirstKey)
            ? gap with
            {
                Before = earlier.LastTimestamp,
            }
            : gap;
}
