using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Grains.Node;

namespace GrainDb.Cluster.Tests.Faults;

/// <summary>Only what a test does makes a silo of its cluster dead.</summary>
[OnlyInCi]
public sealed class SuspicionTests
{
    [Fact]
    public async Task A_vote_against_a_silo_that_is_reached_has_no_effect()
    {
        var cancellationToken = TestContext.Current.CancellationToken;
        using var directory = new TestDirectory();
        await using var cluster = await GrainDbCluster.StartAsync(directory, [1, 1, 1], new StorageOptions());
        var (table, suspect) = (cluster.Service<IMembershipTable>(0), cluster.Silos["Silo_1"]);
        var known = await table.ReadAllAsync(cancellationToken);
        var (row, version) = known.TryGet(suspect)!;
        row.Status = SiloStatus.Dead;

        Assert.True(await table.UpdateRowAsync(row, version, known.Version.Next(), cancellationToken));

        Assert.Equal(SiloStatus.Active, (await table.ReadAllAsync(cancellationToken)).TryGet(suspect)!.Item1.Status);
    }
}
