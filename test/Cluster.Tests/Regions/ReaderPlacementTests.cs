using GrainDb.Engine.Catalog;
using GrainDb.Engine.Keys;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Replication;
using GrainDb.Grains.Nodes;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Regions;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Cluster.Tests.Regions;

/// <summary>
/// Regions eu, us and ap with two nodes each, and a range with its voter on eu1. Lists of names are separated by
/// spaces.
/// </summary>
public sealed class ReaderPlacementTests
{
    private static readonly string[] Nodes = ["eu1", "eu2", "us1", "us2", "ap1", "ap2"];
    private static readonly RangeId Range = new(1);

    [Theory]
    [InlineData("us", "", "us2:down", "+us1")]
    [InlineData("us", "", "us1:draining", "+us2")]
    [InlineData("us", "", "us1:witness us2:down", "")]
    [InlineData("eu", "", "", "")] // the region has a voter
    [InlineData("us", "us1", "us1:down", "")]
    [InlineData("us", "us1 ap1", "", "-ap1")]
    [InlineData("ap", "us1", "ap2:down", "+ap1")]
    [InlineData("ap", "us1 ap1", "ap1:behind", "")]
    [InlineData("ap", "us1", "ap1:lost ap2:lost", "")] // the only other copy
    [InlineData("ap", "us1", "us1:wiped ap2:down", "+ap1 -us1")]
    [InlineData("", "us1", "", "-us1")]
    [InlineData("us", "us1", "us1:wiped us2:down", "+us1 -us1")]
    [InlineData("us", "us1", "us1:lost", "+us2 -us1")]
    [InlineData("us", "us1", "us1:lost us2:lost", "")] // the region is cut off
    [InlineData("us", "us1", "us1:draining", "+us2")]
    [InlineData("us", "us1 us2", "us1:draining us2:behind", "")]
    [InlineData("us", "us1 us2", "us1:draining", "-us1")]
    [InlineData("us", "us1", "us1:draining us2:down", "")]
    [InlineData("us", "us1", "us1:draining us2:draining", "-us1")]
    public void Each_region_of_the_rule_gets_one_reader(
        string regions,
        string readers,
        string conditions,
        string step
    ) => Assert.Equal(step, Step(Catalog("eu", regions, readers, conditions), conditions));

    [Theory]
    [InlineData("us", "", "us1:earlier", "+us1")]
    [InlineData("us", "", "us2:earlier", "+us2")]
    [InlineData("us", "us1", "us1:earlier us1:behind", "")]
    [InlineData("us", "us1", "us1:earlier", "~us1")]
    [InlineData("ap", "ap1", "us1:earlier ap1:behind", "")]
    [InlineData("ap", "ap1", "us1:earlier", "~us1")]
    [InlineData("", "", "us1:earlier", "~us1")]
    public void An_earlier_copy_gets_a_reader_beside_it_and_stays_until_it_is_replaced(
        string regions,
        string readers,
        string conditions,
        string step
    ) => Assert.Equal(step, Step(Catalog("eu", regions, readers, conditions), conditions));

    [Theory]
    [InlineData("eu", "us1", "", "eu1")]
    [InlineData("ap", "us1", "", "eu1")] // until ap has its reader
    [InlineData("", "us1", "", "")]
    [InlineData("eu", "us1", "eu1:lost", "")]
    [InlineData("eu", "us1 eu2", "", "")]
    public void The_last_voter_that_leaves_a_region_becomes_its_reader(
        string regions,
        string voters,
        string conditions,
        string readers
    )
    {
        var snapshot = Catalog("us", regions, readers: "us1", conditions);
        Assert.Equal(
            Names(readers).Select(On),
            ReaderPlacement.AfterVoters(snapshot, snapshot.FindRange(Range)!, [.. Names(voters).Select(On)])
        );
    }

    [Theory]
    [InlineData("", 0, true)]
    [InlineData("us1", 0, true)]
    [InlineData("us1", 1000, false)]
    public void A_range_is_unhealthy_without_a_complete_reader(string readers, long snapshotAt, bool isUnhealthy)
    {
        var snapshot = Catalog("eu", "us", readers);
        var reports = Nodes.ToDictionary(
            node => node,
            NodeReport? (node) =>
                new(
                    "",
                    [
                        new()
                        {
                            Range = Range,
                            Replica = On(node).Id,
                            State = ReplicaState.Member,
                            Snapshot = Timestamp.FromParts(snapshotAt, 0),
                        },
                    ]
                )
        );

        var status = RangeStatusBuilder.BuildAll(snapshot, snapshot.Ranges, new(reports!)).Single();

        Assert.Equal(isUnhealthy, RangeStatusBuilder.IsUnhealthy(status));
        Assert.Equal(isUnhealthy ? "us" : null, status.LacksReadersIn?.Single());
    }

    [Fact]
    public void A_reader_in_the_new_home_stays_until_it_votes() =>
        Assert.Equal("", Step(Catalog(home: "us", regions: "", readers: "us1"), conditions: ""));

