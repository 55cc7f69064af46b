using GrainDb.Engine.Jobs.Colocation;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Control;

/// <summary>
/// Leaders that commit together move to one node, and stay spread where that serves. Each of the letters a to i begins
/// a range. Three letters in a row share their three nodes, and each has another of them as its primary.
/// </summary>
internal sealed class ColocationRun
{
    private const string Keyspace = "letters";
    private const string Letters = "abcdefghi";

    /// <summary>A pair needs five seconds to count. Then the catalog must spread, and a leader hand over.</summary>
    private const int GathersWithin = 12;

    private readonly SimulatedCluster _cluster;
    private readonly PairedLoad _load;

    private ColocationRun(SimulatedCluster cluster)
    {
        _cluster = cluster;
        _load = new(cluster);
    }

    private Action[] Scenarios =>
        [
            Gather,
            SurviveFaults,
            PartWhenQuiet,
            StayWithoutRoom,
            PartWhenOverloaded,
            ChangePairs,
            StayHashed,
            StayAtHome,
        ];

    /// <summary>Returns the first broken property; null if all hold.</summary>
    public static string? One(int seed, int nodes, string scenario, Trace trace)
    {
        var world = new World(seed, trace);
        var regions = Enumerable.Range(0, scenario == nameof(StayAtHome) ? nodes : 0);
        using var cluster = new SimulatedCluster(
            world,
            Profile.WithUsualTimes(nodes) with
            {
                CatalogVoters = 3,
                BalanceAfter = TimeSpan.MaxValue,
                SpoilsHints = false,
                ColocatesLeaders = true,
                Regions = [.. regions.Select(place => place % 3 == 0 ? "eu" : "us")],
            }
        );
        new PlacedKeyspace(
            new() { Name = Keyspace, ReplicationFactor = 3 },
            [
                [],
                .. Letters.Skip(1).Select(letter => new[] { (byte)letter }),
            ],
            range => Enumerable.Range(range, 3).Select(place => (range / 3 * 3) + (place % 3))
        ).CreateIn(cluster);
        cluster.RefreshViews();
        cluster.BeginTroubles();
        if (!cluster.HasFailed)
            new ColocationRun(cluster).Scenarios.Single(each => each.Method.Name == scenario)();
        return world.Failures.FirstOrDefault();
    }

    private void Gather()
    {
        Join("ab");
        _load.Run(10, Keyspace, "ab");
        _cluster.Expect(Handovers().Count == 1, "two leaders need more than one handover to meet");
        _cluster.Expect(_load.Failures is [], $"a commit fails without a fault: {_load.Failures.FirstOrDefault()}");

        _cluster.Until(() => Leading('a') is null && Leading('b') is null, SimulatedCluster.EndsWithin);
        _cluster.Expect(Leading('a') is null, "an idle range of a group stays led");
        _load.Run(3, Keyspace, "ab");
        _cluster.Expect(AreTogether("ab") && Handovers().Count == 1, "an idle group wakes on its primaries");

        // With nine nodes these two have no node in common.
        _load.Run(GathersWithin, Keyspace, "ei");
        _cluster.Expect(AreTogether("ei") == (_cluster.Names.Length == 3), "a second pair is not led where it can be");
    }

    /// <summary>The first node is the balancer, and leads the catalog.</summary>
    private void SurviveFaults()
    {
        _load.Run(3, Keyspace, "bc");
        _cluster.Lose(_cluster.Names[0], _cluster.Kill);
        _load.Run(15, Keyspace, "bc");
        Join("bc");
        _cluster.Restart(_cluster.Names[0]);
        _load.Run(5, Keyspace, "bc");

        var chosen = Leading('b')!;
        _cluster.Lose(chosen, _cluster.Kill);
        _load.Run(10, Keyspace, "bc");
        _cluster.Expect(Leading('b') is not null && Leading('c') is not null, "a group waits for its dead node");
        _cluster.Restart(chosen);
        _load.Run(GathersWithin, Keyspace, "bc");
        _cluster.Expect(AreTogether("bc") && Leading('b') == chosen, "a group does not return to its node");
    }

    private void PartWhenQuiet()
    {
        Join("ab");
        _cluster.Wait(ColocationRules.QuietTime * 0.9);
        _cluster.Expect(Range('a').ColocatedOn is not null, "a group ends before it was quiet for long");
        _cluster.Wait(ColocationRules.QuietTime * 0.2);
        _load.Run(GathersWithin, Keyspace, "ab");
        ExpectPrimaries("ab", "a quiet group does not end, or has no pause");
    }

