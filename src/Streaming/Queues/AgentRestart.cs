using Microsoft.Extensions.DependencyInjection;
using Orleans.Providers;
using Orleans.Providers.Streams.Common;

namespace GrainDb.Providers.Queues;

/// <summary>
/// Restarts a provider's agents on this silo when another cluster has taken one of their queues. An agent remembers the
/// subscribers of its streams, and only a restart makes it ask again.
/// </summary>
internal sealed class AgentRestart(string provider, IServiceProvider host)
{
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
        await SendAsync(PersistentStreamProviderCommand.StopAgents, log);
        await SendAsync(PersistentStreamProviderCommand.StartAgents, log);
    }

    /// <summary>Orleans runs commands in their order, also after the call of one has timed out.</summary>
    private async Task SendAsync(PersistentStreamProviderCommand command, QueueLog log)
    {
        try
        {
            await host.GetRequiredKeyedService<IControllable>(provider).ExecuteCommand((int)command, arg: null!);
        }
        catch (Exception exception)
        {
            log.CommandFailed(command, exception.Message);
        }
    }
}
