using System.Diagnostics;
using GrainDb.Client;

namespace GrainDb.Benchmarks.Client;

/// <summary>Measures on a running database how long a lock takes from one holder to the next.</summary>
internal static class LockFigures
{
    private const int WarmUpTurns = 100;

    /// <summary>So long that the losers of the last turn wait in the feed again.</summary>
    private static readonly TimeSpan Hold = TimeSpan.FromMilliseconds(50);

    public static async Task RunAsync(string endpoints, int turns, TextWriter output)
    {
        output.WriteLine($"{turns} turns, each holder with a client of its own");
        output.WriteLine($"taking a free lock: {Describe(await TakeFreeAsync(endpoints, turns))}");
        foreach (var waiters in (int[])[1, 7])
            output.WriteLine(
                $"from a release to the next holder, {waiters} waiting: "
                    + Describe(await HandOverAsync(endpoints, waiters, turns))
            );
    }

    private static async Task<List<TimeSpan>> TakeFreeAsync(string endpoints, int turns)
    {
        using var db = new GrainDbClient(endpoints);
        var times = new List<TimeSpan>();
        while (times.Count < WarmUpTurns + turns)
        {
            var began = Stopwatch.GetTimestamp();
            await using var held = await db.Keyspace("default").LockAsync("lock-figures", "holder");
            times.Add(Stopwatch.GetElapsedTime(began));
        }

        return times;
    }

    /// <summary>Counts from the call of <c>DisposeAsync</c> to the return of another's <c>LockAsync</c>.</summary>
    private static async Task<List<TimeSpan>> HandOverAsync(string endpoints, int waiters, int turns)
    {
        var times = new List<TimeSpan>();
        long? releasedAt = null;
        var nextHolder = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await Task.WhenAll(Enumerable.Range(0, waiters + 1).Select(_ => CompeteAsync()));
        return times;

        // The lock itself guards the variables above.
        async Task CompeteAsync()
        {
            using var db = new GrainDbClient(endpoints);
            while (true)
            {
                Task taken;
                await using (await db.Keyspace("default").LockAsync("lock-figures", "holder"))
                {
                    nextHolder.TrySetResult();
                    if (times.Count == WarmUpTurns + turns)
                        return;
                    if (releasedAt is { } released)
                        times.Add(Stopwatch.GetElapsedTime(released));
                    await Task.Delay(Hold);
                    nextHolder = new(TaskCreationOptions.RunContinuationsAsynchronously);
                    taken = nextHolder.Task;
                    releasedAt = Stopwatch.GetTimestamp();
                }

                // Else the last holder could take the lock again, without the way through the feed.
                await taken;
            }
        }
    }

    private static string Describe(List<TimeSpan> times)
    {
        var sorted = times.Skip(WarmUpTurns).Select(time => time.TotalMilliseconds).Order().ToList();
        return $"median {sorted[sorted.Count / 2]:0.0} ms, p99 {sorted[sorted.Count * 99 / 100]:0.0} ms";
    }
}
