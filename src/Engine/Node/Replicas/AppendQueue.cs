namespace GrainDb.Engine.Replicas;

/// <summary>
/// Limits the calls that are under way to one node. Appends that come meanwhile go together in the next. Thread-safe.
/// </summary>
internal sealed class AppendQueue<T>(int maxCalls, int maxPerCall)
{
    private readonly Lock _gate = new();
    private readonly Queue<T> _waiting = new();
    private int _calls;

    /// <returns>Whether the caller must now make calls until <see cref="Take"/> has nothing more.</returns>
    public bool Add(T append)
    {
        lock (_gate)
        {
            _waiting.Enqueue(append);
            if (_calls == maxCalls)
                return false;
            _calls++;
            return true;
        }
    }

    /// <summary>Returns the appends of the next call; null if none waits.</summary>
    public T[]? Take()
    {
        lock (_gate)
        {
            // So the call has ended also if there is no memory for the next batch.
            _calls--;
            if (_waiting.Count == 0)
                return null;

            var batch = new T[Math.Min(_waiting.Count, maxPerCall)];
            for (var i = 0; i < batch.Length; i++)
                batch[i] = _waiting.Dequeue();
            _calls++;
            return batch;
        }
    }
}
