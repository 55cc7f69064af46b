using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Runs;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Tests.Runs;

/// <summary>A seeded fuzzer of the form of blocks.</summary>
public sealed class RunBlockTests
{
    private static IEnumerable<int> Seeds => Enumerable.Range(Effort.FirstSeed, Effort.Of(200, 20_000));

    [Fact]
    public void A_block_returns_and_finds_what_was_added_and_an_old_block_converts_to_the_same_bytes()
    {
        var (builder, features) = (new BlockBuilder(), new HashSet<byte>());
        foreach (var seed in Seeds)
        {
            var random = new Random(seed);
            var rows = Draw(random);
            var bytes = Build(builder, rows);
            var block = RunBlock.Of(bytes);
            features.Add(bytes[RunBlock.FeaturesOffset]);

            Assert.Equal(
                rows.Select(RandomVersions.Show),
                block.Entries().Select(entry => RandomVersions.Show(new(entry.Key, entry.Version)))
            );
            Assert.Equal(bytes, RunBlock.Of(RandomVersions.OldBlockOf(rows)).Bytes);
            foreach (var place in RandomVersions.Draw(random, 4, 4, 0).Append(rows[random.Next(rows.Count)]))
                Assert.Equal(
                    rows.Count(row => RandomVersions.Compare(row, place) < 0),
                    block.LowerBound(place.Key.Span, place.Version.Timestamp)
                );
        }

        Assert.Equal([0, 1, 2, 3], features.Order().Select(each => (int)each));
    }

    [Fact]
    public void The_front_alone_has_all_but_the_values()
    {
        foreach (var seed in Seeds)
        {
            var rows = Draw(new(seed));
            var bytes = Build(new(), rows);
            var front = RunBlock.Of(bytes[..RunBlock.FrontBytesOf(bytes)]);

            foreach (var (index, (key, version)) in rows.Index())
            {
                var isSameKey = index > 0 && key.Span.SequenceEqual(rows[index - 1].Key.Span);
                var flags = (version.IsTombstone ? RunBlock.Tombstone : 0) | (isSameKey ? RunBlock.SameKey : 0);
                Assert.True(key.Span.SequenceEqual(front.KeyAt(index).Span));
                Assert.Equal(
                    (version.Timestamp, version.ExpiresAt, flags),
                    (front.TimestampAt(index), front.ExpiryAt(index), front.FlagsAt(index))
                );
            }
        }
    }

    [Fact]
    public void A_block_has_the_documented_bytes()
    {
        var builder = new BlockBuilder();
        builder.Add("a"u8, new(2), RunBlock.Tombstone, Timestamp.Zero, [], VersionSummary.Empty);
        builder.Add("a"u8, new(1), flags: 0, new(9), "xy"u8, VersionSummary.Empty);

        Assert.Equal(
            "FFFFFFFFFFFFFFFF 02000000 39000000 02 02000000000000000100000000000000 00000000000000000900000000000000 "
                + "0102 01000200 6161 00000200 7879",
            Spaced(Convert.ToHexString(builder.Finish()), 8, 4, 4, 1, 16, 16, 2, 4, 2, 4)
        );

        static string Spaced(string hex, params int[] bytes) =>
            bytes is [] ? hex : $"{hex[..(2 * bytes[0])]} {Spaced(hex[(2 * bytes[0])..], bytes[1..])}";
    }

    [Fact]
    public void An_unknown_feature_comes_from_a_newer_program()
    {
        var bytes = Build(new(), Draw(new(1)));
        bytes[RunBlock.FeaturesOffset] |= 4;

        Assert.Contains("newer program", Assert.Throws<InvalidDataException>(() => RunBlock.Of(bytes)).Message);
    }

    /// <summary>Some have more than 64 KiB of keys or of values.</summary>
    private static List<MvccRow> Draw(Random random) =>
        random.Next(12) switch
        {
            0 => RandomVersions.Draw(random, 50, MvccLimits.MaxKeyBytes, 10),
            1 => RandomVersions.Draw(random, 30, 4, 8000),
            _ => RandomVersions.Draw(random, random.Next(1, 60), random.Next(1, 9), random.Next(40)),
        };

    private static byte[] Build(BlockBuilder builder, List<MvccRow> rows)
    {
        builder.Clear();
        foreach (var (key, (at, isTombstone, expiresAt, value)) in rows)
            builder.Add(
                key.Span,
                at,
                isTombstone ? RunBlock.Tombstone : 0,
                expiresAt,
                value.Span,
                VersionSummary.Empty
            );
        return builder.Finish().ToArray();
    }
}
