namespace GrainDb.Silo.Clustering;

/// <summary>
/// Lets silos that start or stop together write their status one after the other. This only saves time. Without it, one
/// of two concurrent writes fails, and Orleans repeats it after 2 to 4 seconds. So a silo that does not get the lock
/// within <see cref="LockTimeout"/> continues without it.
/// </summary>
internal sealed partial class MembershipLock(
    string directory,
    DetachableTable table,
    TimeProvider time,
    ILogger<MembershipLock> logger
) : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    /// <summary>Longer than a few other silos hold the lock.</summary>
    public static readonly TimeSpan LockTimeout = TimeSpan.FromSeconds(3);

    private FileLock? _held;

    public void Participate(ISiloLifecycle lifecycle)
    {
        // A silo writes its row at RuntimeGrainServices (OneNodePerName), Joining at AfterRuntimeGrainServices, and
        // Active at BecomeActive.
        lifecycle.Subscribe(
            nameof(MembershipLock),
            ServiceLifecycleStage.RuntimeGrainServices - 1,
            TakeAsync,
            DoNothing
        );
        lifecycle.Subscribe(nameof(MembershipLock), ServiceLifecycleStage.Active, Release, TakeAsync);

        // Stages stop in the opposite order. A silo writes ShuttingDown at BecomeActive, and Dead just above
        // RuntimeInitialize.
        lifecycle.Subscribe(nameof(MembershipLock), ServiceLifecycleStage.BecomeActive - 1, DoNothing, Release);
        lifecycle.Subscribe(nameof(MembershipLock), ServiceLifecycleStage.RuntimeInitialize + 2, DoNothing, TakeAsync);
        lifecycle.Subscribe(nameof(MembershipLock), ServiceLifecycleStage.RuntimeInitialize, DoNothing, Release);
    }

    public void Dispose() => _held?.Dispose();

    private static Task DoNothing(CancellationToken cancellationToken) => Task.CompletedTask;

    private async Task TakeAsync(CancellationToken cancellationToken)
    {
        if (table.IsDetached)
            return; // it writes nothing, and must not wait for a silo that hangs with the lock
        try
        {
            _held ??= await FileLock.TakeAsync(Path.Combine(directory, "turn.lock"), LockTimeout, time);
        }
        catch (Exception exception) when (exception is TimeoutException or IOException or UnauthorizedAccessException)
        {
            LogNoLock(exception.Message);
        }
    }

    private Task Release(CancellationToken cancellationToken)
    {
        _held?.Dispose();
        _held = null;
        return Task.CompletedTask;
    }

    [LoggerMessage(
        EventId = 9003,
        Level = LogLevel.Debug,
        Message = "Writes the membership status without waiting for other silos: {Reason}"
    )]
    private partial void LogNoLock(string reason);
}
