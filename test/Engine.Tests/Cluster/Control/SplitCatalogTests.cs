using GrainDb.Engine.Catalog;
using GrainDb.Engine.State;
using GrainDb.Engine.Tests.Transactions.Nodes;
using GrainDb.Simulation;

namespace GrainDb.Engine.Tests.Control;

public sealed class SplitCatalogTests
{
    [Fact]
    public void A_late_caller_does_not_enter_the_next_split_into_the_catalog()
    {
        Assert.False(DividesUnloggedSplit());
        using var made = DeliberateErrors.Make(typeof(SplittingFaults), nameof(SplittingFaults.DivideAnySplit));
        Assert.True(DividesUnloggedSplit());
    }

    private static bool DividesUnloggedSplit()
    {
        using var cluster = new TransactionCluster(seed: 1);
        var (node, range) = (cluster.NextNode(), cluster.RangeOf("ordered", "a"));
        var control = node.Host.Node.Control;

        // No leader claims the split of a later epoch, so it stays out of the log.
        var next = SplitRow.Plan(
            control.Catalog.Current!,
            range,
            [(byte)'c'],
            [.. range.Replicas],
            new(1000),
            _ => true,
            node.Host.Calls.NewId
        );
        return cluster.Run(node, async () =>
        {
            await control.Catalog.UpdateAsync(
                _ => [MetaChange.Put(MetaRows.SplitKey(range.Id), next)],
                CancellationToken.None
            );
            await control.SplitRows.DivideAsync(
                next with
                {
                    New = cluster.RangeOf("ordered", "h"),
                },
                CancellationToken.None
            );
            await control.SplitRows.DivideAsync(range.Id, range.Generation, CancellationToken.None);
            return control.Catalog.Current!.FindSplit(range.Id)!.IsDivided;
        });
    }
}
