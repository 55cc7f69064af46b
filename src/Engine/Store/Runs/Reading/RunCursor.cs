using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Recovery;

namespace GrainDb.Engine.Runs;

/// <summary>Walks over a run. It keeps one block of each level: a file's root, a section, and versions.</summary>
/// <param name="directory">Has the files.</param>
/// <param name="mode">A mode that allows the disk.</param>
/// <param name="isWanted">The cursor skips the files and blocks for which this is false; null to skip none.</param>
internal sealed class RunCursor(
    RunDirectory directory,
    SortedRun run,
    ReadMode mode,
    Func<VersionSummary, bool>? isWanted = null
) : VersionCursor
{
    private const int Leaves = 2;

    private readonly Level[] _levels = new Level[Leaves + 1];
    private int _file;
    private (long File, int Offset, byte[]? Bytes) _filter;

    /// <summary>The section of its file in which the cursor is.</summary>
    public int Section => _levels[0].Index;

    /// <summary>
    /// If set, the cursor tells of a damaged block and goes on behind it. It may then show what the block hides.
    /// </summary>
    public Action<KeyGap>? SkippedDamage { get; init; }

    private RunFile File => run.Files[_file];

    public override MvccVersion Read() =>
        Entry.IsApart
            ? Entry.Version with
            {
                Value = directory.Read(File, Entry.Handle, mode, isIndex: false),
            }
            : Entry.Version;

    public override void Seek(ReadOnlySpan<byte> key, Timestamp at) => EnterFiles(run.LowerBound(key, at), key, at);

    public override void Next()
    {
        for (var level = Leaves; level >= 0; level--)
        {
            if (TryFrom(level, _levels[level].Index + 1, [], Timestamp.Max))
                return;
        }

        EnterFiles(_file + 1, [], Timestamp.Max);
    }

    /// <summary>An index has the last key of each child, so no block before the place is read.</summary>
    public override byte[]? KeyBefore(byte[]? key)
    {
        _file = key is null ? run.Files.Length : run.LowerBound(key, Timestamp.Max);
        if (_file == run.Files.Length || !File.BeginsBefore(key))
            return _file == 0 ? null : run.Files[_file - 1].LastKey;
        var (before, handle) = (default(ReadOnlyMemory<byte>), File.Root);
        for (var level = 0; ; level++)
        {
            var block = Load(level, handle);
            var index = block.LowerBound(key, Timestamp.Max);
            before = index > 0 ? block[index - 1].Key : before;
            if (level == Leaves)
                return before.ToArray();
            handle = block[index].Handle;
        }
    }

    /// <summary>Moves to the beginning of a section of the first file.</summary>
    public void SeekSection(int section)
    {
        _file = 0;
        Load(0, File.Root);
        TryFrom(0, section, [], Timestamp.Max);
    }

    /// <summary>Moves to the version that has one byte of the run's keys and values.</summary>
    public void SeekByte(long position)
    {
        for (_file = 0; position >= File.Summary.Payload; _file++)
            position -= File.Summary.Payload;
        var entry = default(BlockEntry);
        for (var level = 0; level <= Leaves; level++)
        {
            var block = Load(level, level == 0 ? File.Root : entry.Handle);
            ref var index = ref _levels[level].Index;
            for (index = 0; ; index++)
            {
                entry = block[index];
                var bytes = level == Leaves ? entry.Payload : entry.Summary.Payload;
                if (position < bytes)
                    break;
                position -= bytes;
            }
        }

        Show(entry);
    }

    /// <summary>
    /// Moves to the version that takes one byte of a file, as it is stored. An index counts for its last.
    /// </summary>
    public void SeekStoredByte(int file, long offset)
    {
        _file = file;
        var handle = File.Root;
        for (var level = 0; level < Leaves; level++)
        {
            // A parent follows its children in the file, and a block its large values.
            var (block, index) = (Load(level, handle), 0);
            while (index < block.Count - 1 && block[index].Handle.End <= offset)
                index++;
            (_levels[level].Index, handle) = (index, block[index].Handle);
        }

        var versions = Load(Leaves, handle);
        _levels[Leaves].Index = versions.IndexOfStoredByte(handle, offset);
        Show(versions[_levels[Leaves].Index]);
    }

    /// <summary>False if bounds or a filter show that the run lacks a key. A seek must follow.</summary>
    public bool MayHave(ReadOnlySpan<byte> key)
    {
        _file = run.LowerBound(key, Timestamp.Max);
        if (_file == run.Files.Length || key.SequenceCompareTo(File.FirstKey) < 0)
            return false;
        var root = Load(0, File.Root);
        var filter = root[root.LowerBound(key, Timestamp.Max)].Filter;
        if ((_filter.File, _filter.Offset) != (File.Id, filter.Offset))
            _filter = (File.Id, filter.Offset, directory.Read(File, filter, mode, isIndex: true));
        return BloomFilter.MayContain(_filter.Bytes!, BloomFilter.HashOf(key));
    }

    private void EnterFiles(int first, ReadOnlySpan<byte> key, Timestamp at)
    {
        for (_file = first; _file < run.Files.Length; _file++)
        {
            if (isWanted?.Invoke(File.Summary) != false && TryEnter(0, File.Root, key, at))
                return;
        }

        ShowEnd();
    }

    private bool TryEnter(int level, BlockHandle handle, ReadOnlySpan<byte> key, Timestamp at)
    {
        try
        {
            return TryFrom(level, Load(level, handle).LowerBound(key, at), key, at);
        }
        catch (WalCorruptionException damage) when (SkippedDamage is not null && damage.Gap is { } gap)
        {
            SkippedDamage(gap);
            return false;
        }
    }

    private bool TryFrom(int level, int index, ReadOnlySpan<byte> key, Timestamp at)
    {
        ref var here = ref _levels[level];
        for (here.Index = index; here.Index < here.Block.Count; here.Index++)
        {
            var entry = here.Block[here.Index];
            if (level == Leaves)
            {
                Show(entry);
                return true;
            }

            if (isWanted?.Invoke(entry.Summary) != false && TryEnter(level + 1, entry.Handle, key, at))
                return true;
        }

        return false;
    }

    private RunBlock Load(int level, BlockHandle handle)
    {
        ref var here = ref _levels[level];
        if (here.Place != (File.Id, handle.Offset))
            (here.Block, here.Place) = (
                new(directory.Read(File, handle, mode, isIndex: level < Leaves)!),
                (File.Id, handle.Offset)
            );
        return here.Block;
    }

    private struct Level
    {
        public (long File, int Offset) Place;
        public RunBlock Block;
        public int Index;
    }
}
