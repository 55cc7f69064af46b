using System.Text;
using GrainDb.Engine.Queries;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Hosting;
using GrainDb.Simulation.Queries;
using static GrainDb.Simulation.Queries.CalmQueries;

namespace GrainDb.Simulation.Tests;

/// <summary>
/// Which way a query takes if an index has its order, but its matches lie far along that order, or cannot exist.
/// </summary>
public sealed class PlanChoiceTests
{
    /// <summary>A query then samples 10 entries of each index, so all ways of these tests tie at first.</summary>
    private const int Misses = 20;

    private const int Articles = 400;

    private const string Newest = "{'path':'$.c','descending':true}",
        IsOld = "{'path':'$.tags[*]','eq':'old'}";

    [Fact, OnlyInCi]
    public void Each_answer_is_that_of_the_model_whichever_way_its_first_page_takes()
    {
        var (seeds, left, stayed) = (Effort.Of(3, 40), 0, 0);
        foreach (var seed in Enumerable.Range(Effort.FirstSeed, seeds))
        {
            var random = new Random(seed);
            var draw = new RandomQueries(random);
            using var calm = new CalmQueries(seed, draw.Any(15, 1_000, 1_000), draw.Any(0, 2), profile =>
                profile with
                {
                    MissesBeforeChange = draw.Any(2, 4, 8),
                }
            );

            // Tags, groups and keys come in runs along the order, with a few strays.
            calm.Write(
                Enumerable
                    .Range(0, 120)
                    .Select(n =>
                        (
                            $"k{Near(n) / 20}/{n}",
                            (string?)
                                $"{{'c':{n / 3},'d':{n % 2},'g':{Near(n) / 15},'tags':[{Near(n) / 10},{Near(n) / 40}]}}"
                        )
                    )
            );
            calm.CreateIndex("{'path':'$.c'},{'path':'$.d'}", "by-c");
            calm.CreateIndex("{'path':'$.tags[*]'}", "by-tag");
            calm.CreateIndex(draw.Any("{'path':'$.g'}", "{'path':'$.g'},{'path':'$.c'},{'path':'$.d'}"), "by-group");

            for (var count = 0; count < 40; count++)
            {
                var prefix = draw.Any("", "", $"k{random.Next(6)}");
                var query = Query(
                    $"{{'and':[{Condition()},{draw.Any("{'and':[]}", "{'and':[]}", Condition())}]}}",
                    $"{{'path':'$.c',{Direction()}}},{{'path':'$.d',{Direction()}}}",
                    draw.Any(1, 3, 10)
                ) with
                {
                    Prefix = QueriedKeys.Bytes(prefix),
                };
                var wanted = calm.Expect(query).FindAll(key => key.StartsWith(prefix, StringComparison.Ordinal));

                var pages = calm.AskAll(query);

                var found = pages.SelectMany(KeysOf).ToList();
                Assert.True(
                    wanted.SequenceEqual(found),
                    $"seed {seed}: {prefix} {Encoding.UTF8.GetString([.. query.Where!, .. query.OrderBy!])} gives "
                        + $"{string.Join(' ', found)}, not {string.Join(' ', wanted)}"
                );
                Assert.All(pages, page => Assert.Equal(pages[0].Index, page.Index));
                left += pages[0].LeftIndex is null ? 0 : 1;
                stayed += pages[0] is { Index: "by-c", Page.Figures.Examined: > 16 } ? 1 : 0;
            }

            int Near(int number) => random.Next(20) == 0 ? random.Next(120) : number;

            string Direction() => $"'descending':{draw.Any("true", "false")}";

            string Condition() =>
                draw.Any(
                    $"{{'path':'$.tags[*]','eq':{random.Next(12)}}}",
                    $"{{'path':'$.tags[*]','eq':{random.Next(3)}}}",
                    $"{{'path':'$.g','in':[{string.Join(',', random.GetItems([0, 1, 2, 5, 6, 7], random.Next(3)))}]}}",
                    $"{{'path':'$.g','gte':{random.Next(8)}}}",
                    "{'path':'$.d','ne':1}"
                );
        }

        Progress.Exceeds(seeds, left, "first pages that left the ordered index");
        Progress.Exceeds(seeds / 2, stayed, "first pages that went on in it after a pause");
    }

