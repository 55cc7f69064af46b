using System.Diagnostics;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Tests;

public sealed class AssertionTests
{
    [Fact]
    public async Task A_failed_assertion_fails_its_own_seed_and_no_other_even_if_the_exception_is_caught()
    {
        using var bothRun = new Barrier(2);

        var failures = await Task.WhenAll(RunAsync(seed: 1, holds: false), RunAsync(seed: 2, holds: true));

        Assert.Contains("an assertion failed: the promise", Assert.Single(failures[0]), StringComparison.Ordinal);
        Assert.Empty(failures[1]);

        Task<List<string>> RunAsync(int seed, bool holds) =>
            Task.Factory.StartNew(
                () =>
                {
                    var world = new World(seed, Core.Trace.None);
                    var process = new SimulatedProcess(world, "node", world.NewRandom("process"));
                    world.Schedule(TimeSpan.Zero, process, () =>
                    {
                        bothRun.SignalAndWait();
                        _ = Record.Exception(() => Debug.Assert(holds, "the promise"));
                        bothRun.SignalAndWait();
                    });
                    world.RunUntil(() => false, TimeSpan.FromSeconds(1));
                    return world.Failures;
                },
                CancellationToken.None,
                TaskCreationOptions.LongRunning,
                TaskScheduler.Default
            );
    }

    [Fact]
    public void Outside_a_seed_a_failed_assertion_ends_the_process_before_xunit_makes_it_an_exception() =>
        Assert.IsType<DefaultTraceListener>(
            System
                .Diagnostics.Trace.Listeners.Cast<TraceListener>()
                .First(listener => listener is not AssertionListener)
        );
}
