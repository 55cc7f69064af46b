using System.Diagnostics;
using System.Globalization;
using GrainDb.Client;
using GrainDb.Faults.Scenarios;

namespace GrainDb.Faults.Containment;

/// <summary>
/// Sends calls that cannot be answered, beside calls that can. Both come on a schedule, and wait for no response.
/// </summary>
/// <param name="who">The caller, for the report.</param>
/// <param name="stuck">Makes a call that waits in vain.</param>
/// <param name="sound">Makes a call that must succeed.</param>
internal sealed class WaitingCalls(string who, Func<Task> stuck, Func<Task> sound)
{
    private const int SoundRate = 50;

    private static readonly int StuckRate = int.Parse(
        Environment.GetEnvironmentVariable("GRAINDB_FAULTS_CALLS") ?? "500",
        CultureInfo.InvariantCulture
    );

    /// <summary>Twice the time limit of a call, so that the first ones fail while further ones come.</summary>
    private static readonly TimeSpan Duration = FaultRun.Duration ?? TimeSpan.FromSeconds(20);

    /// <param name="harm">Runs after the usual latency has been measured; null if the harm is done already.</param>
    public async Task AssertAsync(Action? harm = null)
    {
        await OfferAsync(sound, 4 * SoundRate, Duration / 4); // compiles the code
        var usual = await OfferAsync(sound, SoundRate, Duration / 4);
        harm?.Invoke();
        var pausedBefore = GC.GetTotalPauseDuration();
        var waiting = OfferAsync(stuck, StuckRate, Duration);
        var beside = await OfferAsync(sound, SoundRate, Duration);
        var paused = GC.GetTotalPauseDuration() - pausedBefore;
        var waited = await waiting;

        Report.Say(
            $"{who}: p99 {P99(beside):0.0} ms beside {waited.Length} calls that wait, and {P99(usual):0.0} ms "
                + $"without them: {P99(beside) / P99(usual):0.0} times. "
                + $"The caller's garbage collector has paused it for {paused / Duration:P1} of the time"
        );
        var failures = beside.Select(call => call.Failure).OfType<string>().ToList();
        Assert.True(failures is [], $"{who}: {failures.Count} calls failed:\n{string.Join('\n', failures.Take(5))}");
        Assert.True(waited.Count(call => call.Failure is null) < waited.Length / 10, $"{who}: the calls do not wait");
    }

    private static double P99(Ended[] calls) =>
        calls.Select(call => call.Took.TotalMilliseconds).Order().ElementAt(calls.Length * 99 / 100);

    private static async Task<Ended[]> OfferAsync(Func<Task> call, int rate, TimeSpan duration)
    {
        var token = TestContext.Current.CancellationToken;
        var calls = new List<Task<Ended>>();
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(2));
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < duration; await timer.WaitForNextTickAsync(token))
        {
            while (calls.Count < clock.Elapsed.TotalSeconds * rate)
                calls.Add(TimeAsync(call));
        }

        return await Task.WhenAll(calls).WaitAsync(Hanging.Limit, token);
    }

    private static async Task<Ended> TimeAsync(Func<Task> call)
    {
        var began = Stopwatch.GetTimestamp();
        try
        {
            await call();
            return new(Stopwatch.GetElapsedTime(began), Failure: null);
        }
        catch (Exception exception) when (exception is GrainDbException or HttpRequestException)
        {
            return new(Stopwatch.GetElapsedTime(began), exception.Message);
        }
    }

    private readonly record struct Ended(TimeSpan Took, string? Failure);
}
