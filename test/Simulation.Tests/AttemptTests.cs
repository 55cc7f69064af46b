using GrainDb.Engine.Eventual;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Clients;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Eventual;
using GrainDb.Simulation.Requests;

namespace GrainDb.Simulation.Tests;

/// <summary>Attempts of writes that come late or again, and the proof that the checks notice each error.</summary>
public sealed class AttemptTests
{
    private const string Counters = "counters";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(4);
    private static readonly IdempotencyStamp First = new("once", RequestHash: 1, default);
    private static readonly IdempotencyStamp Repeated = First with { FollowsUnanswered = true };

    [Fact, OnlyInCi]
    public void A_late_attempt_that_an_eventual_replica_carries_out_is_noticed() =>
        NoticesLateAttempt(seed => EventualRun.One(seed, EventualScenario.None, policy: null, Trace.None).Violations);

    [LongFact]
    public void A_late_attempt_that_a_leader_carries_out_is_noticed() =>
        NoticesLateAttempt(seed => [RequestRun.One(seed, Trace.None, hasClients: true, racesLimits: false) ?? ""]);

    [Theory, OnlyInCi]
    [InlineData(null, 1)]
    [InlineData(nameof(AttemptFaults.RepeatInAnyRegion), 2)]
    public void A_region_without_replicas_does_not_pass_a_repeated_increment_on(string? error, int sum)
    {
        using var made = DeliberateErrors.Make(typeof(AttemptFaults), error);
        var profile = new EventualProfile { Regions = 3, Policy = ConflictPolicy.Counter };
        using var cluster = new SimulatedCluster(new(seed: 1, Trace.None), profile.ToCluster());
        var regions = cluster.Names.Chunk(profile.NodesPerRegion).ToList();
        var keyspace = new KeyspaceDescriptor
        {
            Name = Counters,
            Family = KeyspaceFamily.Eventual,
            Partitioning = KeyspacePartitioning.Hash,
            Partitions = 1,
            ReplicationFactor = 1,
            Conflict = ConflictPolicy.Counter,
            Regions = new() { Copies = [RegionLayout.NameOf(0), RegionLayout.NameOf(1)] },
        };
        new PlacedKeyspace(
            keyspace,
            [
                [],
            ],
            _ => [0, profile.NodesPerRegion]
        ).CreateIn(cluster);
        cluster.RefreshViews();
        cluster.Network.Cut(regions[1][0], regions[0][0]);

        // The second region has got the first attempt. The third one now prefers the first region.
        Assert.Null(Increment(cluster, regions[1][0], First).Failure);
        var again = Increment(cluster, regions[2][0], Repeated);
        cluster.HealNetwork();

        Assert.Equal(error is null ? Outcome.Unknown : null, again.Failure?.Outcome);
        Assert.Equal(sum, Sum(cluster));
        Assert.Null(Increment(cluster, regions[2][0], First with { Key = "other" }).Failure);
        Assert.True(Increment(cluster, regions[2][0], Repeated with { Key = "other" }).IsRepeated);
    }

    private static void NoticesLateAttempt(Func<int, IEnumerable<string>> run)
    {
        const string Error = nameof(AttemptFaults.IgnoreNotAfter);
        using var made = DeliberateErrors.Make(typeof(AttemptFaults), Error);
        SeedSearch.Notices(Error, knownSeed: 1, seed =>
            run(seed).Any(violation => violation.Contains(LateAttempts.Broken, StringComparison.Ordinal))
        );
    }

    private static EventualWriteResult Increment(SimulatedCluster cluster, string node, IdempotencyStamp stamp)
    {
        var write = new EventualWrite
        {
            Key = "hits"u8.ToArray(),
            Kind = EventualWriteKind.Operate,
            Operation = CrdtOperation.Increment(1),
        };
        return Ask(cluster, node, store =>
            store.WriteAsync(Counters, write, EventualLevel.Local, stamp, Timeout, CancellationToken.None)
        );
    }

    private static int Sum(SimulatedCluster cluster)
    {
        var read = Ask(cluster, cluster.Names[0], store =>
            store.ReadAsync(Counters, "hits"u8.ToArray(), EventualLevel.All, Timeout, CancellationToken.None)
        );
        Assert.Null(read.Failure);
        return (int)CrdtReading.Counter(DottedSetCodec.Decode(read.State)).Value;
    }

    private static T Ask<T>(SimulatedCluster cluster, string node, Func<IEventualStore, ValueTask<T>> request)
        where T : class
    {
        T? answer = null;
        cluster.Begin(cluster[node], async there => answer = await request(there.Node.Partitions.Router));
        Assert.True(cluster.Until(() => answer is not null, SimulatedCluster.EndsWithin));
        return answer!;
    }
}
