namespace GrainDb.Engine.Wal;

/// <summary>The slots of a node's logs that wait for their sync. Thread-safe.</summary>
/// <param name="mayCreate">
/// Whether earlier releases refuse the directory. They would truncate a log without lowering its slot.
/// </param>
internal sealed class LogEnds(Func<bool> mayCreate)
{
    // Never held during I/O.
    private readonly Lock _gate = new();
    private readonly Queue<LogEnd> _waiting = new();

    public bool MayCreate => mayCreate();

    public bool IsWaiting
    {
        get
        {
            lock (_gate)
                return _waiting.Count > 0;
        }
    }

    public void Add(LogEnd end)
    {
        lock (_gate)
            _waiting.Enqueue(end);
    }

    /// <summary>Syncs the slots that wait. One that fails waits for the next call. One caller at a time.</summary>
    /// <returns>One of the errors; null if there was none.</returns>
    public IOException? Sync()
    {
        IOException? failure = null;
        int count;
        lock (_gate)
            count = _waiting.Count;
        for (; count > 0; count--)
        {
            LogEnd end;
            lock (_gate)
                end = _waiting.Dequeue();
            failure = end.Sync() ?? failure;
        }

        return failure;
    }
}
