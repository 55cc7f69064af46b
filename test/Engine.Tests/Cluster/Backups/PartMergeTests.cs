using GrainDb.Engine.Backups;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Tests.Backups;

public sealed class PartMergeTests
{
    private readonly List<MemoryFile> _files = [];

    [Fact]
    public void A_merge_gives_the_value_at_the_floor_and_what_follows_and_reads_each_byte_once() =>
        Assert.All(Enumerable.Range(Effort.FirstSeed, Effort.Of(10, 300)), seed =>
        {
            var random = new Random(seed);
            var rows = Enumerable.Range(1, 200).Select(at => NewRow(random, (ulong)at, maxBytes: 10_000)).ToList();
            var (floor, upTo) = (new Timestamp((ulong)random.Next(150)), new Timestamp((ulong)random.Next(150, 201)));
            var saved = Save(rows.Chunk(random.Next(5, 100)));
            using var merge = new PartMerge(saved, memoryBytes: 0);

            var merged = VersionBlock.Encode(merge.ReadBetween(floor, upTo).SelectMany(block => block));

            var atFloor = Sorted(rows.Where(row => row.Version.Timestamp <= floor))
                .DistinctBy(row => row.Key.Span[0])
                .Where(row => row.Version.IsLiveAt(floor));
            var later = rows.Where(row => row.Version.Timestamp > floor && row.Version.Timestamp <= upTo);
            Assert.True(VersionBlock.Encode(Sorted(atFloor.Concat(later))).AsSpan().SequenceEqual(merged));
            Assert.Equal(saved.Parts.Sum(each => each.Part.Blocks.Length), _files.Sum(file => file.BytesRead));
        });

    [Fact]
    public void Any_flipped_bit_of_a_part_is_named()
    {
        var random = new Random(1);
        var saved = Save([
            [.. Enumerable.Range(1, 5).Select(at => NewRow(random, (ulong)at, maxBytes: 4))],
        ]);
        using var merge = new PartMerge(saved, memoryBytes: 0);
        for (var bit = 0; bit < 8 * saved.Part.Blocks.Length; bit++)
        {
            var (index, mask) = ((int)saved.Part.Blocks.Offset + (bit / 8), (byte)(1 << (bit % 8)));
            _files[0].Bytes[index] ^= mask;
            var failure = Assert.Throws<InvalidDataException>(() => merge.ReadBetween(new(2), new(4)).ToList());
            Assert.StartsWith("a.backup is damaged", failure.Message, StringComparison.Ordinal);
            _files[0].Bytes[index] ^= mask;
        }
    }

    private static MvccRow NewRow(Random random, ulong at, int maxBytes)
    {
        var kind = random.Next(4);
        var value = new byte[kind == 0 ? 0 : random.Next(maxBytes)];
        random.NextBytes(value);
        return new(new[] { (byte)random.Next(20) }, new(new(at), kind == 0, new(kind == 1 ? at + 9 : 0), value));
    }

    private static IEnumerable<MvccRow> Sorted(IEnumerable<MvccRow> rows) =>
        rows.OrderBy(row => row.Key.Span[0]).ThenByDescending(row => row.Version.Timestamp);

    private SavedKeyspace Save(IEnumerable<MvccRow[]> parts)
    {
        _files.Clear();
        var chain = new List<BackupFile>();
        foreach (var rows in parts)
        {
            var file = new MemoryFile();
            using var writer = new BackupWriter(file);
            foreach (var block in Sorted(rows).Chunk(3))
                writer.Append(VersionBlock.Encode(block));
            BackupPart part = new(
                new() { Name = "k" },
                1,
                [Array.Empty<byte>()],
                chain.Count > 0,
                default,
                writer.EndPart()
            );
            writer.Finish(new(Guid.Empty, Guid.Empty, rows[^1].Version.Timestamp, 2, null, [part]));
            chain.Insert(0, new("a.backup", () => file));
            file.BytesRead = 0;
            _files.Add(file);
        }

        return SavedKeyspace.At(chain, chain[0].Manifest.Timestamp)[0];
    }

    private sealed class MemoryFile : IBackupSink, IBackupSource
    {
        public List<byte> Bytes { get; } = [];

        public long BytesRead { get; set; }

        public long Length => Bytes.Count;

        public int Read(long offset, Span<byte> destination, long upTo)
        {
            Bytes.Slice((int)offset, destination.Length).CopyTo(destination);
            BytesRead += destination.Length;
            return destination.Length;
        }

        public void Write(ReadOnlySpan<byte> bytes) => Bytes.AddRange(bytes);

        public void Mark() { }

        public void Rewind() => throw new NotSupportedException();

        public void Finish() { }

        public void Dispose() { }
    }
}
