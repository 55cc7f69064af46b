using System.Runtime.CompilerServices;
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

    private Levels _levels;
    private readonly BlockReader _reader = new(directory, mode);
    private int _file;
    private (long File, int Offset, byte[]? Bytes) _filter;

    /// <summary>The section of its file in which the cursor is.</summary>
    public int Section => _levels[0].Index;

    /// <summary>
    /// If set, the cursor tells of a damaged block and goes on behind it. It may then show what the block hides.
    /// </summary>
    public Action<KeyGap>? SkippedDamage { get; init; }

    public override RowMemory Memory => _reader.IsPooled(Versions.Block) ? RowMemory.PooledBuffer : RowMemory.Block;

    public override int Payload
    {
        get
        {
            _reader.EnsureValues();
            return Versions.Block[Versions.Index].Payload;
        }
    }

    private RunFile File => run.Files[_file];

    private ref Level Versions => ref _levels[Leaves];

    public override ReadOnlyMemory<byte> ReadValue()
    {
        _reader.EnsureValues();
        ref var here = ref Versions;
        var value = here.Block.ValueAt(here.Index);
        return (here.Block.FlagsAt(here.Index) & RunBlock.Apart) == 0
            ? value
            : directory.Read(File, BlockHandle.Decode(value.Span), mode, isIndex: false);
    }

    public override void Seek(ReadOnlySpan<byte> key, Timestamp at)
    {
        _reader.ReadAheadBytes = 0;
        EnterFiles(run.LowerBound(key, at), key, at);
    }

    public override void Next()
    {
        ref var here = ref Versions;
        if (++here.Index < here.Block.Count)
            ShowVersion();
        else
            NextBlock();
    }

    public override void Dispose() => _reader.Dispose();

    /// <summary>An index has the last key of each child, so no block before the place is read.</summary>
    public override byte[]? KeyBefore(byte[]? key)
    {
        _reader.ReadAheadBytes = 0;
        _file = key is null ? run.Files.Length : run.LowerBound(key, Timestamp.Max);
        if (_file == run.Files.Length || !File.BeginsBefore(key))
            return _file == 0 ? null : run.Files[_file - 1].LastKey;
        var (before, handle) = (default(ReadOnlyMemory<byte>), File.Root);
        for (var level = 0; ; level++)
        {
            var block = Load(level, handle);
            var index = block.LowerBound(key, Timestamp.Max);
            before = index > 0 ? block.KeyAt(index - 1) : before;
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
        _reader.ReadAheadBytes = 0;
        var entry = default(BlockEntry);
        for (var level = 0; level <= Leaves; level++)
        {
            var block = Load(level, level == 0 ? File.Root : entry.Handle);
            if (level == Leaves)
                _reader.EnsureValues();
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

        ShowVersion();
    }

    /// <summary>
    /// Moves to the version that takes one byte of a file, as it is stored. An index counts for its last.
    /// </summary>
    public void SeekStoredByte(int file, long offset)
    {
        _file = file;
        _reader.ReadAheadBytes = 0;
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
        _reader.EnsureValues();
        Versions.Index = versions.IndexOfStoredByte(handle, offset);
        ShowVersion();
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

    /// <summary>
    /// Returns where a read ends that begins with the block that the cursor is entering. It takes in the wanted blocks
    /// that follow directly in the section, so it reads no value that lies apart.
    /// </summary>
    /// <param name="first">That block, which it takes in any case.</param>
    /// <param name="maxBytes">The most bytes of the read.</param>
    public long EndOfFollowing(BlockHandle first, int maxBytes)
    {
        ref var section = ref _levels[Leaves - 1];
        var end = first.End;
        for (var index = section.Index + 1; index < section.Block.Count; index++)
        {
            var entry = section.Block[index];
            var next = entry.Handle;
            if (next.Offset != end || next.End - first.Offset > maxBytes || isWanted?.Invoke(entry.Summary) == false)
                break;
            end = next.End;
        }

        return end;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void ShowVersion()
    {
        ref var here = ref Versions;
        var index = here.Index;
        var flags = here.Block.FlagsAt(index);
        var (start, length) = here.Block.PlaceOfKey(index);
        var isTombstone = (flags & RunBlock.Tombstone) != 0;
        Show(here.Block.Bytes, start, length, here.Block.TimestampAt(index), isTombstone, here.Block.ExpiryAt(index));
        ContinuesKey = (flags & RunBlock.SameKey) != 0;
    }

    private void NextBlock()
    {
        // The next block overwrites the last key, but the section has it too.
        ref var section = ref _levels[Leaves - 1];
        var lastKey = section.Block.KeyAt(section.Index).Span;
        if (
            !TryFrom(Leaves - 1, section.Index + 1, [], Timestamp.Max)
            && !TryFrom(0, _levels[0].Index + 1, [], Timestamp.Max)
        )
            EnterFiles(_file + 1, [], Timestamp.Max);
        ContinuesKey = IsAt(lastKey);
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
            if (level == Leaves)
            {
                ShowVersion();
                return true;
            }

            var entry = here.Block[here.Index];
            if (isWanted?.Invoke(entry.Summary) != false && TryEnter(level + 1, entry.Handle, key, at))
                return true;
        }

        return false;
    }

    private RunBlock Load(int level, BlockHandle handle)
    {
        ref var here = ref _levels[level];
        if (here.Place == (File.Id, handle.Offset))
            return here.Block;
        here.Place = null; // a read that fails may have overwritten the block
        here.Block =
            level == Leaves
                ? _reader.Read(File, handle, this)
                : directory.ReadBlock(File, handle, mode, isIndex: true)!.Value;
        here.Place = (File.Id, handle.Offset);
        return here.Block;
    }

    private struct Level
    {
        public (long File, int Offset)? Place;
        public RunBlock Block;
        public int Index;
    }

    [InlineArray(Leaves + 1)]
    private struct Levels
    {
        private Level _first;
    }
}
