using System.Text;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Eventual;

namespace GrainDb.Simulation.Tests;

/// <summary>Listings and loads of eventual keyspaces under crashes, cuts, lost disks and moves.</summary>
public sealed class ListingTests
{
    private const string Name = "listed";

    [Theory, OnlyInCi]
    [InlineData(ConflictPolicy.Siblings)]
    [InlineData(ConflictPolicy.LastWriterWins)]
    public void A_listing_has_each_key_once_with_what_was_loaded(ConflictPolicy policy)
    {
        var seeds = Effort.Of(2, 40);
        var results = Enumerable
            .Range(Effort.FirstSeed, seeds)
            .Select(seed => EventualRun.One(seed, EventualScenario.None, policy, Trace.None, isTiny: null))
            .ToList();

        Assert.Empty(results.SelectMany(result => result.Violations, (result, each) => $"seed {result.Seed}: {each}"));
        Progress.Exceeds(seeds, results.Sum(result => result.Listings), "listings");
        Progress.Exceeds(4 * seeds, results.Sum(result => result.LoadedRows), "loaded rows");
    }

    /// <summary>Otherwise a node could not serve it once the catalog has lost its majority.</summary>
    [Fact]
    public void All_nodes_know_a_keyspace_when_its_creation_returns()
    {
        using var cluster = new SimulatedCluster(new(seed: 1, Trace.None), new EventualProfile().ToCluster());
        List<string>? unaware = null;

        cluster.Insist("a new keyspace", async node =>
        {
            await node.Node.Control.Keyspaces.CreateAsync(KeyspaceOf(1), idempotency: null, CancellationToken.None);
            unaware =
            [
                .. cluster
                    .Running.Where(each => each.Catalog.Current?.FindActive(Name) is null)
                    .Select(each => each.Name),
            ];
        });

        Assert.Equal([], unaware);
    }

    /// <summary>Eight partitions at a time would take 32 turns, each of at least two round trips.</summary>
    [Fact, OnlyInCi]
    public void A_load_of_many_distant_partitions_ends_within_one_attempt_of_a_client()
    {
        var profile = new EventualProfile { Options = new(), CareInterval = TimeSpan.FromHours(1) };
        using var cluster = new SimulatedCluster(new(seed: 1, Trace.None), profile.ToCluster());
        cluster.Create(KeyspaceOf(partitions: 256));
        cluster.RefreshViews();
        var builder = new PackedWritesBuilder(Name);
        for (var key = 1000; key < 2000; key++)
            builder.Put(Encoding.UTF8.GetBytes($"{key}"), "1"u8);
        var (rows, timeout) = (builder.Build(), TimeSpan.FromSeconds(5));
        cluster.Network.Faults = new() { Delay = TimeSpan.FromMilliseconds(75) };
        int[]? existing = null;

        cluster.Begin(cluster.Running.First(), async node =>
        {
            var loads = node.Node.Partitions.Loads;
            existing = await loads.LoadAsync(rows, EventualLevel.Quorum, default, timeout, CancellationToken.None);
        });

        Assert.True(cluster.Until(() => existing is not null, timeout), "the load has failed, or is not done");
        Assert.Empty(cluster.World.Failures);
    }

    private static KeyspaceDescriptor KeyspaceOf(int partitions) =>
        new()
        {
            Name = Name,
            Family = KeyspaceFamily.Eventual,
            Partitioning = KeyspacePartitioning.Hash,
            Partitions = partitions,
            ReplicationFactor = 3,
            Conflict = ConflictPolicy.Siblings,
        };
}
