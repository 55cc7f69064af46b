using System.Diagnostics;

namespace GrainDb.Client.Core;

/// <summary>
/// Tells a loop when to give up its thread. A watch that is behind always has its next change at hand, so it never
/// waits, and a few such watches would keep the thread pool from all other work of their process.
/// </summary>
internal sealed class TimeSlice
{
    private static readonly TimeSpan Length = TimeSpan.FromMilliseconds(1);

    private long _began = Stopwatch.GetTimestamp();

    /// <summary>
    /// Call this after a change was delivered, so that it delays none that the loop has waited for.
    /// It continues behind the work that is ready. <c>Task.Run</c> would not do: a thread of the pool puts that into
    /// its own queue, which it serves before the common one.
    /// </summary>
    public async ValueTask YieldIfOverAsync()
    {
        if (Stopwatch.GetElapsedTime(_began) < Length)
            return;
        await Task.Yield();
        _began = Stopwatch.GetTimestamp();
    }
}
