using System.Runtime.CompilerServices;

namespace GrainDb.Engine.Time;

/// <summary>
/// The queue for long work. Such work is cut into slices, and each slice waits for its turn on a few threads that serve
/// nothing else. So forty scans take no more of the processors than one does, and no request waits behind them. A slice
/// may wait for the disk, but never for a transaction, a quorum or the network. Thread-safe. See
/// docs/protocols/long-work.md.
/// </summary>
/// <param name="inTurn">Runs work on a thread of the lane, when one is free.</param>
/// <param name="outside">Runs work on a thread of the requests.</param>
internal sealed class Lane(Action<Action> inTurn, Action<Action> outside)
{
    private readonly Lock _gate = new();
    private readonly Queue<Action> _urgent = new(),
        _others = new();

    /// <summary>The slices that wait for their turn.</summary>
    public int Waiting
    {
        get
        {
            lock (_gate)
                return _urgent.Count + _others.Count;
        }
    }

    /// <summary>
    /// The awaiting method goes on in the lane, when its turn has come. It must await <see cref="LeaveAsync"/> before
    /// it returns, because its callers would otherwise go on in the lane too.
    /// </summary>
    /// <param name="isUrgent">Whether requests wait for this work, so that it passes all other slices.</param>
    public Switch NextTurnAsync(bool isUrgent = false) => new(slice => Enqueue(isUrgent ? _urgent : _others, slice));

    /// <summary>The awaiting method goes on outside the lane.</summary>
    public Switch LeaveAsync() => new(outside);

    /// <summary>Runs one slice in its turn.</summary>
    public async Task<T> RunAsync<T>(Func<T> slice)
    {
        await NextTurnAsync();
        try
        {
            return slice();
        }
        finally
        {
            await LeaveAsync();
        }
    }

    private void Enqueue(Queue<Action> queue, Action slice)
    {
        lock (_gate)
            queue.Enqueue(slice);
        inTurn(RunNext);
    }

    private void RunNext()
    {
        Action slice;
        lock (_gate)
            slice = (_urgent.Count > 0 ? _urgent : _others).Dequeue();
        slice();
    }

    /// <summary>
    /// Moves the awaiting method to other threads; the default value leaves it where it is. A task could not do that,
    /// because it returns to the scheduler of the grain that awaits it.
    /// </summary>
    internal readonly struct Switch(Action<Action>? run) : INotifyCompletion
    {
        public bool IsCompleted => run is null;

        public Switch GetAwaiter() => this;

        public void OnCompleted(Action continuation) => run!(continuation);

        public void GetResult() { }
    }
}
