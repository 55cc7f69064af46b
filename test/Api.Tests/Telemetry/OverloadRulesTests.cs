using GrainDb.Api.Errors;
using GrainDb.Shared.Admission;

namespace GrainDb.Api.Tests.Telemetry;

/// <summary>The decisions of <c>ConcurrencyLimit</c> and <c>OverloadDetector</c>.</summary>
public sealed class OverloadRulesTests
{
    [Theory]
    [InlineData(600, 2)]
    [InlineData(600, 4)]
    [InlineData(13_600, 2)]
    [InlineData(13_600, 4)]
    public void Under_overload_the_capacity_succeeds_in_time_and_the_refusals_end_with_it(int capacity, int times)
    {
        var model = new LoadModel(capacity);

        model.Offer(times * capacity, seconds: 20);

        Assert.InRange(model.InTime, 18 * capacity, 20 * capacity);
        Assert.NotEqual(0, model.Refused);
        model.Offer(capacity / 2, seconds: 3);
        model.Begin(1000);
        model.Offer(capacity / 2, seconds: 5);
        Assert.Equal((0, 0), (model.Refused, model.Waiting));
    }

    [Fact]
    public void Under_overload_calls_are_in_time_although_the_least_limit_takes_more_than_a_second()
    {
        var model = new LoadModel(capacity: 50);
        model.Offer(200, seconds: 10);

        model.Offer(200, seconds: 10);

        Assert.InRange(model.InTime, 490, 510);
        model.Offer(10, seconds: 3);
        model.Begin(LoadModel.Least);
        model.Offer(0, seconds: 1);
        Assert.Equal((0, 0), (model.Refused, model.Waiting));
    }

    [Fact]
    public void Callers_who_keep_the_cluster_busy_do_not_make_the_limit_grow_when_an_overload_follows()
    {
        var model = new LoadModel(capacity: 150);
        model.Repeat(2, seconds: 5);
        model.Repeat(45, seconds: 20);

        for (var second = 0; second < 5; second++)
        {
            model.Offer(600, seconds: 1);
            Assert.InRange(model.Running, LoadModel.Least / 4, LoadModel.Least);
        }
    }

    [Fact]
    public void A_slight_overload_is_noticed_too()
    {
        var model = new LoadModel(capacity: 1000);
        model.Offer(1100, seconds: 20);

        model.Offer(1100, seconds: 10);

        Assert.InRange(model.InTime, 9900, 10_100);
    }

    [Fact]
    public void An_overload_of_a_slow_cluster_is_noticed_before_a_thousand_calls_wait()
    {
        var model = new LoadModel(capacity: 200);

        model.Offer(400, seconds: 4);

        Assert.NotEqual(0, model.Refused);
    }

    [Theory]
    [InlineData(80)]
    [InlineData(400)]
    public void A_thousand_callers_who_are_far_away_all_have_their_calls_under_way(int way)
    {
        var model = new LoadModel(capacity: 20_000) { Way = way };
        model.Repeat(1000, seconds: 3);

        model.Repeat(1000, seconds: 2);

        Assert.InRange(model.InTime, 0.95 * 2000 * 1000 / way, double.MaxValue);
    }

    [Theory]
    [InlineData(2)]
    [InlineData(10)]
    public void Far_calls_beside_near_ones_are_no_overload(int nearEvery)
    {
        var model = new LoadModel(capacity: 20_000) { Way = 250, NearEvery = nearEvery };
        model.Repeat(500, seconds: 10);

        model.Repeat(500, seconds: 2);

        Assert.Equal((0, 0), (model.Refused, model.Waiting));
    }

    [Fact]
    public void The_limit_recovers_when_the_way_gets_longer_under_load()
    {
        var model = new LoadModel(capacity: 20_000);
        model.Repeat(500, seconds: 2);

        model.Way = 250;
        model.Repeat(500, seconds: 20);

        Assert.Equal(0, model.Waiting);
    }

    [Fact]
    public void A_thousand_callers_are_never_refused_however_slow_the_cluster_is()
    {
        var model = new LoadModel(capacity: 200);

        model.Repeat(1000, seconds: 30);

        Assert.Equal(0, model.Refused);
        Assert.InRange(model.Running, LoadModel.Least, 2 * LoadModel.Least);
    }

    [Fact]
    public void A_burst_is_not_refused()
    {
        var model = new LoadModel(capacity: 600);
        model.Begin(4000);

        model.Offer(100, seconds: 10);

        Assert.Equal((0, 0), (model.Refused, model.Waiting));
    }

    [Theory]
    [InlineData(100)]
    [InlineData(2000)]
    public void A_stall_and_its_backlog_are_no_overload(int milliseconds)
    {
        var model = new LoadModel(capacity: 2000);
        model.Offer(1500, seconds: 2);

        model.Stall(milliseconds);
        model.Offer(1500, seconds: 15);

        Assert.Equal((0, 0), (model.Refused, model.Waiting));
    }

