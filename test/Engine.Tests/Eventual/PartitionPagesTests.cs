using System.Text;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Partitions;
using GrainDb.Interfaces.Eventual;

namespace GrainDb.Engine.Tests.Eventual;

/// <summary>The pages that replicas give for backups, listings and loads, and how they are merged.</summary>
public sealed class PartitionPagesTests
{
    private static readonly StatesExport First = new(ReplicaRig.Id, 1, After: default);

    [Fact]
    public void Pages_of_replicas_that_differ_give_each_key_once_with_its_newest_state()
    {
        var (behind, ahead) = (ReplicaRig.New(), ReplicaRig.New());
        var keys = Enumerable.Range(10, 30).Select(i => $"k{i}").ToList();
        var contexts = keys.ConvertAll(key => ahead.Write(ReplicaRig.Put(key, "old")).Context);
        keys[..20].ForEach(key => behind.Write(ReplicaRig.Put(key, "old")));
        foreach (var (key, context) in keys.Zip(contexts))
            ahead.Write(ReplicaRig.Put(key, new string('n', 20_000), context));
        ahead.Write(ReplicaRig.Delete("k10"));

        var pages = ReadAll(First, behind, ahead);

        var states = pages.SelectMany(page => page.States).ToList();
        Assert.Equal(3, pages.Count);
        Assert.Equal(keys, states.Select(KeyOf).Order(StringComparer.Ordinal));
        Assert.Equal(states.OrderBy(state => state.Key, EventualStore.Order).Select(KeyOf), states.Select(KeyOf));
        Assert.All(states, state => Assert.Equal(ahead.Read(KeyOf(state)), DottedSetCodec.Decode(state.State)));
    }

    [Fact]
    public void Pages_show_the_table_over_the_runs_and_no_forgotten_key()
    {
        var rig = ReplicaRig.OnRuns();
        var keys = Enumerable.Range(100, 60).Select(i => $"k{i}").ToList();
        keys[..40].ForEach(key => rig.Write(ReplicaRig.Put(key, "in a run")));
        rig.MoveToRuns();
        keys[30..].ForEach(key => rig.Write(ReplicaRig.Put(key, "in the table")));
        rig.Write(ReplicaRig.Delete(keys[0]));
        rig.Forget();

        var pages = ReadAll(First with { MaxKeys = 7 }, rig);

        var states = pages.SelectMany(page => page.States).ToList();
        Assert.Equal(9, pages.Count);
        Assert.Equal(keys[1..], states.Select(KeyOf).Order(StringComparer.Ordinal));
        Assert.All(states, state => Assert.Equal(rig.Read(KeyOf(state)), DottedSetCodec.Decode(state.State)));
    }

    [Fact]
    public void A_page_from_before_a_round_of_forgetting_is_not_merged_with_one_from_after_it()
    {
        var (slow, quick) = (ReplicaRig.New(), ReplicaRig.New());
        slow.Write(ReplicaRig.Put("k", "deleted"));
        quick.Write(ReplicaRig.Put("k", "deleted"));
        quick.Write(ReplicaRig.Delete("k"));
        var before = new ReplicaPage(Guid.NewGuid(), slow.Replica.Export(First));
        quick.Forget();
        var after = new ReplicaPage(Guid.NewGuid(), quick.Replica.Export(First));
        var ofOldNode = before with { Page = before.Page with { Epoch = null, Floor = null } };
        var ofNewReplica = after with { Page = after.Page with { Counts = false } };

        Assert.Empty(after.Page.Items);
        Assert.Equal([after], PartitionPages.WithoutOutdated([before, after]));
        Assert.Equal([ofOldNode, after], PartitionPages.WithoutOutdated([ofOldNode, after]));
        Assert.Equal([before, ofNewReplica], PartitionPages.WithoutOutdated([before, ofNewReplica]));
    }

    private static List<MergedPage> ReadAll(StatesExport request, params ReplicaRig[] rigs)
    {
        List<MergedPage> pages = [];
        do
        {
            pages.Add(
                PartitionPages.Merge(
                    ConflictPolicy.Siblings,
                    Array.ConvertAll(rigs, rig => rig.Replica.Export(request))
                )
            );
            request = request with { After = pages[^1].Next };
        } while (!request.After.IsEmpty);
        return pages;
    }

    private static string KeyOf(KeyState state) => Encoding.UTF8.GetString(state.Key.Span);
}
