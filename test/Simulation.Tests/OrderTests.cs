using System.Text;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;
using GrainDb.Simulation.Queries;
using static GrainDb.Simulation.Queries.CalmQueries;

namespace GrainDb.Simulation.Tests;

/// <summary>The limits of orders, their way through an index, and pages in the present.</summary>
public sealed class OrderTests
{
    private const string All = "{'and':[]}",
        Open = "{'path':'$.s','in':['open',0]}",
        ByC = "{'path':'$.c','descending':false}",
        Ranks = "'ranks':{'low':0,'mid':1,'Mid':1,'high':2,'top':-3}",
        Urgent = $"{{'path':'$.p','descending':true,{Ranks}}},{ByC}",
        Fields = "{'path':'$.s'},{'path':'$.p'},{'path':'$.c'}";

    private static readonly string[] Priorities =
        "'low' 'low' 'mid' 'Mid' 'high' 'high' 'top' 'lost' 'zero' 0 2 -3 7 0.5 null true []".Split(' ');

    [Fact, OnlyInCi]
    public void An_index_gives_each_order_whose_first_field_has_ranks_or_another_direction()
    {
        foreach (var seed in Enumerable.Range(Effort.FirstSeed, Effort.Of(3, 40)))
        {
            // No order of this run could be sorted.
            using var calm = new CalmQueries(seed, maxSortedMatches: 0);
            var draw = new RandomQueries(new(seed));
            calm.Write(Enumerable.Range(10, 70).Select(number => ($"k{number}", Document())));
            calm.CreateIndex($"{{'path':'$.s'}},{{'path':'$.p'{Default()}}},{{'path':'$.c'}}");

            for (var count = 0; count < 40; count++)
            {
                var field = $"'path':'$.p'{Default()}";
                var more = draw.Any(
                    All,
                    All,
                    "{'path':'$.c','ne':2}",
                    $"{{{field},'gte':{draw.Any("0", "'l'")}}}",
                    $"{{{field},'in':['high',2,'low','lost',null]}}",
                    $"{{{field},'in':['mid',0,7]}},{{'or':[{{'path':'$.c','lt':2}},{{'path':'$.c','gt':3}}]}}"
                );
                var query = Query(
                    $"{{'and':[{Open},{more}]}}",
                    $"{{{field},{Direction()}{draw.Any("", $",{Ranks}", $",{Ranks}")}}},{{'path':'$.c',{Direction()}}}",
                    draw.Any(1, 3, 10, 100)
                );

                var (wanted, found) = (calm.Expect(query), calm.AskAll(query).SelectMany(KeysOf).ToList());

                Assert.True(
                    wanted.SequenceEqual(found),
                    $"seed {seed}: {Encoding.UTF8.GetString([.. query.Where!, .. query.OrderBy!])} gives "
                        + $"{string.Join(' ', found)}, not {string.Join(' ', wanted)}"
                );
            }

            string? Document() =>
                $"{{'s':{draw.Any("'open'", "'open'", "0", "'done'")},'c':{draw.Any(1, 2, 3, 4, 5)},"
                + $"'{draw.Any("p", "p", "p", "q")}':{draw.Any(Priorities)}}}";

            string Default() => draw.Any("", "", ",'default':'low'", ",'default':'high'", ",'default':1");

            string Direction() => $"'descending':{draw.Any("true", "false")}";
        }
    }

    [Theory]
    [InlineData(Urgent)]
    [InlineData($"{{'path':'$.p','descending':true}},{ByC}")]
    public void A_page_by_an_index_passes_only_its_own_entries(string order)
    {
        using var calm = WithIssues(200, maxSortedMatches: 10);
        calm.CreateIndex(Fields);
        var query = Query(Open, order, limit: 20);

        var pages = calm.AskAll(query);

        Assert.Equal(calm.Expect(query), pages.SelectMany(KeysOf));
        Assert.All(pages, page => Assert.Equal(page.Page.Items.Count, page.Page.Figures.Examined));
    }

    [Fact]
    public void The_limit_of_an_order_counts_its_matches_and_not_the_keys_that_it_passes()
    {
        using var calm = WithIssues(200, maxSortedMatches: 10);
        var (ten, eleven) = (
            Query("{'path':'$.c','lt':10}", ByC, limit: 1),
            Query("{'path':'$.c','lt':11}", ByC, limit: 1)
        );

        Assert.Equal(calm.Expect(ten), calm.AskAll(ten).SelectMany(KeysOf));

        var refusal = Assert.Throws<GrainDbException>(() => calm.Ask(eleven));
        Assert.Equal("index_needed", refusal.Code);
        Assert.Contains("more than 10 matches", refusal.Detail, StringComparison.Ordinal);
    }

