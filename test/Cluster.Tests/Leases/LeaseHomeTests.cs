using System.Text;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Leases;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Tests.Planning;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Leases;

namespace GrainDb.Cluster.Tests.Leases;

/// <summary>Which keyspace gets the lease of a key.</summary>
public sealed class LeaseHomeTests
{
    private const string Far = "A-Region-With-Capitals-And-A-Very-Long-Name";

    private readonly RegionCatalog _catalog = new(5, "eu", "us", Far);

    [Theory]
    [InlineData("eu", Survival.Node, 3, null)]
    [InlineData("us", Survival.Node, 1, "us")]
    [InlineData("us", Survival.Node, 5, "us.node5")]
    [InlineData("us", Survival.Region, 3, "us.region")]
    [InlineData("eu", Survival.Region, 5, "eu.region5")]
    [InlineData(Far, Survival.Node, 3, Far)]
    [InlineData(Far, Survival.Region, 3, "a-region-with-ca.region")]
    public void A_lease_survives_all_that_its_key_survives(string home, Survival survive, int voters, string? prefix)
    {
        Create(new() { Home = home, Survive = survive }, voters);

        var leases = Grant("k");

        Assert.Equal(prefix, leases.Prefix);
        var created = _catalog.Keyspace(leases.Keyspace.Name);
        Assert.Equal(Math.Max(3, voters), created.ReplicationFactor);
        var rule = _catalog.Snapshot.RuleOf(_catalog.Snapshot.FindActive(created.Name)!.Ranges[0])!;
        Assert.Equal((home, survive), (rule.Home, rule.Survive));
        Assert.Equal(prefix, Grant("other").Prefix);
    }

    [Fact]
    public void The_rule_of_the_key_decides()
    {
        Create(
            new()
            {
                Home = "eu",
                Survive = Survival.Region,
                Rules = [new("us/", "us")],
            }
        );

        Assert.Equal(("eu.region", "us"), (Grant("ada").Prefix, Grant("us/grace").Prefix));
    }

    [Fact]
    public void A_keyspace_of_leases_that_has_moved_serves_its_new_home_and_no_longer_its_old_one()
    {
        Create(new() { Home = "eu", Rules = [new("us/", "us")] });
        _catalog.Patch(Grant("us/k").Keyspace.Name, new() { Home = "eu" });

        Assert.Equal(("us", "us.node"), (Grant("k").Prefix, Grant("us/k").Prefix));

        _catalog.Patch("system.leases.us.node", new() { Home = Far });
        Assert.Equal("us.node.2", Grant("us/k").Prefix);
    }

    [Theory]
    [InlineData(3, "ap")]
    [InlineData(4, "ap.node4")]
    public void A_key_that_a_failover_has_left_in_a_smaller_home_can_be_locked(int nodes, string prefix)
    {
        Create(new() { Home = "us" }, voters: 5);
        _catalog.Join("ap", nodes);
        _catalog.Set(_catalog.Keyspace("locks") with { Regions = new() { Home = "ap" } });

        Assert.Equal(prefix, Grant("k").Prefix);
    }

    [Fact]
    public void Naming_its_home_again_gives_a_keyspace_of_leases_three_voters_so_that_its_region_can_shrink()
    {
        Create(new() { Home = "us" }, voters: 5);
        var leases = Grant("k").Keyspace.Name;

        _catalog.Patch(leases, new() { Home = "us" });

        _catalog.Balance();
        Assert.Equal("us us us", Assert.Single(_catalog.RegionsOf(leases)));
    }

    private void Create(KeyspaceRegions regions, int voters = 3) =>
        _catalog.Create(
            new()
            {
                Name = "locks",
                Partitioning = KeyspacePartitioning.Range,
                Partitions = 1,
                Regions = regions,
                ReplicationFactor = voters,
            }
        );

    private LeaseHome Grant(string key)
    {
        var home = LeaseHome.OfKey(_catalog.Snapshot, "locks", Encoding.UTF8.GetBytes(key))!;
        if (_catalog.Snapshot.FindKeyspace(home.Keyspace.Name) is null)
            _catalog.Create(home.Keyspace);
        var id = LeaseId.New(home.Prefix, LeaseLimits.MinTimeToLive, secret: 1);
        Assert.True(LeaseId.IsValid(id) && SystemKeyspaces.HasLeases(home.Keyspace.Name), id);
        Assert.Equal(home.Keyspace.Name, LeaseHomes.KeyspaceOf(id));
        return home;
    }
}
