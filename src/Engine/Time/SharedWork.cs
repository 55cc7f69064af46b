namespace GrainDb.Engine.Time;

/// <summary>
/// Work that runs once for all who asked for it before it began. It goes to the end of the host's queue, so a busy node
/// shares each run among more callers, and an idle one waits for nobody. Runs may overlap. Thread-safe.
/// </summary>
internal sealed class SharedWork
{
    [ThreadStatic]
    private static List<SharedWork>? _gathered;

    [ThreadStatic]
    private static int _gatherings;

    private readonly Action<Action> _schedule;
    private readonly Action _run;
    private int _isScheduled;

    public SharedWork(Action<Action> schedule, Action work, Action? giveWay = null)
    {
        _schedule = schedule;
        _run = () =>
        {
            giveWay?.Invoke();
            Interlocked.Exchange(ref _isScheduled, 0);
            work();
        };
    }

    /// <summary>
    /// Holds this thread's requests back until the result is disposed. Otherwise an idle thread would run the work for
    /// the first of many. The caller must not block meanwhile.
    /// </summary>
    public static Gathering Gather()
    {
        _gatherings++;
        return default;
    }

    /// <summary>If memory runs out, the work waits for the next request.</summary>
    public void Request()
    {
        try
        {
            if (_gatherings == 0)
            {
                if (Interlocked.Exchange(ref _isScheduled, 1) == 0)
                    _schedule(_run);
            }
            else if (!(_gathered ??= []).Contains(this))
            {
                _gathered.Add(this);
            }
        }
        catch (OutOfMemoryException)
        {
            Volatile.Write(ref _isScheduled, 0);
            OutOfMemory.CountSwallowed();
        }
    }

    private static void EndGathering()
    {
        if (--_gatherings > 0 || _gathered is not { } all)
            return;
        foreach (var work in all)
            work.Request();
        all.Clear();
    }

    internal readonly ref struct Gathering : IDisposable
    {
        public void Dispose() => EndGathering();
    }
}
