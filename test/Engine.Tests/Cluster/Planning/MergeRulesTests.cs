using System.Text;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Jobs.Recovery;
using GrainDb.Engine.Planning;
using GrainDb.Engine.State;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Tests.Planning;

/// <summary>A keyspace that was created with a range at "t", and was split at "d", "h" and "p" since.</summary>
public sealed class MergeRulesTests
{
    private readonly RegionCatalog _catalog = new(3, "eu");

    public MergeRulesTests()
    {
        _catalog.Create(
            new()
            {
                Name = "shop",
                Partitions = 2,
                SplitKeys = ["t"u8.ToArray()],
            }
        );
        foreach (var key in (string[])["d", "h", "p"])
            Split(key);
    }

    private CatalogSnapshot Snapshot => _catalog.Snapshot;

    private string Starts =>
        string.Join(' ', Snapshot.FindKeyspace("shop")!.Ranges.Select(range => Text(range.Start))).Trim();

    [Fact]
    public void The_first_and_the_last_range_stay_and_so_do_the_bounds_of_the_creation() =>
        Assert.Equal([null, "h", "p", null, null], ((string[])["a", "d", "h", "p", "t"]).Select(TakerOf));

    [Theory]
    [InlineData("the range moves")]
    [InlineData("the next range moves")]
    [InlineData("the next range is being split")]
    [InlineData("the range keeps the keys of another")]
    [InlineData("the keyspace is being deleted")]
    [InlineData("the catalog was recovered")]
    public void A_range_stays_while(string reason)
    {
        var (range, next) = (At("d"), At("h"));
        _catalog.Write(
            reason switch
            {
                "the range moves" => Move(range),
                "the next range moves" => Move(next),
                "the next range is being split" => MetaChange.Put(MetaRows.SplitKey(next.Id), Plan("k")),
                "the range keeps the keys of another" => MetaChange.Put(
                    MetaRows.RangeKey(At("p").Id),
                    At("p") with
                    {
                        EarlierCopies = [new(range.Id, range.Replicas[0])],
                    }
                ),
                "the keyspace is being deleted" => MetaChange.Put(_catalog.Keyspace("shop"), KeyspaceState.Deleting),
                _ => Recovered(),
            }
        );

        Assert.Null(TakerOf("d"));

        static MetaChange Move(RangeDescriptor moved) =>
            MetaChange.Put(MetaRows.MoveKey(moved.Id), new MoveRow(moved.Id, "", ["eu1"]));
    }

    [Fact]
    public void A_sealed_range_passes_on_what_it_has_taken_and_the_last_one_keeps_its_place()
    {
        var (first, last) = (At("d").Id, At("p"));
        GiveAway("d", at: 40, threshold: 10);
        GiveAway("h", at: 30, threshold: 20);

        var grown = At("d");
        Assert.Equal(("d t", last.Id, last.Generation + 1), (Starts, grown.Id, grown.Generation));
        Assert.Equal(
            ("p", "p", 20UL, 40UL),
            (Text(grown.RingKey), Text(grown.Growth!.End), grown.Growth.EmptyFrom.Value, grown.Growth.SealedAt.Value)
        );
        Assert.True(Snapshot.IsDeleted(first));
        Assert.Empty(MergeRules.RowsOf(Snapshot, first, new(new(40), new(10))));
    }

    [Fact]
    public void The_parts_of_a_split_and_a_successor_keep_what_concerns_their_keys()
    {
        GiveAway("d", at: 40, threshold: 10);
        Split("k");
        Split("f");
        var lowest = At("d");
        _catalog.Write([
            .. SuccessionRows.Replace(
                new(lowest, "recovery", new(99), lowest.Replicas[0], Lsn.Zero, Guid.NewGuid()),
                null,
                ["eu1"]
            ),
        ]);

        Assert.Equal([40UL, 40UL, null], ((string[])["d", "f", "k"]).Select(key => At(key).Growth?.SealedAt.Value));
        Assert.Equal((99, "h", "f"), (At("d").Id.Value, Text(At("d").RingKey), Text(At("f").RingKey)));
    }

