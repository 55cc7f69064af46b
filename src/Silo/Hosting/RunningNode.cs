using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using GrainDb.Engine.Replicas;
using GrainDb.Interfaces.Nodes;
using GrainDb.Silo.Clustering;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using OrleansSilo = Orleans.Runtime.Silo;

namespace GrainDb.Silo.Hosting;

/// <summary>
/// One host of a node, from its start until it stops in order or is given up (docs/protocols/membership.md).
/// </summary>
internal sealed class RunningNode(string name, IHost host) : IAsyncDisposable
{
    /// <summary>Longest wait for requests at a host that was given up. No operation may take longer.</summary>
    private static readonly TimeSpan LongestRequest = TimeSpan.FromSeconds(65);

    private static readonly CancellationToken AtOnce = new(canceled: true);

    private readonly CancellationTokenSource _givenUp = new();
    private Task _starting = Task.CompletedTask;
    private Task _requests = Task.CompletedTask;

    public string Name => name;

    public required string Region { get; init; }

    /// <summary>The HTTP server that answers for this node.</summary>
    public required string Url { get; init; }

    public IServiceProvider Services => host.Services;

    public IClusterView View => Get<IClusterView>();

    public IClusterTopology Topology => Get<IClusterTopology>();

    /// <summary>Completes with the reason when the silo cannot go on.</summary>
    public Task<string> Lost { get; } = host.Services.GetRequiredService<SiloLoss>().Reason;

    public bool IsGivenUp => _givenUp.IsCancellationRequested;

    public Task StartAsync() =>
        _starting = Task.Run(async () =>
        {
            try
            {
                await host.StartAsync(_givenUp.Token);
            }
            catch (Exception exception)
            {
                if (StartFailure.NamePorts(exception, Get<IOptions<EndpointOptions>>().Value) is { } named)
                    ExceptionDispatchInfo.Throw(named);
                throw;
            }
        });

    /// <summary>Drains and stops.</summary>
    public Task StopAsync() => host.StopAsync(CancellationToken.None);

    /// <summary>
    /// Stops without draining and without the network, also in the middle of the start. Afterwards the node's ports and
    /// data directory are free, and this host changes no file any more.
    /// </summary>
    public async Task GiveUpAsync()
    {
        Get<LogSwitch>().TurnOff();
        _requests = Services.GetService<HostRoutes>()?.CloseAsync() ?? Task.CompletedTask;
        await _givenUp.CancelAsync();
        Get<ReplicaHost>().LeaveAtOnce();
        Get<DetachableTable>().Detach();
        // Orleans now fails all calls to other silos.
        await Get<IClusterMembershipService>().Refresh(default, CancellationToken.None);
        await _starting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await host.StopAsync(AtOnce).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var silo = Get<OrleansSilo>();
        if (!silo.SiloTerminated.IsCompleted)
        {
            // Orleans refuses to stop a silo whose start has not finished. Its stages can be stopped, but disposing it
            // would then wait for ever.
            await Get<ISiloLifecycleSubject>().OnStop(AtOnce);
            Termination(silo).TrySetResult(0);
        }

        await Get<FencedFileSystem>().CloseAsync();

        // The exporter of the next host would take these meters and its own for the same, and drop both when these end.
        Get<IMeterFactory>().Dispose();
    }

    /// <summary>Waits for requests that still use the host's services. The host must have stopped.</summary>
    public async ValueTask DisposeAsync()
    {
        await _requests.WaitAsync(LongestRequest).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await ((IAsyncDisposable)host).DisposeAsync();
        _givenUp.Dispose();
    }

    private T Get<T>()
        where T : notnull => Services.GetRequiredService<T>();

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "siloTerminatedTask")]
    private static extern ref TaskCompletionSource<int> Termination(OrleansSilo silo);
}