    [Theory]
    [InlineData("eu1", "", "eu1")]
    [InlineData("us1", "", "us1")]
    [InlineData("us2", "", "us1")]
    [InlineData("us2", "us1", "eu1")]
    [InlineData("ap1", "", "eu1")]
    [InlineData("ap1", "eu1", "us1")]
    [InlineData("ap1", "eu1 us1", null)]
    public void A_read_goes_to_the_own_node_then_the_own_region_then_anywhere(
        string asking,
        string down,
        string? nearest
    )
    {
        var snapshot = Catalog("eu", "us", "us1");
        Assert.Equal(
            nearest,
            NearestReplicas.First(snapshot, snapshot.FindRange(Range)!, asking, name => !Names(down).Contains(name))
        );
    }

    [Fact]
    public void The_lag_of_readers_is_unknown_where_a_node_does_not_answer()
    {
        var snapshot = Catalog("eu", "us ap", "us1 ap1");
        var upTo = Timestamp.FromParts(1000, 0);
        var leader = new ReplicaReport
        {
            Range = Range,
            Replica = On("eu1").Id,
            Role = ReplicaRole.Leader,
            Applied = new Lsn(10),
        };
        var reader = new ReplicaReport
        {
            Range = Range,
            Replica = On("us1").Id,
            Applied = new Lsn(7),
            Snapshot = upTo,
        };

        Assert.Equal(
            [new("eu", 1, upTo, TimeSpan.FromMilliseconds(300), 3), new ReaderLag("eu", 1, default, null, null)],
            Lags(leader, reader)
        );
        Assert.Equal(new ReaderLag("eu", 1, upTo, TimeSpan.FromMilliseconds(300), null), Lags(reader).First());

        IEnumerable<ReaderLag> Lags(params ReplicaReport[] reports) =>
            new RegionStatusBuilder(
                snapshot,
                reports.ToDictionary(report => report.Replica),
                Timestamp.FromParts(1300, 0)
            )
                .Build("us1", _ => true)
                .SelectMany(region => region.Readers);
    }

    private static string Step(CatalogSnapshot snapshot, string conditions)
    {
        bool Is(string node, string condition) => Names(conditions).Contains($"{node}:{condition}");
        ReaderState StateOf(string node) =>
            Is(node, "wiped") ? ReaderState.Lost
            : Is(node, "behind") ? ReaderState.Behind
            : ReaderState.Following;
        var step = new ReaderPlacement(
            snapshot,
            snapshot.FindRange(Range)!,
            node => !Is(node, "down") && !Is(node, "lost"),
            id => StateOf(Nodes.Single(node => On(node).Id == id))
        ).Next();
        return string.Join(
            ' ',
            step.Add.Select(node => $"+{node}")
                .Concat(step.Remove.Select(reader => $"-{reader.Node}"))
                .Concat(step.Release.Select(copy => $"~{copy.Replica.Node}"))
        );
    }

    private static CatalogSnapshot Catalog(string home, string regions, string readers, string conditions = "")
    {
        bool Is(string node, string condition) => Names(conditions).Contains($"{node}:{condition}");
        var keyspace = new KeyspaceDescriptor
        {
            Name = "shop",
            Regions = new KeyspaceRegions { Home = home, Readers = Names(regions) },
        };
        (string Key, byte[] Row)[] rows =
        [
            (
                MetaRows.CatalogKey,
                MetaRows.Encode(new CatalogRow(Guid.NewGuid(), 2, 1) { Regions = ["eu", "us", "ap"] })
            ),
            (
                MetaRows.BalancerKey,
                MetaRows.Encode(new BalancerRow("", IsOff: false) { Lost = [.. Nodes.Where(node => Is(node, "lost"))] })
            ),
            (MetaRows.KeyspaceKey("shop"), MetaRows.Encode(new KeyspaceRow(keyspace, KeyspaceState.Active))),
            (
                MetaRows.RangeKey(Range),
                MetaRows.Encode(
                    new RangeDescriptor(Range, "shop", [], null, 1, [On("eu1")])
                    {
                        Readers = [.. Names(readers).Select(On)],
                        EarlierCopies =
                        [
                            .. Nodes
                                .Where(node => Is(node, "earlier"))
                                .Select(node => new EarlierCopy(new(9), new(node, Guid.NewGuid()))),
                        ],
                    }
                )
            ),
            .. Nodes.Select(node =>
                (
                    MetaRows.NodeKey(node),
                    MetaRows.Encode(
                        new NodeRow(
                            node,
                            Guid.NewGuid(),
                            node[..2],
                            1,
                            Is(node, "draining") ? NodeState.Draining : NodeState.Active,
                            null
                        )
                        {
                            IsWitness = Is(node, "witness"),
                        }
                    )
                )
            ),
        ];
        return CatalogSnapshot.FromRows(
            rows.Select(row => new ScanItem(MetaRows.Bytes(row.Key), new Timestamp(1), MetaRows.ContentType, row.Row))
        );
    }

    private static ReplicaDescriptor On(string node) =>
        new(node, new Guid(Array.IndexOf(Nodes, node) + 1, 0, 0, new byte[8]));

    private static string[] Names(string list) => list.Split(' ', StringSplitOptions.RemoveEmptyEntries);
}