    [Fact]
    public void An_old_tag_is_found_by_its_own_index()
    {
        using var calm = WithArticles();
        calm.CreateIndex("{'path':'$.tags[*]'}", "by-tag");
        var query = Query(IsOld, Newest, limit: 5);

        var pages = calm.AskAll(query);

        Assert.Equal(calm.Expect(query), pages.SelectMany(KeysOf));
        Assert.Equal(("by-c", "by-tag"), (pages[0].LeftIndex, pages[0].Index));
        Assert.InRange(pages[0].Page.Figures.Examined, Misses + 30, (2 * Misses) + 30);

        // Where the matches come first, the index of the order is still the best.
        var oldest = calm.Ask(Query(IsOld, "{'path':'$.c','descending':false}", limit: 5));
        Assert.Equal(("by-c", 5), (oldest.Index, oldest.Page.Figures.Examined));
    }

    [Fact, OnlyInCi]
    public void So_is_a_feed_of_more_authors_than_an_index_can_merge()
    {
        using var calm = WithArticles();
        calm.CreateIndex("{'path':'$.author'},{'path':'$.c'}", "by-author");
        var authors = string.Join(',', Enumerable.Range(0, IndexPlan.MaxMergedSources + 1));
        var query = Query($"{{'path':'$.author','in':[{authors}]}}", Newest, limit: 20);

        var pages = calm.AskAll(query);

        Assert.Equal(calm.Expect(query), pages.SelectMany(KeysOf));
        Assert.Equal(("by-c", "by-author"), (pages[0].LeftIndex, pages[0].Index));
    }

    [Fact, OnlyInCi]
    public void The_few_keys_of_a_longer_prefix_are_scanned()
    {
        using var calm = WithArticles();
        var query = Query("{'and':[]}", Newest, limit: 5) with { Prefix = QueriedKeys.Bytes("k01") };

        var pages = calm.AskAll(query);

        Assert.Equal(calm.Expect(query)[^20..^10], pages.SelectMany(KeysOf));
        Assert.Equal(("by-c", null), (pages[0].LeftIndex, pages[0].Index));
    }

    [Fact, OnlyInCi]
    public void A_page_stays_in_its_order_if_the_other_index_has_too_many_matches_to_sort()
    {
        using var calm = WithArticles(maxSortedMatches: 29);
        calm.CreateIndex("{'path':'$.tags[*]'}", "by-tag");

        AssertStays(calm, calm.Ask(Query(IsOld, Newest, limit: 5)));
    }

    [Fact, OnlyInCi]
    public void A_page_returns_to_its_order_if_the_other_index_is_being_built()
    {
        using var calm = WithArticles(indexBatch: 1);
        calm.BeginIndex("{'path':'$.tags[*]'}", "by-tag");
        var index = calm.Cluster.Catalog.Indexes.Values.Single(each => each.Definition.Name == "by-tag");

        // With fewer entries than the sample, the query would try that index first.
        for (var entries = 0; entries < 30; calm.Cluster.Wait(TimeSpan.FromMilliseconds(20)))
            calm.Cluster.Insist("a scan of the entries", async node =>
                entries = (await node.ScanAllAsync(index.Entries, calm.Cluster.Profile.CallTimeout, Timestamp.Zero))
                    .Items
                    .Count
            );

        AssertStays(calm, calm.Ask(Query(IsOld, Newest, limit: 5)));
    }

