using CsCheck;
using GrainDb.Engine.Eventual;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Tests.Eventual;

/// <summary>
/// Replicas on node1 to node3 in eu and on node4 to node6 in us. node7 keeps hints in eu, node8 in us; node9 is in ap.
/// </summary>
public sealed class RegionLevelTests
{
    private static readonly string[] Eu = ["node1", "node2", "node3", "node7"],
        Us = ["node4", "node5", "node6", "node8"];

    private static readonly PartitionConfiguration Both = new(1, Replicas(1, 2, 3, 4, 5, 6), [], ["node8", "node7"])
    {
        Regions = Enumerable
            .Range(1, 9)
            .Select(number => $"node{number}")
            .ToDictionary(
                node => node,
                node =>
                    Eu.Contains(node) ? "eu"
                    : Us.Contains(node) ? "us"
                    : "ap"
            ),
    };

    private static readonly Gen<ReplicaDescriptor[]> AnyReplicas = Gen.Int[1, 511]
        .Select(bits => Replicas([.. Enumerable.Range(1, 9).Where(number => Has(bits, number))]));

    [Fact]
    public void A_local_write_is_answered_before_another_region_has_it_and_a_local_read_stays_in_its_region()
    {
        var trio = new EventualTrio(ConflictPolicy.Siblings, Both);
        Array.ForEach(Us, node => trio.Delays[node] = TimeSpan.FromSeconds(1));

        var writing = trio.Begin("node1", ReplicaRig.Put("k", "v"), EventualLevel.Local);
        trio.Work();
        Assert.True(writing.IsCompleted);
        Assert.Null(trio.Run(writing).Failure);
        Assert.True(trio.StateAt("node4", "k").IsEmpty);

        trio.Messages.Clear();
        Assert.Equal(["v"], EventualTrio.Values(trio.Read("node2", "k", EventualLevel.Local)));
        Assert.Equal(
            Replicas(1, 3).Select(replica => replica.Id),
            trio.Messages.Select(message => Assert.IsType<StateRequest>(message).Replica)
        );

        trio.Time.Advance(TimeSpan.FromSeconds(1));
        trio.Work();
        Assert.Equal(["v"], EventualTrio.Values(trio.StateAt("node4", "k")));
    }

    [Fact]
    public void Levels_are_met_exactly_when_their_replicas_are_up() =>
        Gen.Select(Gen.Int[0, 63], Gen.Bool)
            .Sample(
                (bits, sloppy) =>
                {
                    var trio = new EventualTrio(ConflictPolicy.Siblings, Both);
                    trio.Dead.UnionWith(
                        Enumerable.Range(2, 5).Where(number => Has(bits, number)).Select(number => $"node{number}")
                    );
                    var (eu, us) = (3 - Eu.Count(trio.Dead.Contains), 3 - Us.Count(trio.Dead.Contains));
                    var hinted = sloppy ? 1 : 0; // each region has one node for hints

                    Assert.Equal(
                        eu + hinted >= 2,
                        trio.Write("node1", ReplicaRig.Put("a", "v"), EventualLevel.Local, sloppy).Failure is null
                    );
                    Assert.Equal(
                        eu + hinted >= 2 && us + hinted >= 2,
                        trio.Write("node1", ReplicaRig.Put("b", "v"), EventualLevel.Each, sloppy).Failure is null
                    );
                    Assert.Equal(eu >= 2, trio.Read("node1", "a", EventualLevel.Local).Failure is null);
                    Assert.Equal(eu >= 2 && us >= 2, trio.Read("node1", "a", EventualLevel.Each).Failure is null);
                    Assert.Equal(eu + us >= 4, trio.Read("node1", "a", EventualLevel.Quorum).Failure is null);
                }
            );

