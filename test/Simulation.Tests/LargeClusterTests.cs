using GrainDb.Simulation.Control;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Tests;

/// <summary>
/// What a cluster costs grows no faster than it must. The run itself checks that all ranges become whole.
/// </summary>
[OnlyInCi]
public sealed class LargeClusterTests
{
    [Fact]
    public void Idle_messages_follow_the_nodes_and_a_repair_reads_only_the_changes_of_the_catalog()
    {
        var (nodes, ranges) = (Effort.Of(5, 50), Effort.Of(100, 2000));

        var figures = LargeRun.One(nodes, ranges, Trace.None);

        // Four pings and five calls with heartbeats for each pair, with their answers.
        Assert.InRange(figures.IdleMessages, nodes * (nodes - 1), 24 * nodes * (nodes - 1));
        Assert.InRange(figures.CatalogBytesRead, 1, 2 * nodes * figures.CatalogBytes);
        Assert.InRange(figures.UntilServing, TimeSpan.Zero, TimeSpan.FromSeconds(5));
    }
}
