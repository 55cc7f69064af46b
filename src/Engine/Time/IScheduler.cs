namespace GrainDb.Engine.Time;

/// <summary>
/// The threads that a host lends to its node. The simulator has only one, and lets time pass instead.
/// </summary>
internal interface IScheduler
{
    /// <summary>Runs long work in slices. The nodes of a process share it, as they share its processors.</summary>
    Lane Lane { get; }

    /// <summary>Runs work that may wait for the disk, and for which nobody waits.</summary>
    void Schedule(Action work);

    /// <summary>Runs work that does not wait for the disk, after all that is ready to run.</summary>
    void Post(Action work);

    /// <summary>
    /// Lets threads go first that wait for this processor. They often bring more for the same flush or message. With a
    /// free processor it returns at once.
    /// </summary>
    void GiveWay() { }

    /// <summary>Runs work that blocks, or that must not depend on the caller's scheduler.</summary>
    Task<T> RunAsync<T>(Func<T> work);

    /// <summary>
    /// Begins work that does not block, and that must not depend on the caller's scheduler. If the caller has no
    /// scheduler of its own, that may happen on its thread, which saves waking another.
    /// </summary>
    Task<T> BeginAsync<T>(Func<Task<T>> work) => RunAsync(work).Unwrap();

    /// <summary>Runs work that blocks for seconds, so that it takes no thread from the requests.</summary>
    Task<T> RunLongAsync<T>(Func<T> work);

    /// <summary>Runs work that waits for the disk on the caller's thread.</summary>
    void Block(Action work);

    Task RunAsync(Action work) => RunAsync(Returning(work));

    Task RunLongAsync(Action work) => RunLongAsync(Returning(work));

    private static Func<bool> Returning(Action work) =>
        () =>
        {
            work();
            return true;
        };
}
