using GrainDb.Cli.Printing;
using GrainDb.Client.Core.Queries;

namespace GrainDb.Client.Tests;

public sealed class BuildProgressTests
{
    [Theory]
    [InlineData(new long[] { 0, 50, 150, 250 }, 200, new[] { 0.25, 0.75, 1 })]
    [InlineData(new long[] { 50, 150 }, -1, new[] { 1.0 })]
    [InlineData(new long[] { 0, 0 }, 200, new[] { 1.0 })]
    public async Task A_build_reports_its_share_if_it_knows_it_and_one_only_at_its_end(
        long[] passed,
        long keys,
        double[] expected
    )
    {
        var (answers, shares) = (new Queue<long>(passed), new List<double>());

        await IndexBuild.WaitAsync(
            () => Task.FromResult(answers.TryDequeue(out var next) ? next : default(long?)),
            new(shares.Add, _ => keys < 0 ? Task.FromException<long>(new IOException()) : Task.FromResult(keys)),
            new Hurried(),
            TestContext.Current.CancellationToken
        );

        Assert.Equal(expected, shares);
    }

    [Theory]
    [InlineData(10, 0, 0.25, ", 30 s left")]
    [InlineData(60, 0.5, 0.6, ", 4 min left")]
    [InlineData(0.5, 0, 0.25, "")]
    [InlineData(10, 0.25, 0.25, "")]
    public void The_time_that_remains_follows_the_rate_since_the_first_look(
        double seconds,
        double from,
        double to,
        string expected
    ) => Assert.Equal(expected, Progress.Forecast(TimeSpan.FromSeconds(seconds), from, to));

    /// <summary>Each look at this clock is a second later, so the build is long enough for a count at once.</summary>
    private sealed class Hurried : TimeProvider
    {
        private long _seconds;

        public override long TimestampFrequency => 1;

        public override long GetTimestamp() => _seconds++;
    }
}
