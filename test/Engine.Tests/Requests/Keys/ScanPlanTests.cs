using System.Text;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Keys;
using GrainDb.Engine.Tests.Transactions.Nodes;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Tests.Keys;

/// <summary>Scans over ranges on nodes whose clocks differ by almost the largest offset.</summary>
public sealed class ScanPlanTests
{
    private static readonly int Seeds = Effort.Of(4, 20);

    private static readonly string[] Keys = ["a", "b", "c", "k", "l", "x", "y", "z"];

    [Theory, OnlyInCi]
    [InlineData("ordered", false, true)]
    [InlineData("ordered", true, true)]
    [InlineData("hashed", false, true)]
    [InlineData("ordered", false, false)]
    public void Every_page_has_what_was_acknowledged_before_the_first(
        string keyspace,
        bool reverse,
        bool hearsClocks
    ) => Assert.DoesNotContain(Enumerable.Range(1, Seeds), seed => MissesAWrite(seed, keyspace, reverse, hearsClocks));

#if DEBUG
    [Fact]
    public void A_snapshot_of_the_own_clock_misses_writes()
    {
        DeliberateError.SwitchOn(CoordinatorFaults.TrustOwnClock);
        Assert.Contains(Enumerable.Range(1, Seeds), seed => MissesAWrite(seed, "ordered", false, hearsClocks: true));
    }
#endif

    [Fact]
    public void A_scan_of_one_page_asks_no_clock()
    {
        using var cluster = Filled(seed: 1, "ordered");
        var node = cluster.NextNode();
        var context = node.Context with { ReadClocks = () => throw new InvalidOperationException("asked") };

        var page = cluster.Run(node, () =>
            ReadAsync(cluster.MapOf("ordered"), Query(limit: 100), context, new Leaders(node))
        );

        Assert.Equal((Keys.Length, null), (page.Items.Count, page.ResumeKey));
    }

