namespace GrainDb.Engine.Feeds;

/// <summary>Wakes those who wait for the next event. They never go on in the caller, who may hold a lock.</summary>
internal sealed class Signal
{
    private TaskCompletionSource _next = NewSource();

    /// <summary>
    /// Ends with the next <see cref="Raise"/>, in the context of its caller, which the simulator needs.
    /// </summary>
    public async Task NextAsync() => await Volatile.Read(ref _next).Task;

    public void Raise() => Interlocked.Exchange(ref _next, NewSource()).SetResult();

    private static TaskCompletionSource NewSource() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
