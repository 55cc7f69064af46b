using GrainDb.Engine.Leases;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Leases;

namespace GrainDb.Engine.Tests.Leases;

/// <summary>What outages do to the end of a lease that nobody renews. All times are seconds.</summary>
public sealed class LeaseReaperTests
{
    [Fact]
    public void Stalls_that_recur_within_the_ttl_postpone_the_end_only_by_their_length()
    {
        int[] stalls = [1_000, 2_000, 3_000, 4_000, 5_000, 6_000, 7_000];

        var end = EndOf(timeToLive: 3_600, standsStill: now => stalls.Any(from => now > from && now < from + 2));

        Assert.Equal(3_606, end);
    }

    [Theory]
    [InlineData(3_600, 100, 5_100, 8_600)] // the rest of its ttl
    [InlineData(3_600, 3_599, 3_700, 3_710)] // the longest grace
    [InlineData(5, 4, 20, 25)] // its whole ttl
    public void An_outage_does_not_count_and_a_grace_follows_it(int timeToLive, int from, int until, int end)
    {
        Assert.Equal(end, EndOf(timeToLive, standsStill: now => now > from && now < until));
        Assert.Equal(end, EndOf(timeToLive, lacksQuorum: now => now > from && now < until));
    }

    [Fact]
    public void The_ttl_counts_from_the_first_round_in_which_the_range_takes_renewals() =>
        Assert.Equal(90, EndOf(timeToLive: 60, lacksQuorum: now => now < 30));

    [Theory]
    [InlineData(3_000, 600)] // the rest of its ttl
    [InlineData(3_599, 10)] // the grace
    [InlineData(3_607, 3)] // the rest of the grace
    public void A_reaper_goes_on_from_the_age_that_its_predecessor_has_logged(int age, int end) =>
        Assert.Equal(end, EndOf(timeToLive: 3_600, age: age));

    [Fact]
    public void Outages_that_recur_within_the_grace_add_one_grace_in_all() =>
        Assert.Equal(58, EndOf(timeToLive: 20, lacksQuorum: now => now % 8 > 4));

    /// <summary>Runs a reaper that learns of the lease at 0. Null if the lease lives two hours too long.</summary>
    private static double? EndOf(
        int timeToLive,
        Func<double, bool>? standsStill = null,
        Func<double, bool>? lacksQuorum = null,
        int age = 0
    )
    {
        var reaper = new LeaseReaper();
        var lease = LeaseRows.Of("leases", LeaseId.New(region: null, TimeSpan.FromSeconds(timeToLive), secret: 1));
        reaper.NoteRenewal(lease, Timestamp.Zero.Next, TimeSpan.Zero, TimeSpan.FromSeconds(age));
        for (var now = TimeSpan.Zero; now.TotalSeconds < timeToLive + 7_200; now += ReaperDriver.Interval)
        {
            if (lacksQuorum?.Invoke(now.TotalSeconds) == true)
                reaper.NoteOutage();
            else if (standsStill?.Invoke(now.TotalSeconds) != true && reaper.Look(now).Count > 0)
                return now.TotalSeconds;
        }

        return null;
    }
}