    [Fact]
    public void While_a_partition_moves_a_write_overlaps_with_local_reads_before_and_after() =>
        Gen.Select(
                AnyReplicas,
                AnyReplicas,
                Gen.Int[0, 511],
                Gen.Int[0, 511],
                Gen.Bool.Select(isEach => isEach ? EventualLevel.Each : EventualLevel.Local)
            )
            .Sample(
                (before, after, written, read, level) =>
                {
                    var joint = Both with { Members = before, Incoming = after };
                    if (!Levels.IsMet(Levels.Counted(joint, level, "node1"), level, In(written)))
                        return;
                    string[] readers = level == EventualLevel.Each ? ["node1", "node4", "node9"] : ["node1"];
                    foreach (
                        var settled in readers.SelectMany(node =>
                            new[] { before, after }.Select(members =>
                                Levels.Counted(Both with { Members = members }, EventualLevel.Local, node)
                            )
                        )
                    )
                    {
                        if (Levels.IsReadMet(settled, EventualLevel.Local, In(read)))
                            Assert.Contains(settled.Members, replica => In(written & read)(replica.Id));
                    }
                },
                iter: 2000
            );

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_region_that_is_cut_off_gets_no_hints_and_is_noted_for_a_comparison(bool sloppy)
    {
        var trio = new EventualTrio(ConflictPolicy.Siblings, Both);
        Cut(trio);

        Assert.Null(trio.Write("node1", ReplicaRig.Put("k", "v"), EventualLevel.Local, sloppy).Failure);

        Assert.All(trio.Hints.Values, hints => Assert.Equal(0, hints.Count));
        Assert.Equal(Replicas(4, 5, 6), trio.Missed);
    }

    [Fact]
    public void A_new_replica_takes_repeatable_writes_while_its_region_is_cut_off()
    {
        var trio = new EventualTrio(ConflictPolicy.Counter, Both);
        var increment = new EventualWrite
        {
            Key = "k"u8.ToArray(),
            Kind = EventualWriteKind.Operate,
            Operation = CrdtOperation.Increment(5),
        };
        Assert.Null(
            trio.Write("node1", increment, EventualLevel.Local, stamp: new IdempotencyStamp("a", 1, default)).Failure
        );
        var fresh = new ReplicaDescriptor("node1", new Guid(77, 0, 0, new byte[8]));
        trio.Configuration = Both with { Version = 2, Members = [fresh, .. Both.Members[1..]] };
        trio.Open(fresh, ReplicaStanding.Later);
        Assert.True(
            trio.Run(
                trio.Repair("node1").RunAsync(trio.Configuration, TestContext.Current.CancellationToken)
            ).IsComplete
        );
        Cut(trio);

        Assert.True(
            trio.Write("node1", increment, EventualLevel.Local, stamp: new IdempotencyStamp("a", 1, default)).IsRepeated
        );
        Assert.Null(
            trio.Write("node1", increment, EventualLevel.Local, stamp: new IdempotencyStamp("b", 1, default)).Failure
        );
        Assert.Equal(10, (long)CrdtReading.Counter(trio.StateAt("node2", "k")).Value);
    }

    [Fact]
    public void A_comparison_after_a_cut_takes_a_few_round_trips_for_any_number_of_leaves()
    {
        var trio = new EventualTrio(ConflictPolicy.Siblings, Both);
        Cut(trio);
        for (var key = 0; key < 300; key++)
        {
            trio.Write("node1", ReplicaRig.Put($"k{key}", "eu"), EventualLevel.Local);
            trio.Write("node4", ReplicaRig.Put($"k{key + 100}", "us"), EventualLevel.Local);
        }

        trio.Heal();
        trio.Messages.Clear();
        Assert.True(trio.Exchange("node1", "node4").IsComplete);

        Assert.Equal(7, trio.Messages.Count); // root, three levels, keys, states in both directions
        Assert.Equal(trio.Replica("node1").GetFigures().Root, trio.Replica("node4").GetFigures().Root);
        Assert.Equal(["eu", "us"], EventualTrio.Values(trio.StateAt("node4", "k200")).Order());
    }

    [Fact]
    public void After_a_cut_one_comparison_of_each_replica_makes_all_equal() =>
        Gen.Select(Gen.Select(Gen.Int[1, 6], Gen.Int[0, 30]).Array[1, 40], Gen.Int[1, 200])
            .Sample(
                (writes, pageBytes) =>
                {
                    var trio = new EventualTrio(ConflictPolicy.Siblings, Both);
                    trio.Options = trio.Options with { MaxLeafBytes = pageBytes };
                    Array.ForEach(Both.Members, member => trio.Isolate(member.Node));
                    foreach (var (node, key) in writes)
                        Assert.Null(
                            trio.Write($"node{node}", ReplicaRig.Put($"k{key}", "v"), EventualLevel.One).Failure
                        );
                    trio.Heal();

                    Assert.All(Both.Members, member =>
                        Assert.True(
                            trio.Run(trio.Repair(member.Node).RunAsync(Both, CancellationToken.None)).IsComplete
                        )
                    );

                    Assert.Single(trio.Replicas.Values.Select(replica => replica.GetFigures().Root).Distinct());
                    Assert.Equal(
                        writes.Length,
                        writes
                            .Select(write => write.Item2)
                            .Distinct()
                            .Sum(key => trio.StateAt("node1", $"k{key}").Siblings.Count)
                    );
                },
                iter: 20
            );

