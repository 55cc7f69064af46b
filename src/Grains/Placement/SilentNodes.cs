using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Nodes;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Placement;

/// <summary>
/// Tells which nodes of this Orleans cluster do not answer, seconds before they are declared dead, so that requests
/// need not wait for them. It may be wrong, so no safety rule may depend on it. Silence is counted in rounds, not in
/// time: a node that stood still itself does not blame the others.
/// </summary>
internal sealed class SilentNodes(
    NodeOptions node,
    LiveNodes live,
    IGrainFactory grains,
    TimeProvider time,
    ILogger<SilentNodes> logger
) : BackgroundLoop(time, logger)
{
    /// <summary>Rounds without an answer after which requests go around a node, where that ends nothing.</summary>
    private const int RoundsUntilSuspected = 2;

    /// <summary>
    /// Rounds without an answer after which requests do without a node. If it is silent for all, its ranges have new
    /// leaders by then.
    /// </summary>
    private const int RoundsUntilSilent = 5;

    private static readonly TimeSpan Round = TimeSpan.FromMilliseconds(250);

    /// <summary>How long a call that needs no suspected node may take on a busy machine.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(150);

    // The silos that owe an answer, and for how many rounds.
    private ImmutableDictionary<SiloAddress, int> _missed = [];

    // Completes with the next round in which a node is suspected. A token, because many calls wait for it, and most end
    // before.
    private volatile CancellationTokenSource _alarm = new();

    private readonly Dictionary<SiloAddress, Task> _pings = [];

    public bool IsAnySuspected => Volatile.Read(ref _missed).Values.Any(missed => missed >= RoundsUntilSuspected);

    public bool IsSuspected(string name) => MissedBy(name) >= RoundsUntilSuspected;

    public bool IsSuspected(SiloAddress silo) =>
        Volatile.Read(ref _missed).GetValueOrDefault(silo) >= RoundsUntilSuspected;

    public bool IsSilent(string name) => MissedBy(name) >= RoundsUntilSilent;

    /// <summary>Waits until a call ends, or is slow while a node is suspected. Returns true for the latter.</summary>
    public async Task<bool> MayHoldUpAsync(Task call)
    {
        while (!call.IsCompleted)
        {
            var alarm = _alarm.Token;
            var isSuspected = IsAnySuspected;
            await Quietly(isSuspected ? call.WaitAsync(Patience, Time) : call.WaitAsync(alarm));
            if (isSuspected && IsAnySuspected && !call.IsCompleted)
                return true;
        }

        return false;
    }

    /// <summary>
    /// Waits until a call to a node ends, however it does. Returns false if the node is silent before; the call may
    /// still reach it.
    /// </summary>
    public Task<bool> EndsBeforeSilenceAsync(string name, Task call) => EndsBeforeAsync(name, RoundsUntilSilent, call);

    /// <summary>Waits for the answer to a call to a node.</summary>
    /// <exception cref="TimeoutException">The node is silent. The call may still reach it.</exception>
    public Task<T> UnlessSilentAsync<T>(string name, Task<T> call) => UnlessAsync(name, RoundsUntilSilent, call);

    /// <summary>The same for a caller that has another way, and gives up sooner.</summary>
    /// <exception cref="TimeoutException">The node is suspected. The call may still reach it.</exception>
    public Task<T> UnlessSuspectedAsync<T>(string name, Task<T> call) => UnlessAsync(name, RoundsUntilSuspected, call);

    protected override TimeSpan Period => Continuous;

    protected override async Task RoundAsync(CancellationToken stopping)
    {
        var others = live.Names()
            .Where(name => name != node.Name)
            .Select(name => (Name: name, Silo: live.FindNear(name)))
            .Where(other => other.Silo is not null)
            .ToList();
        foreach (var gone in _pings.Keys.Except(others.Select(other => other.Silo!)).ToList())
        {
            _pings.Remove(gone);
            ImmutableInterlocked.TryRemove(ref _missed, gone, out _);
        }

        foreach (var (name, silo) in others)
        {
            ImmutableInterlocked.AddOrUpdate(ref _missed, silo!, 0, static (_, missed) => missed + 1);
            if (_pings.GetValueOrDefault(silo!) is null or { IsCompleted: true })
                _pings[silo!] = PingAsync(name, silo!);
        }

        if (IsAnySuspected)
            await Interlocked.Exchange(ref _alarm, new()).CancelAsync();
        await Task.Delay(Round, Time, stopping);
    }

    private static ConfiguredTaskAwaitable Quietly(Task task) =>
        task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

    private int MissedBy(string name) =>
        live.Find(name) is { } silo ? Volatile.Read(ref _missed).GetValueOrDefault(silo) : 0;

    private async Task<T> UnlessAsync<T>(string name, int rounds, Task<T> call) =>
        await EndsBeforeAsync(name, rounds, call)
            ? await call
            : throw new TimeoutException($"node {name} does not answer");

    private async Task<bool> EndsBeforeAsync(string name, int rounds, Task call)
    {
        while (!call.IsCompleted)
        {
            var alarm = _alarm.Token;
            if (MissedBy(name) >= rounds)
            {
                call.Ignore();
                return false;
            }

            await Quietly(call.WaitAsync(alarm));
        }

        return true;
    }

    private async Task PingAsync(string name, SiloAddress silo)
    {
        var ping = grains.GetGrain<INodeGrain>(name).GetMetaKnowledgeAsync();
        await Quietly(ping);
        if (ping.IsCompletedSuccessfully)
            ImmutableInterlocked.TryRemove(ref _missed, silo, out _);
    }
}
