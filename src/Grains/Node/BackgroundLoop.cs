using GrainDb.Engine;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Node;

/// <summary>Background work of a node, from the start of a stage until the node stops.</summary>
internal abstract class BackgroundLoop : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    /// <summary>Short, because leases depend on some loops.</summary>
    private static readonly TimeSpan PauseAfterOutOfMemory = TimeSpan.FromMilliseconds(100);

    private readonly CancellationTokenSource _stopping = new();
    private Task _running = Task.CompletedTask;

    /// <summary>The loop runs from the start of this stage to its stop.</summary>
    protected virtual int Stage => NodeStage.Work;

    public void Participate(ISiloLifecycle observer) =>
        observer.Subscribe(GetType().Name, Stage, StartAsync, StopAsync);

    public void Dispose() => _stopping.Dispose();

    /// <summary>Gets an error if the loop ends unexpectedly.</summary>
    protected abstract ILogger Logger { get; }

    /// <summary>
    /// Runs until the token is cancelled. An <see cref="OperationCanceledException"/> then is a normal end. It is
    /// called again if memory runs out.
    /// </summary>
    /// <remarks>
    /// Wait for grain calls with the token. In a silo that was declared dead, a call can take a second to fail, and the
    /// comeback waits for this loop. Wait for a leader's records with the token too: without a quorum they end only
    /// with the leader, and a node that stops ends its leaders after this loop.
    /// </remarks>
    protected abstract Task RunAsync(CancellationToken stopping);

    /// <summary>Called once when the node begins to stop, before the token is cancelled.</summary>
    protected virtual void OnStopping() { }

    /// <summary>The node starts no later stage before this task completes.</summary>
    protected virtual Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private Task StartAsync(CancellationToken cancellationToken)
    {
        _running = Task.Run(RunAndLogFailureAsync, CancellationToken.None);
        return StartedAsync(cancellationToken);
    }

    /// <summary>
    /// Logs a failure of the loop. Otherwise it would stay unnoticed until the node stops, because nothing awaits the
    /// loop before.
    /// </summary>
    private async Task RunAndLogFailureAsync()
    {
        for (var isRepeated = false; ; isRepeated = true)
        {
            try
            {
                if (isRepeated)
                {
                    // Inside the try block, because the pause and the log need memory too.
                    await Task.Delay(PauseAfterOutOfMemory, _stopping.Token);
                    BackgroundLoopLog.OutOfMemory(Logger, GetType().Name);
                }

                await RunAsync(_stopping.Token);
                return;
            }
            catch (Exception exception) when (!_stopping.IsCancellationRequested)
            {
                if (OutOfMemory.IsCause(exception))
                    continue;
                BackgroundLoopLog.Failed(Logger, exception, GetType().Name);
                throw;
            }
        }
    }

    private async Task StopAsync(CancellationToken cancellationToken)
    {
        OnStopping();
        await _stopping.CancelAsync();
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
