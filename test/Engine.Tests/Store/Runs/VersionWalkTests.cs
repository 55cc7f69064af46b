using System.Runtime.InteropServices;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.Runs;
using GrainDb.Engine.State;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using K4os.Compression.LZ4;

namespace GrainDb.Engine.Tests.Runs;

/// <summary>The walk over random tables, runs and runs of 0.7.0 moves as an index into one sorted list does.</summary>
public sealed class VersionWalkTests
{
    private static readonly ReadMode[] Modes = [ReadMode.ThroughCache, ReadMode.PastCache, ReadMode.CacheIfRepeated];

    private static IEnumerable<int> Seeds => Enumerable.Range(Effort.FirstSeed, Effort.Of(40, 3000));

    [Fact]
    public void Random_moves_show_the_versions_of_all_layers_once_and_copies_stay_valid()
    {
        foreach (var seed in Seeds)
        {
            var random = new Random(seed);
            var (_, layers, rows) = Draw(random);
            var copies = new List<(int Index, MvccRow Row)>();
            foreach (var mode in Modes)
            {
                using var walk = layers.NewWalk(mode);
                MoveAbout(walk, rows, random, copies);
            }

            Assert.All(copies, copy =>
                Assert.Equal(RandomVersions.Show(rows[copy.Index]), RandomVersions.Show(copy.Row))
            );
        }
    }

    [Fact]
    public void A_flipped_bit_marks_its_file_and_never_gives_a_wrong_version()
    {
        var noticed = 0;
        foreach (var seed in Seeds)
        {
            var random = new Random(seed);
            var (replica, layers, rows) = Draw(random);
            var path = replica.RunPaths[random.Next(replica.RunPaths.Length)];
            replica.Disk.FlipBit(path, random.Next(replica.Disk.ReadAll(path).Length), random.Next(8));
            var read = new List<string>();
            using var walk = layers.NewWalk(Modes[random.Next(Modes.Length)]);
            try
            {
                for (walk.Seek([], Timestamp.Max); walk.IsValid; walk.Next())
                    read.Add(RandomVersions.Show(new(walk.KeyMemory, walk.Read())));
                Assert.Equal(rows.Count, read.Count);
            }
            catch (WalCorruptionException damage)
            {
                noticed++;
                Assert.NotNull(damage.Gap);
                Assert.Contains(layers.Runs, layers.Directory.IsDamaged);
            }

            Assert.Equal(rows.Take(read.Count).Select(RandomVersions.Show), read);
        }

        Assert.True(noticed > Seeds.Count() / 2);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_long_walk_allocates_nothing_for_a_version_or_a_block(bool readsValues)
    {
        const int Rows = 20_000;
        var directory = NewDirectory(RunSizes.Default, out _);
        var rows = Enumerable
            .Range(0, Rows)
            .Select(number => new MvccRow(
                DiskReplica.Bytes($"{number:D8}"),
                new(new(1), false, default, new byte[300])
            ))
            .ToList();
        var run = WriteRun(directory, [.. rows.Where((_, index) => index % 4 != 0)]);
        var layers = new Layers(directory, [MvccStore.Of(rows.Where((_, index) => index % 4 == 0))], [run]);
        Count(); // fills the pools

        var before = GC.GetAllocatedBytesForCurrentThread();
        var counted = Count();

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 8 * Rows); // the indexes of sections
        Assert.Equal(Rows, counted);

        int Count()
        {
            var count = 0;
            using var walk = layers.NewWalk(ReadMode.PastCache);
            for (walk.Seek([], Timestamp.Max); walk.IsValid; walk.NextKey())
                count += readsValues ? walk.ReadValue().Length / 300 : 1;
            return count;
        }
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(30, 30)]
    public void An_answer_keeps_cached_blocks_only_while_it_uses_much_of_them(int liveOfEach, int leastCopied)
    {
        var replica = new DiskReplica(new(), sizes: RunSizes.Default);
        var value = new string('v', 300);
        var writes = Enumerable
            .Range(0, 1500)
            .Select(key =>
                RangeRig.Put($"{key:D4}", value) with
                {
                    ExpiresAt = new(key % liveOfEach == 0 ? 90u : 20u),
                }
            );
        replica.Write(10, [.. writes]);
        replica.Replica.Flush();
        var rows = new List<MvccRow>();

        replica.Replica.Walk((all, _) => all.Scan(new([], null, new(30), 2000, 1 << 20), new RowList(rows)));

        var arrays = rows.ConvertAll(row => MemoryMarshal.TryGetArray(row.Key, out var key) ? key.Array! : []);
        var copied = arrays.Count(array => RunBlock.IsOld(array));
        Assert.Equal(1500 / liveOfEach, rows.Count);
        Assert.InRange(copied, leastCopied, 2 * leastCopied);
        Assert.InRange(arrays.Distinct().Sum(array => array.Length), 0, (20 << 10) + (4 * 305 * rows.Count));
    }

