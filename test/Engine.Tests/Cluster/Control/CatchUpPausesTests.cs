using GrainDb.Engine.Control;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Engine.Tests.Control;

public sealed class CatchUpPausesTests
{
    private static readonly RangeId Range = new(5);

    [Fact]
    public void A_voter_that_takes_nothing_gets_pauses_that_double_and_count_from_the_end_of_the_leader()
    {
        var time = new FakeTimeProvider();
        var pauses = new CatchUpPauses(time);
        Assert.True(pauses.TryBegin(Range, "silo"));

        foreach (var seconds in (int[])[10, 20, 40, 80, 160, 300, 300])
        {
            time.Advance(TimeSpan.FromMinutes(5));
            pauses.Review(isLed: _ => true, lacksRecords: _ => false);
            time.Advance(TimeSpan.FromSeconds(seconds - 1));
            pauses.Review(isLed: _ => false, lacksRecords: _ => true);
            Assert.False(pauses.TryBegin(Range, "silo"));
            time.Advance(TimeSpan.FromSeconds(1));
            Assert.True(pauses.TryBegin(Range, "silo"));
        }
    }

    [Fact]
    public void A_voter_that_has_restarted_or_had_caught_up_waits_for_no_pause()
    {
        var pauses = new CatchUpPauses(new FakeTimeProvider());
        Assert.True(pauses.TryBegin(Range, "silo"));

        Assert.True(pauses.TryBegin(Range, "next silo"));
        pauses.Review(isLed: _ => false, lacksRecords: _ => false);
        Assert.True(pauses.TryBegin(Range, "next silo"));
    }
}
