using GrainDb.Engine.Time;

namespace GrainDb.Engine.Tests.Time;

public sealed class BackoffTests
{
    private static readonly Backoff Pauses = new(TimeSpan.FromMilliseconds(10), TimeSpan.FromMilliseconds(50));

    [Fact]
    public void Pauses_grow_up_to_the_longest() =>
        Assert.Equal(
            [10, 20, 40, 50, 50],
            new[] { 1, 2, 3, 4, int.MaxValue }.Select(failed => Pauses.After(failed).TotalMilliseconds)
        );

    [Theory]
    [InlineData(0, 5)]
    [InlineData(0.5, 7.5)]
    [InlineData(1, 10)]
    public void Chance_shortens_a_pause_by_up_to_a_half(double random, double pause) =>
        Assert.Equal(pause, Pauses.After(1, random).TotalMilliseconds);
}