    [Fact]
    public void A_long_scan_that_is_repeated_fills_the_cache_and_a_count_never_does()
    {
        var replica = new DiskReplica(new(), sizes: RunSizes.Default);
        replica.Storage.Cache.FixedCapacity = 1 << 30;
        replica.Write(10, [.. Enumerable.Range(0, 1500).Select(key => RangeRig.Put($"{key:D4}", new('v', 300)))]);
        replica.Replica.Flush();
        var slice = new ScanSlice([], null, new(30), 2000, 1 << 20) { IsOfLongScan = true };

        Assert.InRange(CacheAfter(sink: null) + CacheAfter(sink: null), 0, 30_000);
        Assert.InRange(CacheAfter(new RowList([])), 0, 30_000);
        Assert.InRange(CacheAfter(new RowList([])), 400_000, 600_000);

        long CacheAfter(IRowSink? sink)
        {
            Assert.Equal(1500, replica.Replica.Walk((all, _) => all.Scan(slice, sink)).Rows);
            return replica.Storage.Cache.Bytes;
        }
    }

    [Theory]
    [InlineData("write", false)]
    [InlineData("older threshold", false)]
    [InlineData("threshold", true)]
    [InlineData("split", true)]
    public async Task A_slice_without_the_gate_fails_if_its_table_may_have_lost_versions(string meanwhile, bool fails)
    {
        var replica = new DiskReplica(new());
        replica.Write(10, RangeRig.Put("a", "1"), RangeRig.Put("z", "1"));
        var (walk, counted) = (new SlicedWalk(replica.Replica), 0);
        lock (replica.Replica.Gate)
        {
            walk.BeginWithoutGate(new(20), versions =>
            {
                Assert.False(replica.Replica.Gate.IsHeldByCurrentThread);
                counted = versions.Scan(new([], null, new(20), 10, 1000), sink: null).Rows;
            });
        }

        _ = meanwhile switch
        {
            "write" => replica.Write(30, RangeRig.Put("b", "2")),
            "older threshold" => replica.Collect(20),
            "threshold" => replica.Collect(21),
            _ => replica.Split(30, DiskReplica.Bytes("m")),
        };
        var failure = await walk.EndAsync();

        Assert.Equal(fails ? ErrorCode.Unavailable : null, failure?.Code);
        Assert.True(fails || counted == 2);
    }

    private static void MoveAbout(VersionWalk walk, List<MvccRow> rows, Random random, List<(int, MvccRow)> copies)
    {
        var (index, valuePart) = (rows.Count, random.Next(1, 30));
        for (var step = 0; step < 400; step++)
        {
            var at = new Timestamp((ulong)random.Next(random.Next(3) == 0 ? 1 : 220));
            if (index == rows.Count || random.Next(60) == 0)
            {
                var key = rows[random.Next(rows.Count)].Key.ToArray()[..^random.Next(2)];
                var before = rows.FindLastIndex(row => row.Key.Span.SequenceCompareTo(key) < 0);
                if (random.Next(2) == 0)
                    Assert.Equal(before < 0 ? null : rows[before].Key.ToArray(), walk.KeyBefore(key));
                walk.Seek(key, at);
                index = rows.Count(row => BlockEntry.Compare(row.Key.Span, row.Version.Timestamp, key, at) < 0);
            }
            else if (random.Next(4) == 0)
            {
                var from = index;
                while (HasKeyOf(from) && rows[index].Version.Timestamp > at)
                    index++;
                Assert.Equal(HasKeyOf(from), walk.SkipTo(at));
            }
            else
            {
                walk.Next();
                index++;
                Assert.Equal(HasKeyOf(index - 1), walk.ContinuesKey);
            }

            Assert.Equal(index < rows.Count, walk.IsValid);
            if (!walk.IsValid)
                continue;
            Assert.True(walk.IsAt(rows[index].Key.Span));
            Assert.Equal(rows[index].Version with { Value = default }, walk.Head);
            if (random.Next(valuePart) != 0)
                continue;
            Assert.Equal(rows[index].Key.Length + rows[index].Version.Value.Length, walk.Payload);
            copies.Add((index, walk.Copy()));
        }

        bool HasKeyOf(int other) => index < rows.Count && rows[index].Key.Span.SequenceEqual(rows[other].Key.Span);
    }