    [Fact]
    public void Calls_that_get_no_answer_make_room_for_others()
    {
        var model = new LoadModel(capacity: 2000);
        model.Stall(60_000);
        model.Begin(1000);

        model.Offer(0, seconds: 1);

        Assert.Equal(0, model.Waiting);
    }

    [Theory]
    [InlineData(80, 2, 1, 300)]
    [InlineData(500, 2, 1, 300)]
    [InlineData(500, 20, 1, 300)]
    [InlineData(500, 200, 1, 0)]
    [InlineData(500, 200, 80, 300)]
    [InlineData(500, 2000, 1, 0)]
    public void Calls_that_wait_for_a_range_keep_no_others_out(int stuckRate, int rate, int way, int firstWait)
    {
        var model = new LoadModel(capacity: 20_000) { Way = way };
        model.Offer(rate, seconds: 10);

        model.StuckRate = stuckRate;
        model.Offer(rate, seconds: 15);

        Assert.Equal(0, model.Refused);
        Assert.InRange(model.LongestWait, 0, firstWait);
        model.Offer(rate, seconds: 30);
        Assert.Equal((0, 0), (model.Refused, model.LongestWait));
    }

    [Theory]
    [InlineData(ErrorCode.Unavailable)]
    [InlineData(ErrorCode.RangeMoved)]
    [InlineData(ErrorCode.RegionUnreachable)]
    [InlineData(ErrorCode.MemoryFull)]
    [InlineData(ErrorCode.OutcomeUnknown)]
    [InlineData(ErrorCode.LevelNotReached)]
    [InlineData(ErrorCode.IndexNotReady)]
    public void A_wait_in_vain_says_nothing_about_the_load(ErrorCode code) =>
        Assert.Equal(Ending.Inconclusive, Endings.Of(ErrorTable.Of(code).Name));

    [Fact]
    public void Slow_calls_that_end_together_are_not_stalled_in_between()
    {
        var limit = new ConcurrencyLimit(least: 64);
        var tickets = Enumerable.Range(0, 64).Select(_ => limit.Begin(TimeSpan.Zero)).ToList();
        var second = TimeSpan.FromSeconds(1);
        foreach (var ticket in tickets)
        {
            limit.End(ticket, second, Ending.Failed, waited: TimeSpan.Zero);
            limit.Begin(second);
        }

        Assert.All(Enumerable.Range(0, 20), _ => Assert.False(limit.Tick()));
        Assert.False(limit.HasRoom);
    }

    [Fact]
    public void Queries_that_wait_for_their_index_are_no_overload()
    {
        var model = new LoadModel(capacity: 2000);
        model.Offer(1000, seconds: 2);

        model.IndexWait = 2000;
        model.Offer(1000, seconds: 20);

        Assert.Equal((0, 0), (model.Refused, model.Waiting));
    }

    [Fact]
    public void A_wait_for_the_index_does_not_excuse_a_query_that_was_slow_besides()
    {
        var model = new LoadModel(capacity: 600);
        model.Offer(100, seconds: 2);

        model.IndexWait = 200;
        model.Offer(2400, seconds: 10);

        Assert.InRange(model.Running, LoadModel.Least, 160);
    }

    [Fact]
    public void The_room_that_a_stall_has_made_is_gone_before_a_later_overload()
    {
        var model = new LoadModel(capacity: 600) { IndexWait = 2000 };
        model.Offer(500, seconds: 5);
        model.IndexWait = 0;
        model.Offer(10, seconds: 10);

        model.Begin(1000);
        model.Offer(0, seconds: 1);

        Assert.InRange(model.Running, LoadModel.Least, 2 * LoadModel.Least);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(400, true)]
    public void Connections_that_pile_up_show_an_overload_before_any_call_has_waited_long(int step, bool isOverloaded)
    {
        var detector = new OverloadDetector();

        for (var tick = 1; tick <= 6; tick++)
            detector.Tick(calls: 400 * tick, connections: step * tick, longestWait: TimeSpan.Zero, isStalled: false);

        Assert.Equal(isOverloaded, detector.IsOverloaded);
    }

    [Fact]
    public void A_rise_counts_from_its_third_step_until_the_number_of_calls_is_steady()
    {
        var detector = new OverloadDetector();
        int[] calls = [100, 100, 200, 200, 300, 300, .. Enumerable.Repeat(300, 10)];

        var rising = Array.ConvertAll(calls, each =>
        {
            detector.Tick(each, connections: 0, longestWait: TimeSpan.Zero, isStalled: false);
            return detector.IsRising;
        });

        Assert.Equal([.. new bool[5], .. Enumerable.Repeat(true, 10), false], rising);
    }
}
