namespace GrainDb.Silo.Clustering;

/// <summary>
/// Lets silos that start or stop together write their status one after the other. This only saves time. Without it, one
/// of two concurrent writes fails, and Orleans repeats it after 2 to 4 seconds. So a silo that does not get its turn
/// within <see cref="TurnTimeout"/> continues without it.
/// </summary>
internal sealed partial class MembershipTurn(
    string directory,
    DetachableTable table,
    TimeProvider time,
    ILogger<MembershipTurn> logger
) : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    /// <summary>Longer than a few other silos need for their turns.</summary>
    public static readonly TimeSpan TurnTimeout = TimeSpan.FromSeconds(3);

    private FileLock? _turn;

    public void Participate(ISiloLifecycle lifecycle)
    {
        ArgumentNullException.ThrowIfNull(lifecycle);

        // A silo writes its row at RuntimeGrainServices (OneNodePerName), Joining at AfterRuntimeGrainServices, and
        // Active at BecomeActive.
        lifecycle.Subscribe(
            nameof(MembershipTurn),
            ServiceLifecycleStage.RuntimeGrainServices - 1,
            TakeAsync,
            DoNothing
        );
        lifecycle.Subscribe(nameof(MembershipTurn), ServiceLifecycleStage.Active, Release, TakeAsync);

        // Stages stop in the opposite order. A silo writes ShuttingDown at BecomeActive, and Dead just above
        // RuntimeInitialize.
        lifecycle.Subscribe(nameof(MembershipTurn), ServiceLifecycleStage.BecomeActive - 1, DoNothing, Release);
        lifecycle.Subscribe(nameof(MembershipTurn), ServiceLifecycleStage.RuntimeInitialize + 2, DoNothing, TakeAsync);
        lifecycle.Subscribe(nameof(MembershipTurn), ServiceLifecycleStage.RuntimeInitialize, DoNothing, Release);
    }

    public void Dispose() => _turn?.Dispose();

    private static Task DoNothing(CancellationToken cancellationToken) => Task.CompletedTask;

    private async Task TakeAsync(CancellationToken cancellationToken)
    {
        if (table.IsDetached)
            return; // it writes nothing, and must not wait for a silo that hangs in its turn
        try
        {
            _turn ??= await FileLock.TakeAsync(Path.Combine(directory, "turn.lock"), TurnTimeout, time);
        }
        catch (Exception exception) when (exception is TimeoutException or IOException or UnauthorizedAccessException)
        {
            LogNoTurn(exception.Message);
        }
    }

    private Task Release(CancellationToken cancellationToken)
    {
        _turn?.Dispose();
        _turn = null;
        return Task.CompletedTask;
    }

    [LoggerMessage(
        EventId = 9003,
        Level = LogLevel.Debug,
        Message = "Writes the membership status without waiting for other silos: {Reason}"
    )]
    private partial void LogNoTurn(string reason);
}
