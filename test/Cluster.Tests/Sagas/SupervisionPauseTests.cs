using GrainDb.Grains.Sagas;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Cluster.Tests.Sagas;

public sealed class SupervisionPauseTests
{
    private const double MostJitter = 1.25;

    private readonly FakeTimeProvider _time = new();
    private bool _isNeeded;

    /// <summary>A round of a minute would allow nine minutes of pause.</summary>
    [Fact]
    public void After_a_round_on_a_busy_machine_sagas_wait_no_longer_than_the_bound() =>
        Assert.InRange(
            PauseAfter(TimeSpan.FromMinutes(1)),
            SupervisionPause.Most * 0.75,
            SupervisionPause.Most * MostJitter
        );

    [Fact]
    public void After_a_short_round_the_pause_is_short() =>
        Assert.InRange(
            PauseAfter(TimeSpan.FromMilliseconds(1)),
            SupervisionPause.Least * 0.75,
            SupervisionPause.Least * MostJitter
        );

    [Fact]
    public void A_lost_node_ends_the_pause()
    {
        _isNeeded = true;
        Assert.InRange(PauseAfter(TimeSpan.FromMinutes(1)), TimeSpan.Zero, SupervisionPause.Least);
    }

    private TimeSpan PauseAfter(TimeSpan round)
    {
        var step = TimeSpan.FromMilliseconds(100);
        var waiting = new SupervisionPause(_time, () => _isNeeded).WaitAsync(
            round,
            TestContext.Current.CancellationToken
        );
        var passed = TimeSpan.Zero;
        for (; !waiting.IsCompleted && passed < SupervisionPause.Most * 2; passed += step)
            _time.Advance(step);
        return passed;
    }
}
