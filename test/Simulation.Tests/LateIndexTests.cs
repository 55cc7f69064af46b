using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Hosting;
using GrainDb.Simulation.Queries;
using static GrainDb.Simulation.Queries.CalmQueries;

namespace GrainDb.Simulation.Tests;

/// <summary>What queries and writers do while an index is being built, or is behind.</summary>
public sealed class LateIndexTests : IDisposable
{
    private const int Rows = 1500;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    /// <summary>The last rows match, so that a scan passes all others.</summary>
    private static readonly QueryRequest Rare = Query("{'path':'$.n','eq':1}", order: null, limit: 20);

    // Each entry takes a transaction of its own, so the index is slow. A scan of all rows takes over 120 slices.
    private readonly CalmQueries _calm = new(seed: 1, partitions: 0, change: profile =>
        profile with
        {
            IndexBatch = 1,
            Capacity = new() { SliceRows = 3 },
        }
    );

    private string? _asked;

    private SimulatedCluster Cluster => _calm.Cluster;

    private NodeProcess Node => Cluster[_asked ?? Cluster.Names[0]];

    private CatalogIndex Index => Cluster.Catalog.Indexes.Values.Single();

    public void Dispose() => _calm.Dispose();

    [Fact]
    public void One_query_at_a_time_scans_and_the_others_get_their_turn()
    {
        BeginBuild();
        var most = 0;

        var answers = Enumerable.Range(0, 5).Select(_ => Begin(Rare)).ToList();
        Cluster.World.RunUntil(
            () =>
            {
                most = Math.Max(most, Cluster.Running.Sum(node => node.Calls.Scheduler.Lane.Waiting));
                return answers.TrueForAll(answer => answer.IsCompleted);
            },
            Timeout
        );

        Assert.All(answers, answer => Assert.Equal(_calm.Expect(Rare), KeysOf(Await(answer))));
        Assert.All(answers, answer => Assert.Null(Await(answer).Index));
        Assert.InRange(most, 1, 2); // the build has a slice there too
    }

    [Fact]
    public void A_scan_keeps_its_place_between_its_pages_for_two_seconds()
    {
        BeginBuild();
        var first = Await(Begin(Rare, TimeSpan.FromMilliseconds(40)));
        Assert.NotNull(first.Next);

        // The last page of another scan does not free the place.
        Await(Begin(Rare with { From = first.Next with { ResumeKey = QueriedKeys.Bytes("k1490") } }));
        var refusal = Assert.Throws<GrainDbException>(() => Await(Begin(Rare, TimeSpan.FromSeconds(1)))).Failure;
        Assert.Equal((ErrorCode.IndexNotReady, Outcome.NotApplied), (refusal.Code, refusal.Outcome));
        Assert.Equal(["k0010"], KeysOf(Await(Begin(Few("k001"), TimeSpan.FromMilliseconds(200)))));

        Assert.Equal(_calm.Expect(Rare), KeysOf(Await(Begin(Rare, TimeSpan.FromSeconds(4)))));
        Assert.Equal(_calm.Expect(Rare), KeysOf(Await(Begin(Rare with { From = first.Next }))));

        static QueryRequest Few(string prefix) =>
            Query("{'path':'$.c','eq':10}", order: "{'path':'$.n'}", limit: 20) with
            {
                Prefix = QueriedKeys.Bytes(prefix),
            };
    }

    [Fact]
    public void A_scan_that_lacks_the_time_names_the_index_as_the_cause()
    {
        BeginBuild();
        var range = Cluster.Catalog.FindActive(QueriedKeys.Keyspace)!.Ranges[0].Id;
        var asking = Cluster.Running.First(node => node.Name != Cluster.Leading(range));
        Cluster.Network.HoldsUp = message => message.From == asking.Name ? Timeout : TimeSpan.Zero;
        Task<QueryResult>? answer = null;

        asking.Process.Run(() => answer = asking.Node.Queries.Store.QueryAsync(Rare, Timeout / 10, default));

        Assert.Equal(ErrorCode.IndexNotReady, Assert.Throws<GrainDbException>(() => Await(answer!)).Failure.Code);
    }

    [Fact]
    public void A_page_that_has_reached_its_limit_frees_the_place()
    {
        BeginBuild();

        Assert.NotNull(Await(Begin(Rare with { Limit = 1 })).Next);

        Assert.Equal(_calm.Expect(Rare), KeysOf(Await(Begin(Rare, TimeSpan.FromSeconds(1)))));
    }

    [Fact, OnlyInCi]
    public void Waiting_queries_take_the_index_when_it_has_caught_up()
    {
        BeginBuild();
        var scan = Await(Begin(Rare, TimeSpan.FromMilliseconds(40)));
        var answers = Enumerable.Range(0, 20).Select(_ => Begin(Rare, TimeSpan.FromMinutes(2))).ToList();

        // The first caller asks for the same page again and again, so the place never comes free.
        for (var pages = 0; pages < 90 && !answers.TrueForAll(answer => answer.IsCompleted); pages++)
        {
            Await(Begin(Rare with { From = scan.Next }, TimeSpan.FromMilliseconds(40)));
            Cluster.Wait(TimeSpan.FromSeconds(1));
        }

        Assert.All(answers, answer => Assert.Equal("index", Await(answer).Index));
        Assert.All(answers, answer => Assert.Equal(_calm.Expect(Rare), KeysOf(Await(answer))));
    }