    [Fact, OnlyInCi]
    public void A_page_returns_to_its_order_if_the_other_index_takes_too_long()
    {
        using var calm = WithArticles();
        calm.CreateIndex("{'path':'$.tags[*]'}", "by-tag");
        var index = calm.Cluster.Catalog.Indexes.Values.Single(each => each.Definition.Name == "by-tag");
        var entries = index.FindEntries(calm.Cluster.Catalog)!.Ranges[0].Id;

        // Samples and counts name no snapshot, so only the sort is held up, unless it runs on the node of the entries.
        calm.Cluster.Network.HoldsUp = message =>
            message.Content switch
            {
                ReplicaScan { Scan.AsOf.IsZero: false } call when call.Range == entries => TimeSpan.FromMinutes(1),
                RangeMessage { Content: RangeScan { AsOf.IsZero: false } } call when call.Range == entries =>
                    TimeSpan.FromMinutes(1),
                _ => TimeSpan.Zero,
            };
        var query = Query(IsOld, Newest, limit: 5);

        var lists = Enumerable.Range(0, 6).Select(_ => AskUntilFull()).ToList();

        Assert.All(lists, pages => Assert.Equal(calm.Expect(query).Take(5), pages.SelectMany(KeysOf).Take(5)));
        Assert.Contains("by-c", lists.Select(pages => pages[0].Index));

        List<QueryResult> AskUntilFull()
        {
            List<QueryResult> pages = [calm.Ask(query)];
            while (pages.Sum(page => page.Page.Items.Count) < query.Limit)
                pages.Add(calm.Ask(query with { From = pages[^1].Next! }));
            return pages;
        }
    }

    [Fact, OnlyInCi]
    public void A_scan_of_the_prefix_that_hangs_leaves_most_of_the_time_to_the_caller()
    {
        using var calm = WithArticles();
        calm.Cluster.Network.HoldsUp = message =>
            message.Content is RangeMessage { Content: RangeScan { Values: not null } }
                ? TimeSpan.FromMinutes(1)
                : TimeSpan.Zero;
        var query = Query("{'and':[]}", Newest, limit: 5) with { Prefix = QueriedKeys.Bytes("k01") };
        var (timeout, indexes) = (TimeSpan.FromSeconds(8), new List<string?>());

        // The node that has the keys sends no message, and so is not held up.
        foreach (var node in calm.Cluster.Running.ToList())
        {
            var began = calm.Cluster.World.Elapsed;
            indexes.Add(calm.Ask(query, timeout, node).Index);
            Assert.InRange(calm.Cluster.World.Elapsed - began, TimeSpan.Zero, timeout / 2);
        }

        Assert.Contains("by-c", indexes);
    }

    [Fact, OnlyInCi]
    public void Matches_that_are_spread_evenly_stay_in_the_order_if_the_page_is_full_sooner_there()
    {
        using var calm = WithArticles();
        calm.CreateIndex("{'path':'$.group'}", "by-group");

        var page = calm.Ask(Query("{'path':'$.group','eq':0}", Newest, limit: 10));

        Assert.Equal(("by-c", 50), (page.Index, page.Page.Figures.Examined));
    }

    [Fact, OnlyInCi]
    public void A_few_early_matches_do_not_keep_a_page_in_its_order()
    {
        using var calm = WithArticles();
        calm.CreateIndex("{'path':'$.tags[*]'}", "by-tag");
        calm.Write(("new1", "{'c':1001,'tags':['old']}"), ("new2", "{'c':1002,'tags':['old']}"));

        var page = calm.Ask(Query(IsOld, Newest, limit: 3));

        Assert.Equal(["new2", "new1", "k029"], KeysOf(page));
        Assert.Equal(("by-c", "by-tag"), (page.LeftIndex, page.Index));
        Assert.InRange(page.Page.Figures.Examined, (2 * Misses) + 32, (3 * Misses) + 32);
    }

    [Fact, OnlyInCi]
    public void The_other_index_shows_the_writes_that_its_entries_still_lack()
    {
        using var calm = WithArticles();
        calm.CreateIndex("{'path':'$.tags[*]'}", "by-tag");
        var (query, node) = (Query(IsOld, Newest, limit: 5), calm.Cluster.Running.First());
        var entriesAt = calm.Ask(query, at: node).Next!.EntriesAt;

        calm.Write(("k029", "{'c':29,'tags':['new']}"), ("k010", null));
        Assert.Equal(entriesAt, AskAndCheck().Next!.EntriesAt);

        calm.Write(("k100", "{'c':100,'tags':['old']}"));
        Assert.NotEqual(entriesAt, AskAndCheck().Next!.EntriesAt);

        QueryResult AskAndCheck()
        {
            var first = calm.Ask(query, at: node);
            Assert.Equal(("by-c", "by-tag"), (first.LeftIndex, first.Index));
            var pages = calm.AskAll(query with { From = first.Next }).Prepend(first);
            Assert.Equal(calm.Expect(query), pages.SelectMany(KeysOf));
            return first;
        }
    }

