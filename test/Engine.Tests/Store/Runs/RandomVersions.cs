using System.Buffers.Binary;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.Runs;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Tests.Runs;

/// <summary>Versions of all shapes from a seed, and the blocks that 0.7.0 would have made of them.</summary>
internal static class RandomVersions
{
    /// <summary>Keys are prefixes of each other, some have long chains, and some values do not compress.</summary>
    public static List<MvccRow> Draw(Random random, int count, int maxKeyBytes, int maxValueBytes)
    {
        var (rows, expiringPart, chainedPart) = (new List<MvccRow>(), random.Next(3), random.Next(8));
        var key = Array.Empty<byte>();
        while (rows.Count < count)
        {
            if (key is [] || random.Next(8) >= chainedPart + random.Next(2))
                key = random.GetItems<byte>([0, 1, 97, 255], random.Next(1, maxKeyBytes + 1));
            var isTombstone = random.Next(6) == 0;
            var expiresAt = isTombstone || random.Next(4) >= expiringPart ? 0 : random.Next(1, 300);
            var value = new byte[random.Next(5) == 0 ? 0 : random.Next(maxValueBytes + 1)];
            value.AsSpan().Fill((byte)random.Next(256));
            random.NextBytes(value.AsSpan(0, random.Next(4) == 0 ? value.Length : value.Length / 8));
            rows.Add(new(key, new(new((ulong)random.Next(1, 200)), isTombstone, new((ulong)expiresAt), value)));
        }

        rows.Sort(Compare);
        return [.. rows.Where((row, index) => index == 0 || Compare(rows[index - 1], row) != 0)];
    }

    public static int Compare(MvccRow left, MvccRow right) =>
        BlockEntry.Compare(left.Key.Span, left.Version.Timestamp, right.Key.Span, right.Version.Timestamp);

    public static string Show(MvccRow row) =>
        $"{Convert.ToHexString(row.Key.Span)}@{row.Version.Timestamp.Value} {row.Version.IsTombstone} "
        + $"{row.Version.ExpiresAt.Value} {Convert.ToHexString(row.Version.Value.Span)}";

    /// <summary>Follows docs/formats/runs.md, and shares no code with the reader.</summary>
    public static byte[] OldBlockOf(IReadOnlyList<MvccRow> rows)
    {
        var (block, ends) = (new PayloadWriter(), new byte[sizeof(int) * (rows.Count + 1)]);
        foreach (var (index, (key, version)) in rows.Index())
        {
            block.Timestamp(version.Timestamp);
            block.UInt16(key.Length);
            block.Byte((byte)((version.IsTombstone ? 1 : 0) + (version.ExpiresAt == Timestamp.Zero ? 0 : 2)));
            block.Bytes(key.Span);
            if (version.ExpiresAt != Timestamp.Zero)
                block.Timestamp(version.ExpiresAt);
            block.Bytes(version.Value.Span);
            BinaryPrimitives.WriteInt32LittleEndian(ends.AsSpan(sizeof(int) * index), block.Length);
        }

        BinaryPrimitives.WriteInt32LittleEndian(ends.AsSpan(^sizeof(int)), rows.Count);
        block.Bytes(ends);
        return block.ToArray();
    }
}
