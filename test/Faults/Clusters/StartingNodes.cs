using GrainDb.Faults.Scenarios;

namespace GrainDb.Faults.Clusters;

/// <summary>
/// Slows the load while a process starts. All nodes share the processors, so under the full load a start would take
/// most of a test's time. The failover before it, and the node from the moment at which it is ready, get the full load.
/// Static, because the tests of this program run one at a time.
/// </summary>
internal static class StartingNodes
{
    /// <summary>A start often follows a kill at once, and the others then still elect leaders.</summary>
    private static readonly TimeSpan Failover = TimeSpan.FromSeconds(2);

    /// <summary>A node that is not ready by then waits for something else than a processor.</summary>
    private static readonly TimeSpan LongestStart = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(2);

    private static readonly Lock Gate = new();
    private static volatile Task _starts = Task.CompletedTask;

    public static void Add(GrainDbProcess process)
    {
        if (!Promised.IsMeasured && FaultRun.Duration is null)
            _ = FollowAsync(process);
    }

    /// <summary>A client calls this between two operations.</summary>
    public static Task GiveWayAsync() =>
        _starts.IsCompleted
            ? Task.CompletedTask
            : Task.WhenAny(_starts, Task.Delay(LongestPause * Random.Shared.NextDouble()));

    private static async Task FollowAsync(GrainDbProcess process)
    {
        await Task.Delay(Failover);
        lock (Gate)
            _starts = Task.WhenAll(_starts, Task.WhenAny(process.StartEnded, Task.Delay(LongestStart)));
    }
}