    [Fact]
    public void A_sealed_range_waits_for_the_split_of_the_next_one_and_drops_its_own()
    {
        var (own, next) = (Plan("f"), Plan("k"));
        _catalog.Write(MetaChange.Put(MetaRows.SplitKey(next.Range), next));
        GiveAway("d", at: 40, threshold: 10);
        Assert.Equal("d h p t", Starts);

        _catalog.Write(
            MetaChange.Delete(MetaRows.SplitKey(next.Range)),
            MetaChange.Put(MetaRows.SplitKey(own.Range), own)
        );
        GiveAway("d", at: 40, threshold: 10);
        Assert.Equal(("d p t", 0), (Starts, Snapshot.Splits.Count()));
    }

    [Fact]
    public void After_a_lost_catalog_a_recovery_looks_for_missing_keys_in_the_next_range()
    {
        var plan = PlanAfterLostCatalog();
        var next = At("p");
        StrandedRange[] stranded = [new(At("d"), [], null), new(At("h"), [], null), WithSource(next)];

        Assert.Equal([next.Id], plan.FindAncestors(At("d"), stranded));

        // A sealed replica is no reason to leave them there. But a successor may have deleted them since.
        Assert.Equal([next.Id], plan.FindTaker(At("d"), stranded));
        Assert.Empty(plan.FindTaker(At("d") with { Id = new(Snapshot.Catalog.SkippedFrom![^1] + 1) }, stranded));
    }

    [Fact]
    public void A_recovery_also_looks_behind_a_split_key_because_the_lost_catalog_may_have_given_it_up() =>
        Assert.Equal([At("t").Id], PlanAfterLostCatalog().FindTaker(At("p"), [WithSource(At("t"))]));

    [Fact]
    public void After_a_lost_catalog_a_recovery_names_the_next_range_that_it_leaves_out()
    {
        StrandedRange[] stranded = [new(At("d"), [], null), WithSource(At("h"))];
        var sound = new RecoveryPlan(Snapshot, new([], null), new Dictionary<string, Interfaces.Nodes.NodeReport>());
        Assert.Empty(sound.WarnOfHiddenKeys(stranded));

        var plan = PlanAfterLostCatalog();

        Assert.EndsWith($": {At("p").Id}.", Assert.Single(plan.WarnOfHiddenKeys(stranded)), StringComparison.Ordinal);
        Assert.Empty(plan.WarnOfHiddenKeys([.. stranded, WithSource(At("p")), WithSource(At("t"))]));
    }

    private static StrandedRange WithSource(RangeDescriptor range)
    {
        var remains = new ReplicaRemains(
            range.Id,
            range.Replicas[0],
            new(1),
            new(1),
            default,
            new(range.Replicas, []),
            CanVote: true,
            []
        );
        return new(range, [], remains);
    }

    private RecoveryPlan PlanAfterLostCatalog()
    {
        _catalog.Write(Recovered());
        return new(Snapshot, new([], null), new Dictionary<string, Interfaces.Nodes.NodeReport>());
    }

    private static string Text(byte[] key) => Encoding.UTF8.GetString(key);

    private RangeDescriptor At(string key) => Snapshot.FindKeyspace("shop")!.Find(Encoding.UTF8.GetBytes(key));

    private string? TakerOf(string key) =>
        MergeRules.FindTaker(Snapshot, At(key).Id) is { } taker ? Text(taker.Start) : null;

    private MetaChange Recovered() =>
        MetaChange.Put(MetaRows.CatalogKey, Snapshot.Catalog with { SkippedFrom = [Snapshot.Catalog.NextRangeId] });

    private SplitRow Plan(string key) =>
        SplitRow.Plan(
            Snapshot,
            At(key),
            Encoding.UTF8.GetBytes(key),
            At(key).Replicas,
            new(1),
            _ => true,
            Guid.NewGuid
        );

    private void Split(string key)
    {
        var split = Plan(key);
        _catalog.Write([
            .. split.Divide(Snapshot, At(key), DateTimeOffset.UnixEpoch),
            MetaChange.Delete(MetaRows.SplitKey(split.Range)),
            MetaChange.Put(MetaRows.CatalogKey, Snapshot.Catalog with { NextRangeId = split.New.Id.Value + 1 }),
        ]);
    }

    private void GiveAway(string key, ulong at, ulong threshold) =>
        _catalog.Write([
            .. MergeRules.RowsOf(Snapshot, At(key).Id, new RangeSeal(new Timestamp(at), new Timestamp(threshold))),
        ]);
}
