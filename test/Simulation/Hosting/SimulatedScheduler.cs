using GrainDb.Engine.Time;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Hosting;

/// <summary>
/// Runs a node's work as later events. Work on the disk takes its time before it runs, and then none.
/// </summary>
internal sealed class SimulatedScheduler(SimulatedProcess process, Func<TimeSpan> diskTime) : IScheduler
{
    /// <summary>The world's time at which the lane has done all its slices.</summary>
    private long _laneFreeAt;

    /// <summary>It has one thread, and each slice takes as long as a read from the disk.</summary>
    public Lane Lane => field ??= new(RunInTurn, Post);

    public void Schedule(Action work) => process.World.Schedule(diskTime(), process, work);

    public async Task<T> RunAsync<T>(Func<T> work)
    {
        await Task.Yield();
        return work();
    }

    public async Task<T> RunLongAsync<T>(Func<T> work)
    {
        var due = new TaskCompletionSource();
        Schedule(due.SetResult);
        await due.Task;
        return work();
    }

    public void Block(Action work) => work();

    public void Post(Action work) => process.Post(_ => work(), state: null);

    private void RunInTurn(Action slice)
    {
        var now = process.World.Now;
        _laneFreeAt = Math.Max(_laneFreeAt, now) + diskTime().Ticks;
        process.World.Schedule(TimeSpan.FromTicks(_laneFreeAt - now), process, slice);
    }
}