    private void StayWithoutRoom()
    {
        _load.Cost = 0.42;
        _load.Run(2 * GathersWithin, Keyspace, "ab");
        ExpectNoHandover("leaders move to a node that has no room for them");
    }

    private void PartWhenOverloaded()
    {
        for (var ends = 1; ends <= 2; ends++)
        {
            Join("ab");
            _load.Cost = 0.45;
            _load.Run(ColocationRules.OverloadTime.TotalSeconds - 5, Keyspace, "ab");
            _cluster.Expect(AreTogether("ab"), "a short overload ends a group");
            _load.Run(20, Keyspace, "ab");
            ExpectPrimaries("ab", "an overloaded group does not end, or has no pause");

            // The second pause is twice as long.
            _load.Cost = 0.1;
            for (var waits = 0; waits < ends; waits++)
            {
                _load.Run(GathersWithin, Keyspace, "ab");
                ExpectPrimaries("ab", "a group is formed again within its pause");
                foreach (var machine in _cluster.Machines)
                    machine.Clocks.WallOffset += ColocationRules.Pauses.First;
            }
        }

        Join("ab");
    }

    private void ChangePairs()
    {
        for (var round = 0; round < 12; round++)
            _load.Run(3, Keyspace, new[] { "ab", "bc", "ca", "de" }[round % 4]);
        ExpectNoHandover("leaders follow pairs that last for three seconds");

        // These pairs last long enough to count. With three nodes, their groups could swallow each other.
        string[] pairs = ["ab", "ef", "bc", "de", "ce", "ca", "fa", "hi", "ib", "ab", "ef"];
        foreach (var pair in pairs)
            _load.Run(7 + _cluster.Random.Next(3), Keyspace, pair);
        var moves = Handovers().CountBy(range => range).Select(range => range.Value).ToList();
        _cluster.Expect(moves.Count > 0, "no leader follows pairs that last");
        _cluster.Expect(moves.TrueForAll(count => count == 1), "a leader moves twice within ten minutes");
    }

    private void StayHashed()
    {
        var hashed = new KeyspaceDescriptor
        {
            Name = "hashed",
            Partitioning = KeyspacePartitioning.Hash,
            ReplicationFactor = 3,
        };

        // The key with which the second partition begins is the middle of all hashes.
        new PlacedKeyspace(
            hashed,
            [
                [],
                [0x80, 0, 0, 0, 0, 0, 0, 0],
            ],
            range => [range, 1 - range, 2]
        ).CreateIn(_cluster);
        _cluster.RefreshViews();
        _load.Cost = 0.02;
        _load.Run(2 * GathersWithin, hashed.Name, "abcdef");
        _cluster.Expect(_load.Failures is [], $"a commit fails without a fault: {_load.Failures.FirstOrDefault()}");
        ExpectNoHandover("the leaders of a hashed keyspace move to one node");
    }

    /// <summary>The ranges a, b and c have the same voters, but a is at home in another region.</summary>
    private void StayAtHome()
    {
        _load.Run(2 * GathersWithin, Keyspace, "ab");
        ExpectNoHandover("a leader leaves its home");
        _load.Run(GathersWithin, Keyspace, "abc");
        _cluster.Expect(AreTogether("bc"), "a range of another region keeps a pair apart");
        ExpectPrimaries("a", "a leader leaves its home");
    }

    private void Join(string pair)
    {
        _load.Run(GathersWithin, Keyspace, pair);
        _cluster.Expect(AreTogether(pair), "leaders that commit together stay apart");
    }

    private RangeDescriptor Range(char letter) => _cluster.Catalog.FindKeyspace(Keyspace)!.Find([(byte)letter]);

    private string? Leading(char letter) => _cluster.Leading(Range(letter).Id);

    private bool AreTogether(string pair) => Leading(pair[0]) is { } leading && leading == Leading(pair[1]);

    private List<RangeId> Handovers() =>
        [.. _cluster.Handovers.Select(handover => handover.Range).Where(range => range != RangeId.Meta)];

    private void ExpectNoHandover(string otherwise) =>
        _cluster.Expect(
            Handovers() is [],
            $"{otherwise}: {string.Join(", ", _cluster.Handovers)}, with {_cluster.Catalog.LeaderGroups.Count} groups"
        );

    private void ExpectPrimaries(string letters, string otherwise) =>
        _cluster.Expect(letters.All(letter => Leading(letter) == Range(letter).Replicas[0].Node), otherwise);
}
