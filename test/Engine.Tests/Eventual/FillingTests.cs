using System.Text;
using GrainDb.Engine.Eventual;
using GrainDb.Interfaces.Eventual;

namespace GrainDb.Engine.Tests.Eventual;

/// <summary>What it costs in messages to bring many keys to a replica that lacks them.</summary>
public sealed class FillingTests
{
    private const int Keys = 6000;

    private readonly EventualTrio _trio = new();

    [Fact]
    public void An_empty_replica_copies_pages_and_lists_no_keys()
    {
        Give("node1", Enumerable.Range(0, Keys));

        var report = _trio.Exchange("node3", "node1");

        Assert.Equal((true, Keys, 0), (report.IsComplete, report.Fetched, report.Sent));
        Assert.InRange(_trio.Messages.OfType<StatesExport>().Count(), 2, 3);
        Assert.Empty(_trio.Messages.OfType<LeafRequest>());
        AssertEqual("node1", "node3", Keys);
    }

    [Fact]
    public void A_replica_that_copies_gives_its_own_keys_too()
    {
        Give("node1", Enumerable.Range(0, 100));
        Give("node3", Enumerable.Range(95, 10));

        var report = _trio.Exchange("node3", "node1");

        Assert.Equal((true, 5), (report.IsComplete, report.Sent));
        Assert.Single(_trio.Messages.OfType<StatesExport>());
        AssertEqual("node1", "node3", 105);
    }

    [Fact]
    public void A_replica_with_half_of_the_keys_fetches_only_the_others_for_many_leaves_at_once()
    {
        Give("node1", Enumerable.Range(0, Keys));
        Give("node3", Enumerable.Range(0, Keys / 2));

        var report = _trio.Exchange("node3", "node1");

        Assert.Equal((true, Keys / 2, 0), (report.IsComplete, report.Fetched, report.Sent));
        Assert.InRange(_trio.Messages.Count, 1, 12);
        AssertEqual("node1", "node3", Keys);
    }

    [Fact]
    public void A_full_replica_lists_one_page_of_its_keys_at_a_time_for_an_empty_one()
    {
        const int PageKeys = 100;
        _trio.Options = _trio.Options with { MaxLeafBytes = PageKeys * (KeyOf(0).Length + sizeof(ulong)) };
        Give("node1", Enumerable.Range(0, Keys));

        var report = _trio.Exchange("node1", "node3");

        Assert.Equal((true, Keys), (report.IsComplete, report.Sent));
        Assert.InRange(_trio.Messages.OfType<MergeRequest>().Max(merge => merge.Items.Length), PageKeys / 2, PageKeys);
        AssertEqual("node1", "node3", Keys);
    }

    /// <summary>With pages of one or a few keys, they end within leaves, and at other keys on each side.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(40)]
    [InlineData(200)]
    public void Pages_that_end_within_a_leaf_leave_no_key_out_and_move_none_twice(int pageBytes)
    {
        _trio.Options = _trio.Options with { MaxLeafBytes = pageBytes };
        var crowded = Enumerable.Range(0, 99_999).Where(key => StateTable.LeafOf(KeyOf(key)) < 4).Take(60).ToList();
        Give("node1", crowded[..45]);
        Give("node3", crowded[35..]);

        var report = _trio.Exchange("node1", "node3");

        Assert.Equal((true, 15, 35), (report.IsComplete, report.Fetched, report.Sent));
        AssertEqual("node1", "node3", crowded.Count);
    }

    [Fact]
    public void A_replica_that_is_being_repaired_gets_each_key_once()
    {
        Give("node1", Enumerable.Range(0, 100));
        Give("node2", Enumerable.Range(0, 100));
        Assert.True(_trio.Run(_trio.Replica("node3").MarkForRepairAsync()));

        var (before, own, after) = (Repair("node1"), Repair("node3"), Repair("node1"));

        Assert.Equal((false, 0), (before.IsComplete, before.Sent));
        Assert.Equal((true, 100), (own.IsComplete, own.Fetched));
        Assert.Equal(ExchangeReport.None, after);
    }

    private static byte[] KeyOf(int number) => Encoding.UTF8.GetBytes($"key-{number:D5}");

    private ExchangeReport Repair(string node) =>
        _trio.Run(
            _trio
                .Repair(node, waitsForRepairs: true)
                .RunAsync(_trio.Configuration, TestContext.Current.CancellationToken)
        );

    /// <summary>Stores keys on one replica alone. A key has the same state on each replica that gets it.</summary>
    private void Give(string node, IEnumerable<int> keys)
    {
        var replica = _trio.Replica(node);
        var sibling = new Sibling(new(EventualTrio.IdOf("node2").Id, 1), new(1), false, default, new byte[30]);
        var state = DottedSetCodec.Encode(DottedSet.Empty.Write(VersionVector.Empty, sibling));
        var request = new MergeRequest(replica.Id, 1, 0, [.. keys.Select(key => new KeyState(KeyOf(key), state))]);
        Assert.Equal(EventualOutcome.Done, _trio.Run(replica.MergeAsync(request)).Outcome);
    }

    private void AssertEqual(string node, string other, int keys)
    {
        var (left, right) = (_trio.Replica(node).GetFigures(), _trio.Replica(other).GetFigures());
        Assert.Equal((keys, keys, left.Root), (left.Keys, right.Keys, right.Root));
    }
}
