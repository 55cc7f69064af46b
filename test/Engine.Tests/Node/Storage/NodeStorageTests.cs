using GrainDb.Engine.Catalog;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Engine.Tests.Storage;

public sealed class NodeStorageTests : IDisposable
{
    private static readonly string[] Bootstrap = ["node1", "node2", "node3"];
    private static readonly RangeId Range = new(7);
    private static readonly Guid Replica = Guid.NewGuid();
    private static readonly Guid Other = Guid.NewGuid();
    private static readonly RangeConfiguration Voters = new([new("node1", Replica)], []);

    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    private StorageRig Open(string node = "node1") => OpenWith(node, Bootstrap);

    private StorageRig OpenWith(string node, params string[] bootstrap)
    {
        var settings = new MachineSettings(node, "default", Profile.WithUsualTimes(3))
        {
            DataDirectory = _directory[node],
            BootstrapNodes = bootstrap,
        };
        var rig = new StorageRig(settings, settings, new(TimeProvider.System, HybridLogicalClock.DefaultMaxOffset));
        rig.Storage.Open();
        return rig;
    }

    private static ReplicaCreation Plan(StorageRig node, Guid replica) =>
        new(node.Storage.Identity.Incarnation, [new(Range, replica, Voters)]);

    private string DirectoryOfRange => Path.Combine(_directory.Path, "node1", "ranges", Range.ToString());

    [Fact]
    public void A_plan_for_the_directory_that_was_there_before_is_refused()
    {
        using var node = Open();
        var refused = node.Storage.CreateReplicas(new ReplicaCreation(Guid.NewGuid(), [new(Range, Replica, Voters)]));
        Assert.Contains("was replaced", refused?.Detail, StringComparison.Ordinal);
        Assert.Null(node.Storage.FindReplica(Range));
        Assert.Null(node.Storage.CreateReplicas(Plan(node, Replica)));
        Assert.Equal(Replica, node.Storage.FindReplica(Range)?.Id);
    }

    [Fact]
    public void A_removal_takes_the_named_replica_and_no_other()
    {
        using var node = Open();
        Assert.Null(node.Storage.CreateReplicas(Plan(node, Replica)));

        Assert.False(node.Storage.RetireReplica(Range, Other));
        Assert.Equal(Replica, node.Storage.FindReplica(Range)?.Id);
        Assert.True(Directory.Exists(DirectoryOfRange));

        Assert.True(node.Storage.RetireReplica(Range, Replica));
        node.Storage.DeleteReplica(Range, Replica);
        Assert.Null(node.Storage.FindReplica(Range));
        Assert.False(Directory.Exists(DirectoryOfRange));
        Assert.NotNull(node.Storage.CreateReplicas(Plan(node, Replica)));
    }

    [Fact]
    public async Task The_promise_of_a_replica_that_is_not_open_is_known_as_long_as_it_can_be_read()
    {
        using var node = Open();
        Assert.Equal(Epoch.Zero, node.Opener.FindPromisedEpoch(Range));
        Assert.Null(node.Storage.CreateReplicas(Plan(node, Replica)));
        Assert.Equal(Epoch.Zero, node.Opener.FindPromisedEpoch(Range));
        using (var replica = node.Opener.OpenReplica(Range))
            replica.WritePromise(replica.Promise with { PromisedEpoch = new Epoch(5), PromisedNode = "node2" });
        Assert.Equal(new Epoch(5), node.Opener.FindPromisedEpoch(Range));

        foreach (var slot in Directory.GetFiles(DirectoryOfRange, "hard-state-*"))
            await File.WriteAllBytesAsync(slot, new byte[4096], TestContext.Current.CancellationToken);
        Assert.Equal(Epoch.Zero, node.Opener.FindPromisedEpoch(Range));
    }

    [Fact]
    public async Task A_start_finishes_a_removal()
    {
        using (var node = Open())
            Assert.Null(node.Storage.CreateReplicas(Plan(node, Replica)));
        await File.WriteAllTextAsync(
            Path.Combine(DirectoryOfRange, "some.log"),
            "x",
            TestContext.Current.CancellationToken
        );
        ReplicaManifest.Load(new NativeFileSystem(), Path.Combine(_directory.Path, "node1")).Retire(Range, Replica);

        using var again = Open();
        Assert.Null(again.Storage.FindReplica(Range));
        Assert.False(Directory.Exists(DirectoryOfRange));
    }

