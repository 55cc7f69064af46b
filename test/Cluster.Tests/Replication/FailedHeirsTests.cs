using GrainDb.Grains.Replicas;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Cluster.Tests.Replication;

public sealed class FailedHeirsTests
{
    private static readonly RangeId Range = new(7);

    private readonly FakeTimeProvider _time = new();

    [Fact]
    public void An_heir_waits_longer_after_each_lost_election_until_it_wins_one()
    {
        var heirs = new FailedHeirs(_time);
        Assert.Equal([5, 10, 20, 40, 80, 120, 120], Enumerable.Range(0, 7).Select(_ => SecondsAfterLosing(heirs)));

        heirs.Note(Range, "us1", isElected: false);
        Assert.False(heirs.MustWait(Range, "us2") || heirs.MustWait(new(8), "us1"));
        heirs.Note(Range, "us1", isElected: true);
        Assert.False(heirs.MustWait(Range, "us1"));
        Assert.Equal(5, SecondsAfterLosing(heirs));
    }

    [Fact]
    public void An_election_that_was_lost_long_ago_does_not_count()
    {
        var heirs = new FailedHeirs(_time);
        SecondsAfterLosing(heirs);
        _time.Advance(TimeSpan.FromMinutes(5));
        Assert.Equal(5, SecondsAfterLosing(heirs));
    }

    private int SecondsAfterLosing(FailedHeirs heirs)
    {
        heirs.Note(Range, "us1", isElected: false);
        var seconds = 0;
        for (; heirs.MustWait(Range, "us1"); seconds++)
            _time.Advance(TimeSpan.FromSeconds(1));
        return seconds;
    }
}
