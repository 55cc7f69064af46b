using GrainDb.Engine.Queries;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Engine.Tests.Queries;

public sealed class FallbackScansTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly FallbackScans _scans;

    // A query that does not want the index again needs only the time.
    public FallbackScansTests() =>
        _scans = new(
            null!,
            new(null!, null!, null!, null!, null!, null!, null!, _time)
            {
                Sizes = null!,
                Memory = null!,
                MaxSortedMatches = 0,
                MissesBeforeChange = 0,
            }
        );

    [Fact]
    public async Task A_query_does_not_spin_through_the_last_millisecond_of_its_wait()
    {
        using var endOfSpin = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        Task<FallbackTurn> WaitAsync(double milliseconds) =>
            _scans.WaitAsync(needed: null, new(_time, TimeSpan.FromMilliseconds(milliseconds)), endOfSpin.Token);
        Assert.Equal(FallbackTurn.Scan, await WaitAsync(100));

        var second = WaitAsync(100.5);
        _time.Advance(TimeSpan.FromMilliseconds(100));

        Assert.Equal(FallbackTurn.TimeIsOver, await second);
    }
}