    private static RunDirectory NewDirectory(RunSizes sizes, out DiskReplica replica)
    {
        replica = new(new(), sizes: sizes);
        return replica.Replica.RunFiles!;
    }

    /// <summary>Each version is in one layer or in several. The first layer is a run, and never empty.</summary>
    private static (DiskReplica Replica, Layers Layers, List<MvccRow> Rows) Draw(Random random)
    {
        var block = 32 << random.Next(6);
        var sizes = new RunSizes
        {
            BlockBytes = block,
            SectionBytes = block << random.Next(1, 5),
            FileBytes = block << random.Next(4, 7),
        };
        var directory = NewDirectory(sizes, out var replica);
        var rows = RandomVersions.Draw(random, random.Next(1, 400), random.Next(1, 7), random.Next(128));
        var parts = Enumerable.Range(0, random.Next(1, 6)).Select(_ => new List<MvccRow>()).ToArray();
        foreach (var row in rows)
        {
            var own = parts[0] is [] ? 0 : random.Next(parts.Length);
            foreach (var part in parts.Where((_, index) => index == own || random.Next(10) == 0))
                part.Add(row);
        }

        var tables = parts.Skip(1).Where(_ => random.Next(3) == 0).ToArray();
        var runs = parts
            .Except(tables)
            .Where(part => part is not [])
            .Select(part => random.Next(3) == 0 ? WriteOldRun(directory, part, random) : WriteRun(directory, part));
        return (replica, new(directory, Array.ConvertAll(tables, MvccStore.Of), [.. runs]), rows);
    }

    private static SortedRun WriteRun(RunDirectory directory, List<MvccRow> rows)
    {
        using var writer = new RunWriter(directory);
        rows.ForEach(row => writer.Add(row.Key.Span, row.Version));
        return new(writer.EndRun());
    }

    /// <summary>One file with one section, in the form of 0.7.0. A walk needs no filter and no footer.</summary>
    private static SortedRun WriteOldRun(RunDirectory directory, List<MvccRow> rows, Random random)
    {
        var (bytes, summary) = (new PayloadWriter(), new VersionSummary(new(1), new(200), new(1), new(300), 1));
        var section = rows.Chunk(random.Next(1, 20)).Select(EntryOf).ToArray();
        var root = Write([EntryOf(section)]);
        using var hold = directory.Hold([]);
        var (id, file) = directory.Create(hold);
        using (file)
            file.Write(0, bytes.Written);
        var (first, last) = (rows[0].Key.ToArray(), rows[^1].Key.ToArray());
        return new([new(id, root, 1, first, last, rows[^1].Version.Timestamp, summary, rows.Count, rows.Count)]);

        MvccRow EntryOf(MvccRow[] child)
        {
            var value = new PayloadWriter();
            Write(child).Encode(value);
            summary.Encode(value);
            default(BlockHandle).Encode(value);
            return new(child[^1].Key, new(child[^1].Version.Timestamp, false, default, value.ToArray()));
        }

        BlockHandle Write(MvccRow[] entries)
        {
            var block = RandomVersions.OldBlockOf(entries);
            var buffer = new byte[block.Length - 1];
            var length = LZ4Codec.Encode(block, buffer);
            var stored = length > 0 ? buffer[..length] : block;
            bytes.Bytes(stored);
            return new(bytes.Length - stored.Length, stored.Length, block.Length, Crc32C.Compute(stored));
        }
    }
}
