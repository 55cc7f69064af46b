using GrainDb.Engine.Queries;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Queries;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Hosting;
using GrainDb.Simulation.Networks;
using GrainDb.Simulation.Queries;
using static GrainDb.Simulation.Queries.CalmQueries;

namespace GrainDb.Simulation.Tests;

/// <summary>What a query over six ranges sends to other nodes, and what it reads while its round runs.</summary>
public sealed class QueryRoundTests : IDisposable
{
    private const int Ranges = 6;
    private const int Rows = 60;
    private const int LargeValue = 4_000;

    private static readonly QueryRequest Ones = Query("{'path':'$.n','eq':1}", order: null, limit: Rows);

    /// <summary>The messages between the asked node and the others, in the order of their arrival.</summary>
    private readonly List<Message> _messages = [];
    private CalmQueries _calm = null!;
    private NodeProcess _asked = null!;

    public void Dispose() => _calm.Dispose();

    [Fact]
    public void A_query_asks_each_other_node_once_and_reads_its_own_replicas()
    {
        Start(replicas: 3);
        var ranges = _calm.Cluster.Catalog.FindActive(QueriedKeys.Keyspace)!.Ranges;
        var others = ranges
            .Select(range => _calm.Cluster.Leading(range.Id))
            .Where(node => node != _asked.Name)
            .ToList();
        _calm.Cluster.Wait(TimeSpan.FromMilliseconds(600)); // until the followers have the indexer's snapshots
        _calm.Write((KeyOf(0), "{'n':2}"));

        AssertRight(Ones);

        var calls = _messages.FindAll(message =>
            message.From == _asked.Name && (IsOfRound(message) || IsScan(message))
        );
        Assert.Equal(others.Distinct().Order(), calls.Select(call => call.To).Order());
        Assert.True(others.Count > calls.Count, "no node leads several ranges");
    }

    [Theory]
    [InlineData(null)]
    [InlineData("{'path':'$.n','descending':false}")]
    [InlineData("{'path':'$.n','descending':true}")]
    public void A_query_reads_before_its_round_ends_and_only_once(string? order)
    {
        Start(replicas: 1);
        _calm.Cluster.Network.HoldsUp = message => TimeSpan.FromMilliseconds(IsOfRound(message) ? 50 : 0);

        AssertRight(Query("{'path':'$.n','gte':1}", order, Rows));

        Assert.InRange(_messages.FindLastIndex(IsScan), 0, _messages.FindIndex(IsOfRound));
    }

    [Theory]
    [InlineData(null, 0)]
    [InlineData(null, 2)]
    [InlineData("{'path':'$.n','descending':false}", 1)]
    [InlineData("{'path':'$.n','descending':true}", 1)]
    public void A_page_that_loses_a_row_is_filled_up_and_has_the_snapshot_of_its_round(string? order, int place)
    {
        Start(replicas: 1);
        var query = Query("{'path':'$.n','gte':1}", order, limit: 3);
        var before = Ask(query);
        _calm.Write((KeysOf(before).ElementAt(place), null));

        var first = Ask(query);

        Assert.Equal(_calm.Expect(query)[..3], KeysOf(first));
        Assert.Equal(3, first.Page.Figures.Matched);
        Assert.Equal(before.EntriesAt, first.Next!.EntriesAt);
        Assert.True(first.Page.ReadTimestamp > before.Page.ReadTimestamp);
        Assert.Equal(first.Page.ReadTimestamp, first.Next.ReadTimestamp);
        Assert.Equal(_calm.Expect(query)[3..], KeysOf(Ask(query with { From = first.Next, Limit = Rows })));
    }

    [Fact]
    public void A_count_and_an_order_that_the_index_lacks_see_the_latest_write()
    {
        Start(replicas: 1);

        _calm.Write((KeyOf(0), null));
        Assert.Equal(Rows - 1, Ask(Ones with { CountOnly = true }).Page.Figures.Matched);
        _calm.Write((KeyOf(1), null));
        AssertRight(Query("{'path':'$.n','eq':1}", "{'path':'$.other','descending':false}", limit: 3));
    }

    [Theory]
    [InlineData(null)]
    [InlineData(nameof(IndexFaults.AnswersBeforeRound))]
    [InlineData(nameof(IndexFaults.KeepsChangedRows))]
    public void A_row_that_has_left_the_answer_is_returned_only_in_error(string? error)
    {
        using var made = DeliberateErrors.Make(typeof(IndexFaults), error);
        Start(replicas: 1);
        _calm.Write((KeyOf(0), "{'n':2}"));

        Assert.Equal(error is not null, KeysOf(Ask(Ones)).Contains(KeyOf(0)));
    }

    [Theory]
    [InlineData(null)]
    [InlineData(nameof(IndexFaults.ComparesOnlyEntries))]
    public void An_early_page_does_not_outlive_an_answer_of_the_indexer_with_the_same_entries(string? error)
    {
        using var made = DeliberateErrors.Make(typeof(IndexFaults), error);
        Start(replicas: 1);
        var before = Ask(Ones);
        _calm.Write((KeyOf(0), "{'n':1,'other':true}"));
        _calm.Cluster.Network.Drops = IsOfRound;

        var page = Ask(Ones);

        Assert.Equal(before.EntriesAt, page.EntriesAt);
        Assert.Equal(error is not null, page.Page.Items[0].Version == before.Page.Items[0].Version);
    }

    [Fact]
    public void A_query_whose_calls_for_changes_are_lost_asks_the_indexer_after_a_second()
    {
        Start(replicas: 3);
        _calm.Write((KeyOf(0), "{'n':2}"));
        _calm.Cluster.Network.Drops = IsOfRound;

        var page = AssertRight(Ones);

        Assert.InRange(page.IndexWait.TotalSeconds, 0.9, 1.5);
    }