    [Fact]
    public void A_move_keeps_the_coordinators_that_stay_and_gives_each_region_its_own() =>
        Gen.Select(AnyReplicas, AnyReplicas, Gen.Byte.Array[1, 4])
            .Sample(
                (before, after, key) =>
                {
                    var old = Both with { Members = before };
                    var moved = Both with { Members = after, Coordinators = IdempotencyCoordinator.After(old, after) };
                    foreach (var region in after.Select(replica => Both.RegionOf(replica.Node)).Distinct())
                    {
                        var coordinator = IdempotencyCoordinator.Of(moved.Within(region), key);
                        Assert.Equal(region, Both.RegionOf(coordinator.Node));
                        if (
                            old.Within(region).Members is [_, ..]
                            && IdempotencyCoordinator.Of(old.Within(region), key) is var former
                            && after.Contains(former)
                        )
                            Assert.Equal(former, coordinator);
                    }
                }
            );

    [Fact]
    public void A_node_without_members_in_its_region_asks_the_first_region_that_answers()
    {
        var joining = Both with { Incoming = [.. Both.Members, .. Replicas(9)] };
        Assert.Equal("us", RegionRouting.Choose(joining, "ap", ["ap", "us", "eu"], _ => null));
        Assert.Equal("eu", RegionRouting.Choose(joining, "ap", ["ap", "us", "eu"], UsIsAway));
        Assert.Equal("eu", RegionRouting.Choose(joining, "eu", ["ap", "us", "eu"], _ => null));
        Assert.Equal(Replicas(4, 5, 6), RegionRouting.Candidates(joining, "us", EventualLevel.Local).All);
        Assert.Equal(Replicas(4, 5, 6, 1, 2, 3), RegionRouting.Candidates(Both, "us", EventualLevel.Quorum).All);
    }

    [Fact]
    public void Regions_that_are_about_as_near_as_the_nearest_keep_their_order()
    {
        Dictionary<string, int> roundTrips = new()
        {
            ["far"] = 200,
            ["near"] = 85,
            ["nearest"] = 80,
            ["middle"] = 120,
        };
        Assert.Equal(
            ["near", "nearest", "middle", "far", "silent"],
            RegionRouting.ByDistance(["silent", "far", "near", "middle", "nearest"], region =>
                roundTrips.TryGetValue(region, out var took) ? TimeSpan.FromMilliseconds(took) : null
            )
        );
    }

    [Fact]
    public void A_level_that_needs_a_region_which_does_not_answer_is_refused()
    {
        EventualLevel[] served = [EventualLevel.One, EventualLevel.Local, EventualLevel.Of(3)],
            refused = [EventualLevel.Quorum, EventualLevel.Each, EventualLevel.All];
        Assert.All(served, level => Assert.Null(RegionRouting.Refusal(Both, "eu", level, UsIsAway)));
        Assert.All(refused, level =>
            Assert.Equal(ErrorCode.RegionUnreachable, RegionRouting.Refusal(Both, "eu", level, UsIsAway)?.Code)
        );
    }

    private static string? UsIsAway(string node) => Us.Contains(node) ? "us" : null;

    private static void Cut(EventualTrio trio)
    {
        foreach (var (eu, us) in Eu.SelectMany(_ => Us, (eu, us) => (eu, us)))
        {
            trio.Cut(eu, us);
            trio.Cut(us, eu);
        }
    }

    private static bool Has(int bits, int number) => ((bits >> (number - 1)) & 1) == 1;

    private static Predicate<Guid> In(int bits) =>
        id => Enumerable.Range(1, 9).Any(number => Has(bits, number) && Replicas(number)[0].Id == id);

    private static ReplicaDescriptor[] Replicas(params int[] numbers) =>
        Array.ConvertAll(numbers, number => EventualTrio.IdOf($"node{number}"));
}
