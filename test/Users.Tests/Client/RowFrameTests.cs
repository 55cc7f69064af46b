using System.Runtime.InteropServices;
using GrainDb.Client.Wire;

namespace GrainDb.Client.Tests;

/// <summary>The parser of frames of rows, with seeded fuzzing.</summary>
public sealed class RowFrameTests
{
    private const string Members = """{"readTimestamp":"0000000000000001"}""";

    private static readonly BlobFormat Blobs = new();
    private static readonly string[] MediaTypes = ["application/json", "image/png", "", new('t', byte.MaxValue)];
    private static readonly uint[] HostileLengths =
    [
        0,
        1,
        25,
        26,
        int.MaxValue,
        1U << 31,
        uint.MaxValue - 25,
        uint.MaxValue,
    ];

    [Fact]
    public void The_checksum_is_that_of_zlib() =>
        Assert.Equal(0xCBF43926, BitConverter.ToUInt32(RowsText.Seal("123456789"u8), 9));

    [Fact]
    public void Any_rows_come_back_as_entries_with_memory_of_their_own()
    {
        foreach (var random in Seeds(300))
        {
            var rows = RowsOf(random);
            var bytes = RowsText.Write(Members, rows);

            var frame = RowFrame.Open(bytes);

            var entries = EntriesOf(frame, Blobs).ToList();
            Assert.Equal(rows.Select(EntryOf), entries);
            Assert.Equal(entries.Select(entry => entry.Key), KeysOf(frame));
            Assert.All(entries.SelectMany(entry => new[] { entry.Key.Bytes, entry.Value.Bytes }), kept =>
                Assert.False(MemoryMarshal.TryGetArray(kept, out var owner) && owner.Array == bytes)
            );
        }
    }

    [Fact]
    public void A_frame_that_is_cut_anywhere_is_refused_even_with_a_matching_checksum()
    {
        foreach (var random in Seeds(3))
        {
            var bytes = RowsText.Write(Members, RowsOf(random));
            for (var length = 0; length < bytes.Length; length++)
            {
                AssertRefused(bytes[..length]);
                if (length < bytes.Length - 4)
                    AssertRefused(RowsText.Seal(bytes.AsSpan(0, length)));
            }

            AssertRefused([.. bytes, 0]);
            AssertRefused(RowsText.Seal(bytes));
        }
    }

    [Fact]
    public void A_frame_with_any_damage_is_refused()
    {
        foreach (var random in Seeds(2000))
        {
            var whole = RowsText.Write(Members, RowsOf(random));
            if (Damage(whole, random) is var damaged && !damaged.AsSpan().SequenceEqual(whole))
                AssertRefused(damaged);
        }
    }

    /// <summary>The checksum would hide the checks behind it from the fuzzer.</summary>
    [Fact]
    public void Damage_under_a_matching_checksum_is_refused_or_gives_all_announced_rows()
    {
        var opened = 0;
        foreach (var random in Seeds(3000))
        {
            var bytes = RowsText.Seal(Damage(RowsText.Write(Members, RowsOf(random))[..^4], random));
            RowFrame frame;
            try
            {
                frame = RowFrame.Open(bytes);
            }
            catch (InvalidDataException)
            {
                continue;
            }

            opened++;
            Assert.Equal(BitConverter.ToInt32(bytes), EntriesOf(frame, Blobs).Count());
            Assert.Equal(RowsText.Read(bytes).Rows.Select(row => new Key(row.Key)), KeysOf(frame));
        }

        Assert.InRange(opened, 100, 2900);
    }

    [Fact]
    public void A_value_of_another_type_fails_at_its_place_and_names_its_key()
    {
        var bytes = RowsText.Write(Members, new FramedRow([0x61], [0x31]), new FramedRow([0x62], "[]"u8.ToArray()));
        using var entries = EntriesOf(RowFrame.Open(bytes), new JsonFormat<long>(ShopJson.Default.Int64))
            .GetEnumerator();

        Assert.True(entries.MoveNext());
        Assert.Equal(1, entries.Current.Value);
        Assert.Equal("b", Assert.Throws<ValueFormatException>(() => entries.MoveNext()).Key);
    }

    [Fact, OnlyInCi]
    public void The_largest_value_is_copied_once_as_a_blob_and_not_at_all_as_json()
    {
        var value = new byte[16 << 20];
        value.AsSpan().Fill((byte)' ');
        value[^1] = (byte)'7';
        var (bytes, numbers) = (
            RowsText.Write(Members, new FramedRow([1], value)),
            new JsonFormat<long>(ShopJson.Default.Int64)
        );

        var before = GC.GetAllocatedBytesForCurrentThread();
        var frame = RowFrame.Open(bytes);
        var (number, blob) = (EntriesOf(frame, numbers).Single().Value, EntriesOf(frame, Blobs).Single().Value);
        var allocated = GC.GetAllocatedBytesForCurrentThread() - before;

        Assert.Equal((7, value.Length), (number, blob.Bytes.Length));
        Assert.InRange(allocated, value.Length, value.Length + (1 << 20));
    }

    private static IEnumerable<Entry<T>> EntriesOf<T>(RowFrame frame, ValueFormat<T> format) =>
        frame.ReadRows(format.KeepsBytes).Select(format.ToEntry);

    private static IEnumerable<Key> KeysOf(RowFrame frame) => frame.ReadRows(keepsBytes: false).Select(row => row.Key);

    private static IEnumerable<Random> Seeds(int count) => Enumerable.Range(1, count).Select(seed => new Random(seed));

    private static void AssertRefused(byte[] frame) => Assert.Throws<InvalidDataException>(() => RowFrame.Open(frame));

    private static List<FramedRow> RowsOf(Random random) =>
        [
            .. Enumerable
                .Range(0, random.Next(5))
                .Select(_ => new FramedRow(
                    BytesOf(random, random.Next(1, 9)),
                    BytesOf(random, random.Next(3) * random.Next(12)),
                    MediaTypes[random.Next(MediaTypes.Length)],
                    random.Next(3) == 0 ? 0 : (ulong)random.NextInt64() << random.Next(2),
                    random.Next(2) == 0 ? 0 : (ulong)random.NextInt64(DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()),
                    random.Next(2) == 0 ? "" : "digest"
                )),
        ];

    private static byte[] BytesOf(Random random, int length)
    {
        var bytes = new byte[length];
        random.NextBytes(bytes);
        return bytes;
    }

    private static Entry<Blob> EntryOf(FramedRow row) =>
        new(
            new(row.Key),
            new(row.Value, row.MediaType),
            row.Version == 0 ? "" : $"{row.Version:x16}",
            row.ExpiresAt == 0 ? null : DateTimeOffset.UnixEpoch.AddTicks((long)row.ExpiresAt * 10_000)
        )
        {
            LeaseDigest = row.Lease is "" ? null : row.Lease,
        };

    private static byte[] Damage(byte[] bytes, Random random)
    {
        var from = random.Next(bytes.Length - 3);
        var to = random.Next(from, bytes.Length);
        var (before, after) = (bytes[..from], bytes[to..]);
        var length = BitConverter.GetBytes(HostileLengths[random.Next(HostileLengths.Length)]);
        return random.Next(5) switch
        {
            0 => [.. before, (byte)(bytes[from] ^ (1 << random.Next(8))), .. bytes[(from + 1)..]],
            1 => [.. before, .. length, .. bytes[(from + length.Length)..]],
            2 => [.. before, .. after],
            3 => [.. bytes[..to], .. bytes[from..]],
            _ => [.. before, .. BytesOf(random, to - from), .. after],
        };
    }
}
