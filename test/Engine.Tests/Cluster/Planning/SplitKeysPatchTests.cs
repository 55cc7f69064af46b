using System.Text;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Planning;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Engine.Tests.Planning;

/// <summary>A keyspace that was created with the split keys "d" and "t" gets others.</summary>
public sealed class SplitKeysPatchTests
{
    private readonly RegionCatalog _catalog = new(3, "eu");

    public SplitKeysPatchTests() => _catalog.Create(Shop("d t"));

    [Theory]
    [InlineData("d t", true)]
    [InlineData("k", true)]
    [InlineData("d h", false)]
    [InlineData("dt", false)]
    [InlineData("", false)]
    public void It_can_be_created_again_with_its_first_or_its_present_keys(string keys, bool succeeds)
    {
        Patch("shop", "d h");
        Patch("shop", "k");

        Assert.Equal(succeeds, KeyspaceRules.SameConfiguration(_catalog.Keyspace("shop"), Shop(keys)));
    }

    [Fact]
    public void A_bound_that_is_no_longer_named_may_go_unless_a_new_one_is_missing_beside_it()
    {
        var middle = _catalog.Snapshot.FindKeyspace("shop")!.Ranges[1].Id;
        Assert.Null(MergeRules.FindTaker(_catalog.Snapshot, middle));

        Patch("shop", "d");
        Assert.NotNull(MergeRules.FindTaker(_catalog.Snapshot, middle));

        Patch("shop", "d w");
        Assert.Null(MergeRules.FindTaker(_catalog.Snapshot, middle));

        Patch("shop", "d h");
        Assert.Null(MergeRules.FindTaker(_catalog.Snapshot, middle));
        Assert.Equal([middle], _catalog.Snapshot.RangesWithSplitKeys);
        Assert.Equal(Keys("h"), _catalog.Snapshot.FindKeyspace("shop")!.MissingBounds[middle]);
    }

    [Fact]
    public void A_missing_bound_is_found_although_an_earlier_release_has_dropped_the_digest()
    {
        Patch("shop", "d h t");
        _catalog.Write(
            MetaChange.Put(_catalog.Keyspace("shop") with { FirstSplitKeysDigest = null }, KeyspaceState.Active)
        );

        Assert.Single(_catalog.Snapshot.RangesWithSplitKeys);
    }

    [Theory]
    [InlineData("shop", "t d", ErrorCode.InvalidRequest)]
    [InlineData("hashed", "", ErrorCode.InvalidRequest)]
    [InlineData("eventual", "d", ErrorCode.UnsupportedForFamily)]
    [InlineData(SystemKeyspaces.Meta, "d", ErrorCode.Forbidden)]
    public void Keys_that_do_not_fit_the_keyspace_are_refused(string name, string keys, ErrorCode code)
    {
        var hashed = new KeyspaceDescriptor { Name = "hashed", Partitioning = KeyspacePartitioning.Hash };
        _catalog.Create(hashed);
        _catalog.Create(hashed with { Name = "eventual", Family = KeyspaceFamily.Eventual });

        Assert.Equal(code, Assert.Throws<GrainDbException>(() => Patch(name, keys)).Failure.Code);
    }

    private static byte[][] Keys(string keys) =>
        [.. keys.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(Encoding.UTF8.GetBytes)];

    private static KeyspaceDescriptor Shop(string keys) =>
        new()
        {
            Name = "shop",
            Partitions = Keys(keys).Length + 1,
            SplitKeys = Keys(keys),
        };

    private void Patch(string name, string keys)
    {
        var changed = KeyspacePatches.Apply(_catalog.Snapshot, name, new(Retention: null) { SplitKeys = Keys(keys) });
        _catalog.Write(MetaChange.Put(changed, KeyspaceState.Active));
    }
}
