namespace GrainDb.Testing;

/// <summary>
/// Silos that start or stop together write their status into the membership table one after the other. Of two writes on
/// one version one fails, and Orleans repeats it only after 2 to 4 seconds. The lock only saves time: a silo that
/// does not get it within <see cref="LockTimeout"/> goes on without.
/// </summary>
/// <param name="shared">Free when it can be entered. All silos of the cluster share it.</param>
internal sealed class MembershipLock(SemaphoreSlim shared) : ILifecycleParticipant<ISiloLifecycle>
{
    private static readonly TimeSpan LockTimeout = TimeSpan.FromSeconds(3);

    private bool _isHeld;

    public void Participate(ISiloLifecycle lifecycle)
    {
        // Joining is written at AfterRuntimeGrainServices, Active at BecomeActive.
        lifecycle.Subscribe(
            nameof(MembershipLock),
            ServiceLifecycleStage.AfterRuntimeGrainServices - 1,
            TakeAsync,
            Nothing
        );
        lifecycle.Subscribe(nameof(MembershipLock), ServiceLifecycleStage.Active, Release, TakeAsync);

        // Stages stop in the opposite order: ShuttingDown at BecomeActive, Dead right above RuntimeInitialize.
        lifecycle.Subscribe(nameof(MembershipLock), ServiceLifecycleStage.BecomeActive - 1, Nothing, Release);
        lifecycle.Subscribe(nameof(MembershipLock), ServiceLifecycleStage.RuntimeInitialize + 2, Nothing, TakeAsync);
        lifecycle.Subscribe(nameof(MembershipLock), ServiceLifecycleStage.RuntimeInitialize, Nothing, Release);
    }

    private static Task Nothing(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <param name="cancellationToken">
    /// Cancelled when the silo was killed: what it writes has no effect, so it needs no lock.
    /// </param>
    private async Task TakeAsync(CancellationToken cancellationToken)
    {
        if (!_isHeld && !cancellationToken.IsCancellationRequested)
            _isHeld = await shared.WaitAsync(LockTimeout, CancellationToken.None);
    }

    private Task Release(CancellationToken cancellationToken)
    {
        if (_isHeld)
            shared.Release();
        _isHeld = false;
        return Task.CompletedTask;
    }
}
