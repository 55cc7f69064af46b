using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Providers;
using Orleans.Providers.Streams.Common;
using RunState = Orleans.Configuration.StreamLifecycleOptions.RunState;

namespace GrainDb.Providers.Queues;

/// <summary>
/// Restarts a provider's agents on this silo when another cluster has taken one of their queues. An agent remembers the
/// subscribers of its streams, and only a restart makes it ask again.
/// </summary>
internal sealed class AgentRestart(string provider, IServiceProvider host)
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly CancellationToken _stopping = host.GetService<IHostApplicationLifetime>()?.ApplicationStopping
        ?? default;
    private readonly Lock _gate = new();
    private Task _last = Task.CompletedTask;

    public async Task WatchAsync(QueueReceiver receiver, QueueLog log)
    {
        await receiver.LostToAnotherCluster.WaitAsync(receiver.Stopping);
        lock (_gate)
            _last = RestartAsync(_last, receiver, log);
    }

    private async Task RestartAsync(Task earlier, QueueReceiver receiver, QueueLog log)
    {
        await earlier.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);

        // The earlier restart, an operator or the silo's end may have stopped this agent already.
        if (receiver.Stopping.IsCancellationRequested)
            return;
        await SwitchAsync(PersistentStreamProviderCommand.StopAgents, RunState.AgentsStopped, log);
        await SwitchAsync(PersistentStreamProviderCommand.StartAgents, RunState.AgentsStarted, log);
    }

    /// <summary>Orleans skips a waiting command when any other arrives, and still reports success.</summary>
    private async Task SwitchAsync(PersistentStreamProviderCommand command, RunState wanted, QueueLog log)
    {
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                await SendAsync(command);
                if (wanted.Equals(await SendAsync(PersistentStreamProviderCommand.GetAgentsState)))
                    return;
            }
            catch (Exception exception) when (exception is not ObjectDisposedException)
            {
                log.Trouble("restart its agent", exception);
            }

            await Task.Delay(Pause, _stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private Task<object> SendAsync(PersistentStreamProviderCommand command) =>
        host.GetRequiredKeyedService<IControllable>(provider).ExecuteCommand((int)command, arg: null!);
}
