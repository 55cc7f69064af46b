using GrainDb.Engine.Queries;
using GrainDb.Interfaces.Queries;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Hosting;
using GrainDb.Simulation.Queries;
using static GrainDb.Simulation.Queries.CalmQueries;

namespace GrainDb.Simulation.Tests;

/// <summary>Queries beside writers, which need not wait for the indexer unless a changed value meets them.</summary>
public sealed class LaterChangesTests : IDisposable
{
    private static readonly QueryRequest Ones = Query("{'path':'$.n','eq':1}", order: null, limit: 20);

    private readonly CalmQueries _calm = new(seed: 1, partitions: 2);
    private readonly NodeProcess _asked;

    public LaterChangesTests()
    {
        _calm.Write(("a", "{'n':1}"), ("b", "{'n':1}"), ("c", "{'n':1}"), ("d", "{'n':1}"), ("e", "{'n':2}"));
        _calm.CreateIndex("{'path':'$.n'}");
        _asked = _calm.Cluster.Running.First();
        Assert.Equal(["a", "b", "c", "d"], KeysOf(Ask(Ones)));
    }

    public void Dispose() => _calm.Dispose();

    [Fact]
    public void Keys_that_leave_the_answer_need_no_commit_of_the_indexer()
    {
        var before = Ask(Ones with { Limit = 1 }).Next!.EntriesAt;
        _calm.Write(("a", "{'n':2}"), ("f", "{'n':3}"));
        Assert.Equal(["b", "c", "d"], KeysOf(Ask(Ones)));
        _calm.Write(("c", null));

        var first = Ask(Ones with { Limit = 1 });

        Assert.Equal(before, first.Next!.EntriesAt);
        Assert.Equal(["b"], KeysOf(first));
        _calm.Write(("c", "{'n':1}"), ("d", "{'n':5}"));
        Assert.Equal(["d"], KeysOf(Ask(Ones with { From = first.Next })));
    }

    [Theory]
    [InlineData("e", "a b c d e")]
    [InlineData("new", "a b c d new")]
    [InlineData("b", "a b c d")]
    public void A_changed_value_that_meets_the_query_is_found(string key, string expected)
    {
        _calm.Write((key, "{'n':1,'changed':true}"));

        var page = Ask(Ones);

        Assert.Equal(expected.Split(' '), KeysOf(page));
        Assert.Equal("index", page.Index);
        Assert.Single(page.Page.Items, row => row.Value.Span.IndexOf("changed"u8) >= 0);
    }

    [Fact]
    public void A_change_that_one_query_could_ignore_still_counts_for_another()
    {
        _calm.Write(("a", "{'n':2}"));
        Assert.Equal(["b", "c", "d"], KeysOf(Ask(Ones)));

        Assert.Equal(["a", "e"], KeysOf(Ask(Query("{'path':'$.n','eq':2}", order: null, limit: 20))));
    }

    [Fact]
    public void A_match_behind_more_changes_than_an_answer_has_is_found()
    {
        var many = Enumerable.Range(0, 3 * LaterChanges.MaxKeys).Select(number => ($"x{number}", (string?)"{'n':0}"));
        _calm.Write(Enumerable.Range(0, 10).Select(number => ($"w{number}", (string?)"{'n':0}")));
        _calm.Write(many.Append(("e", "{'n':1}")));
        _calm.Cluster.Wait(TimeSpan.FromMilliseconds(100)); // until its intents are resolved

        Assert.Equal(["a", "b", "c", "d", "e"], KeysOf(Ask(Ones)));
    }

    /// <summary>Always at one node, because each node remembers the changes for itself.</summary>
    private QueryResult Ask(QueryRequest query)
    {
        Task<QueryResult>? answer = null;
        _asked.Process.Run(() =>
            answer = _asked.Node.Queries.Store.QueryAsync(query, TimeSpan.FromSeconds(5), default)
        );
        _calm.Cluster.World.RunUntil(() => answer!.IsCompleted, SimulatedCluster.EndsWithin);
        Assert.True(answer!.IsCompleted, _calm.Cluster.World.Failures.FirstOrDefault());
        return answer.GetAwaiter().GetResult();
    }
}