    [Theory]
    [InlineData(2_000, 0, 20, 8_000)]
    [InlineData(64_000, 0, 20, 256_000)]
    [InlineData(2_000, 1, 20, 8_000)]
    [InlineData(2_000, 5, 20, 6_015)]
    [InlineData(2_000, 19, 20, 2_000)]
    [InlineData(64_000, 0, 1_000, 16_000)]
    public void Another_way_must_be_short_beside_the_rest_of_the_page_and_for_all_pages_of_an_export(
        int misses,
        int matches,
        int limit,
        int keys
    ) => Assert.Equal(keys, OrderedSearch.LongestWay(misses, matches, limit));

    [Theory, InlineData(0), InlineData(2)]
    public void A_condition_that_cannot_hold_examines_nothing_and_still_has_a_snapshot(int partitions)
    {
        using var calm = new CalmQueries(seed: 1, partitions: partitions);
        calm.Write(("a", "{'c':1}"), ("b", "{'c':2}"));
        var written = calm.Ask(Query("{'and':[]}", order: null, limit: 5)).Page.Items[0].Version;
        string[] conditions =
        [
            "{'or':[]}",
            "{'path':'$.c','in':[]}",
            "{'and':[{'path':'$.c','gt':0},{'or':[]}]}",
            "{'or':[{'not':{'and':[]}},{'path':'$.tags','any':{'or':[]}}]}",
        ];

        foreach (var query in conditions.Select(where => Query(where, order: null, limit: 1)))
        {
            foreach (var form in new[] { query, query with { CountOnly = true }, query with { AsOf = written } })
            {
                var (page, next, _) = calm.Ask(form);
                Assert.Equal((0, default(QueryFigures), null), (page.Items.Count, page.Figures, next));
                Assert.True(form.AsOf.IsZero ? page.ReadTimestamp >= written : page.ReadTimestamp == written);
            }
        }

        Assert.Equal(2, calm.Ask(Query("{'not':{'or':[]}}", order: null, limit: 5)).Page.Items.Count);
        var elsewhere = Query("{'or':[]}", Newest, limit: 1) with { Keyspace = "missing" };
        Assert.Equal("keyspace_not_found", Assert.Throws<GrainDbException>(() => calm.Ask(elsewhere)).Code);
    }

    /// <summary>It has passed each newer article once, and so has gone on where it had paused.</summary>
    private static void AssertStays(CalmQueries calm, QueryResult page)
    {
        Assert.Equal(calm.Expect(Query(IsOld, Newest, limit: 5)).Take(5), KeysOf(page));
        Assert.Equal(("by-c", Articles - 25), (page.Index, page.Page.Figures.Examined));
    }

    /// <summary>The oldest 30 have the tag, each has an author of its own, and five groups take turns.</summary>
    private static CalmQueries WithArticles(int maxSortedMatches = QueryLimits.MaxSortedMatches, int indexBatch = 100)
    {
        var calm = new CalmQueries(seed: 1, maxSortedMatches, partitions: 0, profile =>
            profile with
            {
                MissesBeforeChange = Misses,
                IndexBatch = indexBatch,
            }
        );
        calm.Write(
            Enumerable
                .Range(0, Articles)
                .Select(n =>
                    (
                        $"k{n:000}",
                        (string?)$"{{'c':{n},'author':{n},'group':{n % 5},'tags':['{(n < 30 ? "old" : "new")}']}}"
                    )
                )
        );
        calm.CreateIndex("{'path':'$.c'}", "by-c");
        return calm;
    }
}
