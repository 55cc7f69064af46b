using System.Collections.Concurrent;
using GrainDb.Engine.Time;

namespace GrainDb.Grains.Node;

/// <summary>Runs the engine's work on the threads of the process.</summary>
internal sealed class PoolScheduler : IScheduler
{
    /// <summary>The lane has one thread for so many processors, which leaves the others to the requests.</summary>
    private const int ProcessorsPerLaneThread = 2;

    /// <summary>The threads keep the usual priority, because requests wait for the gates that they hold.</summary>
    private PoolScheduler()
    {
        var slices = new BlockingCollection<Action>();
        Lane = new(slices.Add, Post);
        for (var count = 0; count < Math.Max(1, Environment.ProcessorCount / ProcessorsPerLaneThread); count++)
            new Thread(RunSlices) { IsBackground = true, Name = "graindb lane" }.UnsafeStart();

        void RunSlices()
        {
            foreach (var slice in slices.GetConsumingEnumerable())
                slice();
        }
    }

    public static PoolScheduler Instance { get; } = new();

    public Lane Lane { get; }

    public void Schedule(Action work) =>
        ThreadPool.UnsafeQueueUserWorkItem(static run => run(), work, preferLocal: false);

    public Task<T> RunAsync<T>(Func<T> work) => Task.Run(work);

    public Task<T> BeginAsync<T>(Func<Task<T>> work) =>
        Thread.CurrentThread.IsThreadPoolThread
        && TaskScheduler.Current == TaskScheduler.Default
        && SynchronizationContext.Current is null
            ? work()
            : Task.Run(work);

    public Task<T> RunLongAsync<T>(Func<T> work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    public void Block(Action work) => DiskThreads.OfProcess.Run(work);

    public void Post(Action work) => Schedule(work);

    public void GiveWay() => Thread.Yield();
}
