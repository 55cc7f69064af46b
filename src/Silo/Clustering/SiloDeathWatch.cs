namespace GrainDb.Silo.Clustering;

/// <summary>
/// Checks every <see cref="Interval"/> whether the process of a member has ended, and makes Orleans refresh the
/// membership. Without it Orleans notices a killed process only seconds later, by failed probes or its next refresh.
/// </summary>
internal sealed partial class SiloDeathWatch(
    SiloLiveness liveness,
    ILocalSiloDetails self,
    IClusterMembershipService membership,
    TimeProvider time,
    ILogger<SiloDeathWatch> logger
) : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private readonly CancellationTokenSource _stopped = new();
    private Task _watching = Task.CompletedTask;

    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(SiloDeathWatch), ServiceLifecycleStage.Active, Start, StopAsync);

    public void Dispose() => _stopped.Dispose();

    private Task Start(CancellationToken cancellationToken)
    {
        _watching = Task.Run(WatchAsync, CancellationToken.None);
        return Task.CompletedTask;
    }

    private async Task StopAsync(CancellationToken cancellationToken)
    {
        await _stopped.CancelAsync();
        await _watching.WaitAsync(cancellationToken);
    }

    private async Task WatchAsync()
    {
        using var timer = new PeriodicTimer(Interval, time);
        try
        {
            while (await timer.WaitForNextTickAsync(_stopped.Token))
                await CheckAsync();
        }
        catch (OperationCanceledException) when (_stopped.IsCancellationRequested)
        {
            // The silo is stopping.
        }
    }

    private async Task CheckAsync()
    {
        try
        {
            var hasEnded = membership.CurrentSnapshot.Members.Values.Any(member =>
                member.Status != SiloStatus.Dead
                && !member.SiloAddress.Equals(self.SiloAddress)
                && !liveness.IsRunning(member.SiloAddress)
            );
            if (hasEnded)
                await membership.Refresh(default, _stopped.Token); // the table declares such silos dead when it is read
        }
        catch (Exception exception) when (exception is IOException or TimeoutException or UnauthorizedAccessException)
        {
            LogCannotCheck(exception); // probes and regular refreshes continue
        }
    }

    [LoggerMessage(
        EventId = 9002,
        Level = LogLevel.Warning,
        Message = "Cannot check whether processes of other nodes have ended; they are noticed some seconds later. "
            + "Check the directory of --membership"
    )]
    private partial void LogCannotCheck(Exception exception);
}