    [Fact]
    public void A_change_after_the_answers_of_other_ranges_makes_the_round_ask_those_again_and_not_the_indexer()
    {
        Start(replicas: 3);
        var cluster = _calm.Cluster;
        var map = cluster.Catalog.FindActive(QueriedKeys.Keyspace)!;
        var key = Enumerable.Range(0, Rows).Select(KeyOf).First(key => LeaderOf(key) != _asked.Name);
        cluster.Network.HoldsUp = message =>
            TimeSpan.FromMilliseconds(IsOfRound(message) && message.To == LeaderOf(key) ? 100 : 0);
        _messages.Clear();
        QueryResult? page = null;
        cluster.Begin(_asked, async node =>
            page = await node.Node.Queries.Store.QueryAsync(Ones, TimeSpan.FromSeconds(10), CancellationToken.None)
        );
        cluster.Wait(TimeSpan.FromMilliseconds(20));

        _calm.Write((key, "{'n':2}"));
        cluster.World.RunUntil(() => page is not null, SimulatedCluster.EndsWithin);

        Assert.Equal(_calm.Expect(Ones), KeysOf(page!));
        Assert.DoesNotContain(_messages, message => RequestOf(message) is IndexCatchUp);

        string? LeaderOf(string row) => cluster.Leading(map.Find(map.RoutingKeyOf(QueriedKeys.Bytes(row)).Span).Id);
    }

    [Fact]
    public void A_range_whose_answer_is_too_large_to_share_a_message_gets_its_own_call()
    {
        Start(replicas: 3);
        var map = _calm.Cluster.Catalog.FindActive(QueriedKeys.Keyspace)!;
        var second = map
            .Ranges.GroupBy(range => _calm.Cluster.Leading(range.Id))
            .First(led => led.Key != _asked.Name && led.Count() > 1)
            .ElementAt(1);
        var keys = Enumerable
            .Range(0, 1_000)
            .Select(KeyOf)
            .Where(key => second.Contains(map.RoutingKeyOf(QueriedKeys.Bytes(key)).Span))
            .Take(1 + (LaterChanges.MaxBytes / Ranges / LargeValue));
        _calm.Write(keys.Select(key => (key, (string?)$"{{'n':2,'other':'{new string('x', LargeValue)}'}}")));

        AssertRight(Ones);

        var changed = Assert.Single(_messages, message =>
            message.Content is CallAnswer { Result: RangeChangesResult { Changes.Count: > 0 } }
        );
        Assert.Equal(second.Id, ((RangeMessage)changed.Request!).Range);
    }

    [Fact]
    public void Steady_queries_beside_a_writer_get_new_entries_and_wait_for_neither_indexer_nor_leaders()
    {
        Start(replicas: 3);
        _calm.Cluster.Wait(TimeSpan.FromMilliseconds(600));
        _calm.Cluster.Network.HoldsUp = message =>
            TimeSpan.FromMilliseconds(message.Request is RangeMessage { Content: IndexCatchUp } ? 200 : 0);
        var began = _calm.Cluster.World.Elapsed;
        var snapshots = new HashSet<ulong>();
        for (var number = 0; number < 50; number++)
        {
            _calm.Write((KeyOf(number), "{'n':2}"));

            var page = AssertRight(Ones);

            Assert.InRange(page.IndexWait.TotalMilliseconds, 0, 50);
            Assert.DoesNotContain(_messages, IsScan);
            snapshots.Add(page.EntriesAt.Value);
            _calm.Cluster.Wait(TimeSpan.FromMilliseconds(100));
        }

        var seconds = (_calm.Cluster.World.Elapsed - began).TotalSeconds;
        Assert.InRange(snapshots.Count, seconds / 2, seconds + 2);
        AssertRight(Query("{'path':'$.n','eq':2}", order: null, Rows));
    }

    private static string KeyOf(int number) => $"k{number:00}";

    private static object? RequestOf(Message message) =>
        ((message.Request ?? message.Content) as RangeMessage)?.Content;

    private static bool IsOfRound(Message message) => RequestOf(message) is RangeChanges { WantsFew: true };

    private static bool IsScan(Message message) => RequestOf(message) is RangeScan || message.Content is ReplicaScan;

    /// <summary>Afterwards the asked node has just got an answer of the indexer, which runs on another node.</summary>
    private void Start(int replicas)
    {
        _calm = new(seed: 1, partitions: Ranges, replicas: replicas);
        _calm.Write(Enumerable.Range(0, Rows).Select(number => (KeyOf(number), (string?)"{'n':1}")));
        _calm.CreateIndex("{'path':'$.n'}");
        var cluster = _calm.Cluster;
        cluster.RefreshViews();
        var entries = cluster.Catalog.Indexes.Values.Single().FindEntries(cluster.Catalog)!.Ranges[0];
        cluster.Wait(TimeSpan.FromSeconds(3));
        _asked = cluster.Running.First(node => node.Name != cluster.Leading(entries.Id));
        cluster.Network.Arrived = message =>
        {
            if (message.From == _asked.Name != (message.To == _asked.Name))
                _messages.Add(message);
        };
        AssertRight(Ones);
    }

    private QueryResult Ask(QueryRequest query)
    {
        _messages.Clear();
        return _calm.Ask(query, at: _asked);
    }

    private QueryResult AssertRight(QueryRequest query)
    {
        var page = Ask(query);
        Assert.Equal(_calm.Expect(query).Take(query.Limit), KeysOf(page));
        Assert.Equal("index", page.Index);
        return page;
    }
}