    [Theory]
    [InlineData(100, true)]
    [InlineData(99, false)]
    public void Only_a_bulk_write_waits_for_the_index(int writes, bool waits)
    {
        _calm.CreateIndex("{'path':'$.n'}");
        var earlier = Await(Write("a", 50)).CommitTimestamp;
        Cluster.Wait(TimeSpan.FromMilliseconds(60));

        Assert.True(Await(Write("b", writes)).Committed);

        Assert.Equal(waits, Progress().Done >= earlier);
    }

    [Fact]
    public void A_bulk_write_goes_on_after_a_second()
    {
        _calm.CreateIndex("{'path':'$.n'}");
        var earlier = Await(Write("a", 2 * Rows)).CommitTimestamp;
        Cluster.Wait(TimeSpan.FromMilliseconds(60));
        var began = Cluster.World.Elapsed;

        Assert.True(Await(Write("b", 100)).Committed);

        Assert.InRange((Cluster.World.Elapsed - began).TotalSeconds, 0.8, 1.2);
        Assert.True(Progress().Done < earlier);
    }

    [Fact]
    public void An_indexer_that_is_out_of_reach_delays_only_one_bulk_write()
    {
        _calm.CreateIndex("{'path':'$.n'}");
        var keys = Cluster.Leading(Cluster.Catalog.FindActive(QueriedKeys.Keyspace)!.Ranges[0].Id)!;
        var indexer = Cluster.Leading(Index.FindEntries(Cluster.Catalog)!.Ranges[0].Id)!;
        Assert.NotEqual(keys, indexer);
        _asked = keys;
        Cluster.Cut(indexer);
        var began = Cluster.World.Elapsed;

        for (var batch = 0; batch < 5; batch++)
            Assert.True(Await(Write($"b{batch}", 100)).Committed);

        Assert.InRange((Cluster.World.Elapsed - began).TotalSeconds, 0.5, 1.5);
    }

    [Fact]
    public void An_index_that_is_being_built_delays_no_bulk_write()
    {
        BeginBuild();
        var began = Cluster.World.Elapsed;

        Assert.True(Await(Write("b", 100)).Committed);

        Assert.InRange((Cluster.World.Elapsed - began).TotalSeconds, 0, 0.2);
        Assert.False(Progress().IsBuilt);
    }

    [Fact]
    public void A_build_tells_how_many_keys_it_has_passed()
    {
        BeginBuild();

        Assert.True(Cluster.Until(() => Progress() is { IsBuilt: false, PassedKeys: > 10 }, Timeout));
        Assert.True(Cluster.Until(() => Progress().IsBuilt, SimulatedCluster.EndsWithin));
        Assert.Equal(Rows, Progress().PassedKeys);
    }

    private void BeginBuild()
    {
        _calm.Write(
            Enumerable
                .Range(0, Rows)
                .Select(number => ($"k{number:0000}", (string?)$"{{'n':{number / (Rows - 3)},'c':{number}}}"))
        );
        _calm.BeginIndex("{'path':'$.n'}");
        Assert.True(Cluster.Until(() => Progress() is { Failure: null, Problem: null }, Timeout));
    }

    private IndexProgress Progress() =>
        Await(Start(() => Node.Node.Queries.Context.AskAsync(Index, default, Timeout, default).AsTask()));

    private Task<QueryResult> Begin(QueryRequest query, TimeSpan? timeout = null) =>
        Start(() => Node.Node.Queries.Store.QueryAsync(query, timeout ?? Timeout, CancellationToken.None));

    private Task<TransactResult> Write(string prefix, int count)
    {
        var writes = Enumerable
            .Range(0, count)
            .Select(number => new KeyWrite(
                QueriedKeys.Bytes($"{prefix}{number}"),
                WriteKind.Put,
                QueriedKeys.Bytes("""{"n":0}"""),
                QueriedKeys.Json,
                WriteCondition.None,
                TimeToLive: null
            ));
        var request = new TransactRequest
        {
            Writes = [.. writes.Select(write => new TransactWrite(QueriedKeys.Keyspace, write, Increment: null))],
        };
        return Start(() => Node.Requests.Transactions.TransactAsync(request, 5 * Timeout, default).AsTask());
    }

    private Task<T> Start<T>(Func<Task<T>> call)
    {
        Task<T>? running = null;
        Node.Process.Run(() => running = call());
        return running!;
    }

    private T Await<T>(Task<T> running)
    {
        Cluster.World.RunUntil(() => running.IsCompleted, SimulatedCluster.EndsWithin);
        Assert.True(running.IsCompleted, Cluster.World.Failures.FirstOrDefault());
        return running.GetAwaiter().GetResult();
    }
}
