using GrainDb.Engine.Replicas;
using GrainDb.Engine.Tests.Transactions.Nodes;
using GrainDb.Interfaces.Keys;
using Microsoft.Extensions.Logging.Abstractions;

namespace GrainDb.Engine.Tests.Replicas;

/// <summary>What a node makes of its files after a race, or after work that was left half done.</summary>
public sealed class NodeFilesTests : IDisposable
{
    private readonly TransactionCluster _cluster = new(seed: 1);

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void A_slow_refresh_does_not_replace_a_later_copy_of_the_catalog()
    {
        var node = _cluster.NextNode().Host;
        var file = new CatalogFile(node.Machine.Settings, node.Storage, node.Time, NullLogger<CatalogFile>.Instance);
        file.Save(new Timestamp(2), [new ScanItem("row"u8.ToArray(), new(2), "", default)]);
        var later = file.TryRead();

        file.Save(new Timestamp(1), []);

        Assert.NotNull(later);
        Assert.Equal(later, file.TryRead());
    }

    [Fact]
    public void A_recovery_counts_a_replica_as_gone_whose_deletion_has_begun()
    {
        var (range, machine) = (_cluster.RangeOf("ordered", "a"), _cluster.LeaderOf("ordered", "a").Machine);
        machine.Start(); // the replica is idle then
        var node = machine.Program;
        node.Storage.RetireReplica(range.Id, range.Replicas[0].Id);

        Assert.Null(
            _cluster.Run(CoordinatingNode.On(node), () =>
                node.Node.Repairs.Remains.AnswerAsync(new(range.Id, [range], Window: null))
            )
        );
    }
}