    /// <summary>Both ways are longer than the sample by which a query ranks them.</summary>
    [Theory, OnlyInCi, InlineData("a", "b"), InlineData("b", "a")]
    public void An_order_leaves_an_index_with_too_many_keys_for_a_shorter_one(string wide, string narrow)
    {
        using var calm = new CalmQueries(seed: 1, maxSortedMatches: 1200);
        foreach (var numbers in Enumerable.Range(0, 1500).Chunk(500))
            calm.Write(numbers.Select(n => ($"k{n}", (string?)$"{{'s':'open','u':{n / 1100},'c':{n}}}")));
        calm.CreateIndex("{'path':'$.s'}", wide);
        calm.CreateIndex("{'path':'$.u'}", narrow);

        Assert.Equal(narrow, calm.Ask(Query($"{{'and':[{Open},{{'path':'$.u','eq':0}}]}}", ByC, limit: 1)).Index);
    }

    /// <summary>Waiting for a range takes time too, but then no index would help.</summary>
    [Theory, InlineData(100, "index_needed"), InlineData(QueryLimits.MaxSortedMatches, "unavailable")]
    public void An_order_that_runs_out_of_time_needs_an_index_if_it_has_passed_many_keys(int limit, string code)
    {
        using var calm = WithIssues(200, limit, partitions: 24);
        var query = Query("{'path':'$.c','eq':7}", ByC, limit: 1);
        Assert.Single(calm.Ask(query).Page.Items);
        calm.Cluster.Network.HoldsUp = _ => TimeSpan.FromMilliseconds(30);

        var refusal = Assert.Throws<GrainDbException>(() => calm.Ask(query, TimeSpan.FromMilliseconds(600)));

        Assert.Equal(code, refusal.Code);
    }

    [Theory, OnlyInCi]
    [InlineData(null, null)]
    [InlineData(null, Fields)]
    [InlineData(Urgent, null)]
    [InlineData(Urgent, "{'path':'$.s'}")]
    [InlineData(Urgent, Fields)]
    public void A_cursor_goes_on_in_the_present_after_its_snapshot_is_gone(string? order, string? index)
    {
        using var calm = WithIssues(30);
        if (index is not null)
            calm.CreateIndex(index);
        var query = Query(Open, order, limit: 10);
        var pages = calm.AskAll(query);
        var (second, later) = (query with { From = pages[0].Next }, pages.Skip(1).SelectMany(KeysOf).ToList());
        calm.Write((later[0], null), (later[1], "{'s':'done'}"));
        Assert.Equal(later, calm.AskAll(second).SelectMany(KeysOf));
        for (var round = 0; round < 16; round++)
        {
            // An idle range would keep its old versions.
            calm.Write(Enumerable.Range(0, 8).Select(number => ($"other{number}", (string?)"{}")));
            calm.Cluster.Wait(Retention / 4);
        }

        Assert.Equal("snapshot_too_old", Assert.Throws<GrainDbException>(() => calm.Ask(second)).Code);
        calm.Write((later[2], null));

        var rest = calm.AskAll(second with { From = second.From! with { ReadTimestamp = Timestamp.Zero } });

        Assert.Equal(later[3..], rest.SelectMany(KeysOf));
        Assert.Equal(index is not null, rest[0].Index is not null);
    }

    /// <summary>That release sorts an order of two directions, even if an index has its fields.</summary>
    [Fact]
    public void A_cursor_of_release_050_goes_on_sorting()
    {
        using var calm = WithIssues(30);
        var query = Query(Open, $"{{'path':'$.p','descending':true}},{ByC}", limit: 10);
        var sorted = calm.Ask(query).Next!;
        calm.CreateIndex(Fields);
        var old = calm.Ask(query).Next! with { IsSorted = true, ResumeKey = sorted.ResumeKey };

        Assert.Equal(calm.Expect(query).Skip(10), calm.AskAll(query with { From = old }).SelectMany(KeysOf));
    }

    private static CalmQueries WithIssues(
        int count,
        int maxSortedMatches = QueryLimits.MaxSortedMatches,
        int partitions = 2
    )
    {
        var calm = new CalmQueries(seed: 1, maxSortedMatches, partitions);
        calm.Write(
            Enumerable
                .Range(0, count)
                .Select(number =>
                    ($"k{number:000}", (string?)$"{{'s':'open','p':{Priorities[number % 6]},'c':{number}}}")
                )
        );
        return calm;
    }
}
