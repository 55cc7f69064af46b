using GrainDb.Silo.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Silo.Tests.Hosting;

public sealed class PacedLoggingTests
{
    private static readonly EventId Flood = new(1);

    [Fact]
    public void Of_an_event_that_comes_all_the_time_the_newest_entry_is_written_once_a_pause_with_the_number_left_out()
    {
        var time = new FakeTimeProvider();
        using var written = new FakeLoggerProvider();
        using var paced = new PacedLogging(written, time);
        var logger = paced.CreateLogger("c");
        const int Rounds = 1000;
        for (var i = 1; i <= Rounds; i++)
            Log(logger, Flood, $"range {i} is broken");
        Assert.Equal(PacedLogging.Burst, written.Collector.Count);

        Log(logger, new EventId(2), "other");
        Assert.Equal("other", written.Collector.LatestRecord.Message);

        // Nothing comes any more: what came last must be known all the same.
        time.Advance(PacedLogging.Pause);
        Assert.Equal(
            $"range {Rounds} is broken ({Rounds - PacedLogging.Burst - 1} more like it were left out)",
            written.Collector.LatestRecord.Message
        );
        Assert.Equal(PacedLogging.Burst + 2, written.Collector.Count);

        Log(logger, Flood, "again");
        time.Advance(PacedLogging.Pause);
        Assert.Equal("again", written.Collector.LatestRecord.Message);
    }

    [Fact]
    public void What_waits_for_its_time_is_written_when_the_process_ends()
    {
        using var written = new FakeLoggerProvider();
        var paced = new PacedLogging(written, new FakeTimeProvider());
        var logger = paced.CreateLogger("c");
        for (var i = 0; i < PacedLogging.Burst; i++)
            Log(logger, Flood, "flood");
        Log(logger, Flood, "why it ends");
        Assert.DoesNotContain("why it ends", written.Collector.GetSnapshot().Select(entry => entry.Message));

        paced.Dispose();

        Assert.Equal("why it ends", written.Collector.LatestRecord.Message);
    }

    private static void Log(ILogger logger, EventId id, string text) =>
        logger.Log(LogLevel.Error, id, text, null, static (line, _) => line);
}
