using System.Buffers;
using System.Text;
using GrainDb.Engine.Mvcc;

namespace GrainDb.Engine.Tests.Mvcc;

/// <summary>
/// The upper part of a store is copied and removed, in slices, while the lower part is written and garbage is
/// collected.
/// </summary>
[OnlyInCi]
public sealed class MvccSplittingTests
{
    [Fact]
    public void EachPartHasItsVersions()
    {
        foreach (var seed in Enumerable.Range(Effort.FirstSeed, Effort.Of(15, 300)))
            Divide(new Random(seed));
    }

    private static void Divide(Random random)
    {
        var keys = Enumerable
            .Range(0, 1 + random.Next(600))
            .Select(index =>
                Encoding.UTF8.GetBytes($"tenant-{index % 7}/{new string('x', index % 40)}/{index * 7919 % 100_003}")
            )
            .ToList();
        var store = new MvccStore();
        var time = 0UL;
        Write(store, keys, random.Next(4000));
        store.SetGcThreshold(new((ulong)random.Next((int)time + 1)));
        while (random.Next(4) != 0)
            store.CollectSlice(1 + random.Next(500));
        var start = random.Next(10) == 0 ? "tenant-3"u8.ToArray() : keys[random.Next(keys.Count)];
        var (lower, upper) = (
            keys.Where(key => key.AsSpan().SequenceCompareTo(start) < 0).ToList(),
            keys.Where(key => key.AsSpan().SequenceCompareTo(start) >= 0).ToList()
        );
        var expected = upper.ConvertAll(key => History(store, key));

        var copy = new MvccStore();
        var cursor = store.BeginCopy(start, store.GcThreshold);
        var block = new ArrayBufferWriter<byte>();
        for (var more = true; more; )
        {
            block.ResetWrittenCount();
            more = store.WriteSlice(cursor, block, 1 + random.Next(5000));
            copy.LoadBlock(block.WrittenSpan);
            Write(store, lower, random.Next(20));
        }

        StoreInvariants.Check(copy);
        Assert.Equal(expected, upper.ConvertAll(key => History(copy, key)));
        Assert.All(lower, key => Assert.Equal("", History(copy, key)));

        var kept = lower.ConvertAll(key => History(store, key));
        while (store.RemoveSlice(start, 1 + random.Next(300)))
        {
            StoreInvariants.Check(store);
            if (random.Next(3) == 0)
                store.CollectSlice(1 + random.Next(200));
        }

        StoreInvariants.Check(store);
        Assert.All(upper, key => Assert.Equal("", History(store, key)));
        Assert.Equal(kept, lower.ConvertAll(key => History(store, key)));
        Write(store, lower, 100);
        StoreInvariants.Check(store);

        void Write(MvccStore into, List<byte[]> among, int count)
        {
            for (; count > 0 && among.Count > 0; count--)
                into.Apply(
                    among[random.Next(among.Count)],
                    new(++time),
                    tombstone: random.Next(8) == 0,
                    default,
                    new byte[random.Next(200)]
                );
        }
    }

    private static string History(MvccStore store, byte[] key)
    {
        var versions = new List<MvccVersion>();
        store.History(key, int.MaxValue, versions);
        return string.Join(
            ' ',
            versions.Select(version => $"{version.Timestamp}{(version.IsTombstone ? "-" : version.Value.Length)}")
        );
    }
}