    [Fact]
    public async Task The_leader_chooses_the_snapshot_of_an_interval_in_its_range()
    {
        var leader = new PagingLeader();
        using var cluster = new TransactionCluster(seed: 1);
        var context = cluster.NextNode().Context with
        {
            ReadClocks = () => throw new InvalidOperationException("asked"),
        };
        var query = Query(limit: 1) with { Start = "h"u8.ToArray(), End = "p"u8.ToArray() };

        var page = await ReadAsync(cluster.MapOf("ordered"), query, context, leader);

        Assert.Equal([Timestamp.Zero], leader.Presents);
        Assert.Equal(PagingLeader.Present, page.ReadTimestamp);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_page_whose_time_is_over_ends_after_an_empty_range(bool reverse)
    {
        using var cluster = new TransactionCluster(seed: 1);
        cluster.Put("ordered", reverse ? "a" : "z", "only");
        var (node, map) = (cluster.NextNode(), cluster.MapOf("ordered"));
        var (query, counts) = (Query(limit: 5) with { Reverse = reverse }, new List<int>());
        do
        {
            var page = cluster.Run(node, () =>
                new ScanPlan(map, query, ReadConsistency.Linearizable, node.Context, new Leaders(node))
                {
                    PageTime = node.Context.Budget(TimeSpan.Zero),
                }
                    .RunAsync(CancellationToken.None)
                    .AsTask()
            );
            counts.Add(page.Items.Count);
            query = query with { AsOf = page.ReadTimestamp, ResumeKey = page.ResumeKey };
        } while (query.ResumeKey is not null);

        Assert.Equal([0, 0, 1], counts);
    }

    [Fact]
    public async Task A_bounded_scan_catches_up_with_other_nodes_if_clocks_may_freeze()
    {
        var leader = new PagingLeader();
        using var cluster = new TransactionCluster(seed: 1);
        var context = cluster.NextNode().Context;
        var present = context.Clock.Now().Add(context.Clock.MaxOffset / 2);
        context = context with { ReadPresent = () => Task.FromResult<Timestamp?>(present) };
        var bounded = ReadConsistency.Linearizable with { Level = ReadLevel.Bounded };

        await new ScanPlan(cluster.MapOf("ordered"), Query(limit: 1), bounded, context, leader).RunAsync(
            CancellationToken.None
        );

        Assert.True(Assert.Single(leader.Presents) >= present);
    }

    [Fact]
    public async Task A_scan_returns_a_failure_if_the_other_nodes_fall_silent_after_its_first_page()
    {
        using var cluster = new TransactionCluster(seed: 1);
        var answers = new Queue<Timestamp?>([Timestamp.Zero, null]);
        var context = cluster.NextNode().Context with
        {
            ReadClocks = () => Task.FromResult<Timestamp?>(null),
            ReadPresent = () => Task.FromResult(answers.Dequeue()),
        };

        var page = await ReadAsync(cluster.MapOf("ordered"), Query(limit: 1), context, new PagingLeader());

        Assert.True(page.Failure is { Code: ErrorCode.Unavailable, Outcome: Outcome.NotApplied });
        Assert.Empty(answers);
    }

    private static bool MissesAWrite(int seed, string keyspace, bool reverse, bool hearsClocks)
    {
        using var cluster = Filled(seed, keyspace);
        var node = cluster.NextNode();
        var context = hearsClocks
            ? node.Context
            : node.Context with
            {
                ReadClocks = () => Task.FromResult<Timestamp?>(null),
            };

        // Until the old values are certain to every clock. The first page then has no reason to move.
        cluster.World.RunUntil(() => false, TimeSpan.FromSeconds(1));
        var ranges = cluster.MapOf(keyspace).Ranges;
        var last = (reverse ? ranges[0] : ranges[^1]).Id;
        foreach (var key in Keys.Where(key => cluster.RangeOf(keyspace, key).Id == last))
            cluster.Put(keyspace, key, "new");
        var rows = cluster.Run(node, async () =>
        {
            var (query, found) = (Query(limit: 1) with { Reverse = reverse }, new List<ScanItem>());
            do
            {
                var page = await ReadAsync(cluster.MapOf(keyspace), query, context, new Leaders(node));
                Assert.Null(page.Failure);
                found.AddRange(page.Items);
                query = query with { AsOf = page.ReadTimestamp, ResumeKey = page.ResumeKey };
            } while (query.ResumeKey is not null);
            return found;
        });

        Assert.Equal(Keys.Length, rows.Count);
        Assert.Contains(Keys, key => cluster.Newest(keyspace, key) == "new");
        return rows.Exists(row =>
            Encoding.UTF8.GetString(row.Value.Span) != cluster.Newest(keyspace, Encoding.UTF8.GetString(row.Key.Span))
        );
    }

    private static TransactionCluster Filled(int seed, string keyspace)
    {
        var cluster = new TransactionCluster(seed, hasSkew: true);
        foreach (var key in Keys)
            cluster.Put(keyspace, key, "old");
        return cluster;
    }

    private static ScanQuery Query(int limit) =>
        new(default, End: null, Timestamp.Zero, limit, Reverse: false, KeysOnly: false, ResumeKey: null);

    private static Task<ScanResult> ReadAsync(
        KeyspaceMap map,
        ScanQuery query,
        CoordinatorContext context,
        IRangeScans ranges
    ) =>
        new ScanPlan(map, query, ReadConsistency.Linearizable, context, ranges)
            .RunAsync(CancellationToken.None)
            .AsTask();

    /// <summary>Reaches the leaders as a transaction does, which always names a reader.</summary>
    private sealed class Leaders(CoordinatingNode node) : IRangeScans
    {
        public ValueTask<ScanResult> ScanAsync(RangeDescriptor range, RangeScan request, Timestamp present)
        {
            var (start, end) = range.Cut(request.Start, request.End);
            request = request with
            {
                Start = start,
                End = end,
                AsOf = request.AsOf.IsZero ? present : request.AsOf,
                Reader = request.Reader ?? new(TransactionId.None, Timestamp.Zero, []),
            };
            return node.Reach.ScanAsync(range.Keyspace, request, TimeSpan.FromSeconds(10), CancellationToken.None);
        }
    }

    private sealed class PagingLeader : IRangeScans
    {
        public static readonly Timestamp Present = new(4711);

        public List<Timestamp> Presents { get; } = [];

        public ValueTask<ScanResult> ScanAsync(RangeDescriptor range, RangeScan request, Timestamp present)
        {
            Presents.Add(present);
            return new(new ScanResult { ReadTimestamp = Present, ResumeKey = "k"u8.ToArray() });
        }
    }
}