    [Fact]
    public void A_replica_of_the_meta_range_is_given_to_one_asker_for_good()
    {
        Guid given;
        using (var node = Open("node2"))
        {
            given = node.Storage.OfferMetaReplica(Replica).Replica!.Value;
            Assert.Equal(given, node.Storage.FindReplica(RangeId.Meta)!.Id);
            Assert.Null(node.Storage.OfferMetaReplica(Other).Replica);
        }

        using var again = Open("node2");
        Assert.Equal(given, again.Storage.OfferMetaReplica(Replica).Replica);
        Assert.Contains(
            $"to {Replica}; it refuses {Other}",
            again.Storage.OfferMetaReplica(Other).Refusal,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void A_node_of_a_database_gives_no_replica_away_and_does_not_tell_the_whole_id()
    {
        using var node = Open("node2");
        node.Storage.JoinDatabase(new Guid("0a1b2c3d-1111-4222-8333-444444444444"));
        Assert.Equal("node node2 belongs to database 0a1b2c3d", node.Storage.OfferMetaReplica(Replica).Refusal);
    }

    [Fact]
    public void Only_bootstrap_nodes_make_a_replica_of_the_meta_range_and_keep_it()
    {
        using var stranger = Open("node9");
        Assert.Null(stranger.Storage.FindReplica(RangeId.Meta));
        Guid id;
        using (var node = Open())
        {
            var own = node.Storage.FindReplica(RangeId.Meta)!;
            Assert.Equal(RangeConfiguration.Unknown, own.Initial);
            id = own.Id;
        }

        using var again = Open();
        Assert.Equal(id, again.Storage.FindReplica(RangeId.Meta)!.Id);
    }

    [Fact]
    public void The_newest_place_of_the_meta_range_is_remembered()
    {
        var formed = new RangeDescriptor(RangeId.Meta, "system.meta", [], null, Generation: 1, [new("node1", Replica)]);
        using (var node = Open())
        {
            Assert.Equal(Bootstrap, node.Storage.MetaRange.Nodes);
            node.Storage.RememberMetaRange(formed, default, database: null);
            node.Storage.RememberMetaRange(
                formed with
                {
                    Replicas = [new("node4", Other)],
                },
                new Timestamp(3),
                database: null
            );
            node.Storage.RememberMetaRange(
                formed with
                {
                    Replicas = [new("node5", Other)],
                },
                new Timestamp(2),
                database: null
            ); // who missed the last change says so
        }

        using var again = Open();
        Assert.Equal((3UL, "node4"), (again.Storage.MetaPlace.AsOf, again.Storage.MetaRange.Nodes.Single()));
        again.Storage.RememberMetaRange(
            formed with
            {
                Replicas = [new("node4", Replica)],
            },
            new Timestamp(4),
            database: null
        ); // the generation is the same
        Assert.Equal(Replica, again.Storage.MetaRange.Replicas.Single().Id);
    }

    [Fact]
    public void A_node_of_a_database_takes_the_place_of_the_meta_range_from_its_own_only()
    {
        var (own, foreign) = (Guid.NewGuid(), Guid.NewGuid());
        var formed = new RangeDescriptor(RangeId.Meta, "system.meta", [], null, Generation: 1, [new("node1", Replica)]);
        using (var node = Open())
        {
            node.Storage.RememberMetaRange(formed, default, database: null);
            node.Storage.JoinDatabase(own);
            node.Storage.RememberMetaRange(formed with { Replicas = [new("node8", Other)] }, new Timestamp(9), foreign);
            node.Storage.RememberMetaRange(
                formed with
                {
                    Replicas = [new("node9", Other)],
                },
                new Timestamp(9),
                database: null
            );
            Assert.Equal("node1", node.Storage.MetaRange.Nodes.Single());
        }

        using var again = Open();
        Assert.Equal((0UL, "node1"), (again.Storage.MetaPlace.AsOf, again.Storage.MetaRange.Nodes.Single()));
        again.Storage.RememberMetaRange(formed with { Replicas = [new("node4", Other)] }, new Timestamp(3), own);
        Assert.Equal("node4", again.Storage.MetaRange.Nodes.Single());
    }

    [Fact]
    public void A_place_of_the_meta_range_that_could_not_be_saved_is_kept_when_it_is_said_again()
    {
        using var node = Open();
        var file = Path.Combine(_directory.Path, "node1", "meta.json");
        Directory.CreateDirectory(file); // nothing can take its place
        var formed = new RangeDescriptor(RangeId.Meta, "system.meta", [], null, Generation: 1, [new("node4", Replica)]);

        node.Storage.RememberMetaRange(formed, new Timestamp(3), database: null);
        Assert.Equal(Bootstrap, node.Storage.MetaRange.Nodes);
        Directory.Delete(file);
        node.Storage.RememberMetaRange(formed, new Timestamp(3), database: null);

        Assert.Equal(
            Replica,
            MetaRangeFile
                .Load(new NativeFileSystem(), Path.Combine(_directory.Path, "node1"))!
                .MetaRange.Replicas.Single()
                .Id
        );
    }

    [Fact]
    public async Task A_place_of_the_meta_range_that_was_written_without_a_version_is_read()
    {
        using (Open())
        {
            // Its directory is what matters.
        }

        var formed = new RangeDescriptor(RangeId.Meta, "system.meta", [], null, Generation: 1, [new("node1", Replica)]);
        await File.WriteAllBytesAsync(
            Path.Combine(_directory.Path, "node1", "meta.json"),
            MetaRows.Encode(formed),
            TestContext.Current.CancellationToken
        );

        using var node = Open();
        Assert.Equal((0UL, Replica), (node.Storage.MetaPlace.AsOf, node.Storage.MetaRange.Replicas.Single().Id));
    }

    [Fact]
    public void A_new_node_cannot_have_a_name_that_no_path_reaches_and_one_that_has_it_goes_on()
    {
        var refused = Assert.Throws<NodeStartException>(() => OpenWith(".", "."));
        Assert.Contains("cannot be called '.'", refused.Message, StringComparison.Ordinal);

        var earlier = new NodeIdentity(".", Guid.NewGuid(), DatabaseId: null);
        earlier.Save(new NativeFileSystem(), Path.Combine(_directory.Path, "."));
        using var node = OpenWith(".", ".");
        Assert.Equal(earlier, node.Storage.Identity);
    }

    [Fact]
    public void An_even_number_of_bootstrap_nodes_is_refused()
    {
        var refused = Assert.Throws<NodeStartException>(() => OpenWith("node1", "node1", "node2"));
        Assert.Equal("node node1: 2 bootstrap nodes: must be an odd number, at most 7", refused.Message);
    }

    [Fact]
    public void A_replica_whose_removal_has_begun_is_not_opened_again()
    {
        using var node = Open();
        Assert.Null(node.Storage.CreateReplicas(Plan(node, Replica)));
        node.Opener.OpenReplica(Range).Dispose();

        node.Storage.RetireReplica(Range, Replica);

        Assert.Throws<IOException>(() => node.Opener.OpenReplica(Range));
    }
}
