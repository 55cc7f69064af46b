using System.Collections.Concurrent;
using System.Diagnostics;

namespace GrainDb.Benchmarks.Overload;

/// <summary>
/// Each line of the input asks for a round: its kind, the work and the target of <see cref="OverloadCallers.Of"/>, and
/// two numbers. Each round prints one line. It keeps only counts, because a record of each call would itself overload
/// this process.
/// </summary>
internal static class OverloadRounds
{
    private static readonly TimeSpan InTime = TimeSpan.FromSeconds(1);

    /// <summary>After an overload, calls go on at a third of the capacity for twice this time.</summary>
    private static readonly TimeSpan Recovery = TimeSpan.FromSeconds(3);

    public static async Task RunAsync(string endpoints, string directory, TextReader input, TextWriter output)
    {
        using var callers = new OverloadCallers(endpoints, directory);
        await callers.FillAsync();
        while ((await input.ReadLineAsync())?.Split(' ') is [var kind, var work, var target, var number, var seconds])
        {
            var call = callers.Of(work, target);
            var lasting = TimeSpan.FromSeconds(int.Parse(seconds));
            await output.WriteLineAsync(
                kind switch
                {
                    "closed" => await ClosedAsync(call, int.Parse(number), lasting),
                    "burst" => await BurstAsync(call, int.Parse(number)),
                    _ => await OverloadAsync(call, int.Parse(number), int.Parse(kind), lasting),
                }
            );
        }
    }

    /// <returns>The successes a second, and the failures.</returns>
    private static async Task<string> ClosedAsync(Func<Task<string?>> call, int tasks, TimeSpan lasting)
    {
        var tally = new Tally();
        await Task.WhenAll(Enumerable.Range(0, tasks).Select(_ => RepeatAsync()));
        return $"{tally.Succeeded / tally.Now.TotalSeconds:0} a second; failed: {tally.Failures}";

        async Task RepeatAsync()
        {
            while (tally.Now < lasting)
                await tally.RunAsync(call, tally.Now);
        }
    }

    private static async Task<string> BurstAsync(Func<Task<string?>> call, int calls)
    {
        var tally = new Tally();
        await Task.WhenAll(Enumerable.Range(0, calls).Select(_ => tally.RunAsync(call, tally.Now)));
        return $"{tally.Now.TotalSeconds:0.0} s; failed: {tally.Failures}";
    }

    private static async Task<string> OverloadAsync(Func<Task<string?>> call, int capacity, int times, TimeSpan lasting)
    {
        var (during, recovering, after) = (new Tally(), new Tally(), new Tally());
        await Task.Factory.StartNew(
            () =>
            {
                during.Offer(call, capacity * times, TimeSpan.Zero, lasting);
                recovering.Offer(call, capacity / 3, lasting, Recovery);
                after.Offer(call, capacity / 3, lasting + Recovery, Recovery);
            },
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );
        while (during.UnderWay + recovering.UnderWay + after.UnderWay > 0)
            await Task.Delay(100);
        return $"{during.SucceededInTime / lasting.TotalSeconds / capacity:0.00} of the capacity in time; "
            + $"late: {during.Succeeded - during.SucceededInTime}; "
            + $"failed: {during.Failures}; of these late: {during.FailedLate}; "
            + $"three seconds later: {after.Failures}; "
            + $"the caller began calls up to {during.Behind.TotalSeconds:0.0} s late";
    }

    private sealed class Tally
    {
        private readonly Stopwatch _clock = Stopwatch.StartNew();
        private readonly ConcurrentDictionary<string, int> _failures = new(StringComparer.Ordinal);
        private int _underWay;
        private int _succeeded;
        private int _inTime;
        private int _failedLate;

        public TimeSpan Now => _clock.Elapsed;

        public int UnderWay => Volatile.Read(ref _underWay);

        /// <summary>
        /// If this is long, the caller is overloaded itself, and the round says little about the nodes.
        /// </summary>
        public TimeSpan Behind { get; private set; }

        public int Succeeded => _succeeded;

        public int SucceededInTime => _inTime;

        public int FailedLate => _failedLate;

        public string Failures =>
            _failures.IsEmpty
                ? "none"
                : string.Join(
                    ", ",
                    _failures.OrderByDescending(each => each.Value).Select(each => $"{each.Value} {each.Key}")
                );

        /// <summary>Begins calls on a fixed schedule, however many are under way.</summary>
        public void Offer(Func<Task<string?>> call, int rate, TimeSpan from, TimeSpan lasting)
        {
            for (var number = 0; number < rate * lasting.TotalSeconds; number++)
            {
                var due = from + TimeSpan.FromSeconds((double)number / rate);
                while (Now < due)
                    Thread.Sleep(1);
                if (Now - due > Behind)
                    Behind = Now - due;
                _ = RunAsync(call, due);
            }
        }

        public async Task RunAsync(Func<Task<string?>> call, TimeSpan due)
        {
            Interlocked.Increment(ref _underWay);
            if (await call() is { } failure)
            {
                _failures.AddOrUpdate(failure, 1, (_, count) => count + 1);
                if (Now - due > InTime)
                    Interlocked.Increment(ref _failedLate);
            }
            else
            {
                Interlocked.Increment(ref _succeeded);
                if (Now - due <= InTime)
                    Interlocked.Increment(ref _inTime);
            }

            Interlocked.Decrement(ref _underWay);
        }
    }
}
