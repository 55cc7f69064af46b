namespace GrainDb.Grains.Node;

/// <summary>
/// Adjusts the minimum size of the thread pool to the number of threads that wait for the disk. Ranges flush on pool
/// threads. The pool replaces blocked threads only slowly, so this class lets it create one more thread for each
/// waiting one at once. A high constant minimum would be worse: when no thread waits, too many are runnable and compete
/// for the processors. On two cores, 32 instead of 2 threads cost a third more processor time for each read and tripled
/// the 99th percentile.
/// </summary>
internal sealed class DiskThreads : IDisposable
{
    /// <summary>At most so many waiting threads are replaced at once.</summary>
    public const int MostReplaced = 32;

    /// <summary>How long the pool keeps the threads that a peak needed.</summary>
    public static readonly TimeSpan Memory = TimeSpan.FromSeconds(5);

    private readonly Action<int> _setMinimum;
    private readonly ITimer _timer;
    private readonly Lock _gate = new();
    private int _idleMinimum;
    private int _waiting;
    private int _extra;
    private int _peak;

    /// <param name="processors">The minimum when no thread waits.</param>
    /// <param name="setMinimum">Sets how many threads the pool creates without delay.</param>
    /// <param name="time">Schedules the end of peaks.</param>
    public DiskThreads(int processors, Action<int> setMinimum, TimeProvider time)
    {
        _idleMinimum = processors;
        _setMinimum = setMinimum;
        _setMinimum(_idleMinimum);
        _timer = time.CreateTimer(static threads => ((DiskThreads)threads!).EndPeak(), this, Memory, Memory);
    }

    /// <summary>The instance for the process's thread pool, which all its nodes share.</summary>
    public static DiskThreads OfProcess { get; } = new(Environment.ProcessorCount, SetPoolMinimum, TimeProvider.System);

    /// <summary>
    /// Raises the minimum when no thread waits, for a host whose own code needs more threads than processors.
    /// </summary>
    public void KeepAtLeast(int threads)
    {
        lock (_gate)
        {
            _idleMinimum = Math.Max(_idleMinimum, threads);
            _setMinimum(_idleMinimum + _extra);
        }
    }

    /// <summary>Announces that the calling thread will wait for the disk. <see cref="Leave"/> must follow.</summary>
    public void Enter()
    {
        var waiting = Math.Min(Interlocked.Increment(ref _waiting), MostReplaced);
        if (waiting > Volatile.Read(ref _peak))
            Raise(waiting);
    }

    /// <summary>Runs work that waits for the disk.</summary>
    public void Run(Action work)
    {
        Enter();
        try
        {
            work();
        }
        finally
        {
            Leave();
        }
    }

    public void Leave() => Interlocked.Decrement(ref _waiting);

    public void Dispose() => _timer.Dispose();

    private void Raise(int waiting)
    {
        lock (_gate)
        {
            _peak = Math.Max(_peak, waiting);
            if (_extra >= _peak)
                return;
            _extra = _peak;
            _setMinimum(_idleMinimum + _extra);
        }
    }

    private void EndPeak()
    {
        lock (_gate)
        {
            if (_extra != _peak)
                _setMinimum(_idleMinimum + (_extra = _peak));
            _peak = Math.Clamp(Volatile.Read(ref _waiting), 0, MostReplaced);
        }
    }

    private static void SetPoolMinimum(int workers)
    {
        ThreadPool.GetMinThreads(out _, out var completionPorts);
        ThreadPool.SetMinThreads(workers, completionPorts);
    }
}
