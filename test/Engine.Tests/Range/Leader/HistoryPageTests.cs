using GrainDb.Engine.Records;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Tests.Leader;

public sealed class HistoryPageTests
{
    [Fact]
    public async Task A_page_ends_after_4_MiB_and_the_next_one_has_the_rest()
    {
        var rig = RangeRig.New();
        var write = RangeRig.Put("k", new string('v', 1 << 20));
        var stored = new byte[StoredValue.LengthOf(write)];
        StoredValue.Write(write, stored);
        List<Timestamp> written = [.. Enumerable.Range(0, 6).Select(_ => rig.Clock.Now())];
        foreach (var version in written)
            rig.Replica.Store.Table.Apply(write.Key.Span, version, tombstone: false, Timestamp.Zero, stored);
        var request = new RangeHistory(write.Key, Generation: 1);

        var first = await rig.Leader.HistoryAsync(request);
        var second = await rig.Leader.HistoryAsync(request with { Before = first.Versions[^1].Version });

        Assert.Equal((4, true, false), (first.Versions.Count, first.HasMore, second.HasMore));
        Assert.Equal(written, first.Versions.Concat(second.Versions).Select(item => item.Version).Reverse());
    }
}
