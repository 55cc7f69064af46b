using GrainDb.Engine.Control;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Tests.Control;

/// <summary>A keyspace has 500 ranges on three nodes. Each case names their free MiB; 0 stands for no answer.</summary>
public sealed class DeletionRoomTests
{
    private static readonly ReplicaDescriptor[] Voters =
    [
        .. "012".Select(node => new ReplicaDescriptor($"{node}", Guid.NewGuid())),
    ];

    private static readonly RangeDescriptor[] Ranges =
    [
        .. Enumerable.Range(1, 500).Select(id => new RangeDescriptor(new(id), "shop", [], null, 1, Voters)),
    ];

    [Theory]
    [InlineData(true, new[] { 5, 5, 5 }, false)]
    [InlineData(false, new[] { 5, 5, 5 }, true)]
    [InlineData(false, new[] { 4, 4, 5 }, false)]
    [InlineData(true, new[] { 5, 11, 11 }, true)]
    [InlineData(true, new[] { 5, 11, 0 }, false)]
    public void A_majority_needs_room_for_all_its_ranges(bool areUnopened, int[] free, bool fits)
    {
        var reports = Ranges.ToDictionary(
            range => range.Id,
            range => new ReplicaReport
            {
                Range = range.Id,
                Replica = Guid.Empty,
                IsUnopened = areUnopened,
            }
        );
        var facts = Voters
            .Zip(free)
            .ToDictionary(
                each => each.First.Node,
                each => each.Second == 0 ? NodeFacts.Silent : new(null, reports) { FreeBytes = each.Second << 20 }
            );

        Assert.Equal(
            fits,
            new DeletionRoom(Ranges, WalOptions.Default).Explain(Ranges[0], node => facts[node]) is null
        );
    }
}
