using GrainDb.Engine.Time;

namespace GrainDb.Grains.Placement;

/// <summary>Waits for calls, and gives up on nodes that do not answer.</summary>
internal sealed partial class HealthMonitor
{
    /// <summary>How long a call that needs no suspected node may take on a busy machine.</summary>
    private static readonly TimeSpan SlowCall = TimeSpan.FromMilliseconds(150);

    /// <summary>
    /// How long a call that is on the right way waits before it checks again. A cut between two nodes can last, and
    /// many calls wait on purpose.
    /// </summary>
    private static readonly TimeSpan PauseBetweenChecks = TimeSpan.FromSeconds(1);

    // Completes with the next round in which a node is suspected. A token, because many calls wait for it, and most end
    // before.
    private volatile CancellationTokenSource _alarm = new();

    /// <summary>
    /// Waits until a call ends. While a suspected node may hold it up, checks that it went the right way; returns false
    /// if not.
    /// </summary>
    public async Task<bool> WatchAsync(Task call, Func<bool> isOnRightWay)
    {
        call.Ignore();
        while (await MayHoldUpAsync(call))
        {
            if (!isOnRightWay())
                return call.IsCompleted;
            await call.WaitAsync(PauseBetweenChecks, Time).Quietly();
        }

        return true;
    }

    /// <summary>Waits until a call ends, or is slow while a node is suspected. Returns true for the latter.</summary>
    private async Task<bool> MayHoldUpAsync(Task call)
    {
        while (!call.IsCompleted)
        {
            var alarm = _alarm.Token;
            var isSuspected = View.IsAnySuspected;
            await (isSuspected ? call.WaitAsync(SlowCall, Time) : call.WaitAsync(alarm)).Quietly();
            if (isSuspected && View.IsAnySuspected && !call.IsCompleted)
                return true;
        }

        return false;
    }

    /// <summary>
    /// Waits until a call to a node ends, however it does. Returns false if the node is silent before; the call may
    /// still reach it.
    /// </summary>
    public async Task<bool> EndsBeforeSilenceAsync(string name, Task call)
    {
        while (!call.IsCompleted)
        {
            var alarm = _alarm.Token;
            if (View[name].IsSilent)
            {
                call.Ignore();
                return false;
            }

            await call.WaitAsync(alarm).Quietly();
        }

        return true;
    }

    /// <summary>Waits for the answer to a call to a node.</summary>
    /// <exception cref="TimeoutException">The node is silent. The call may still reach it.</exception>
    public async Task<T> UnlessSilentAsync<T>(string name, Task<T> call) =>
        await EndsBeforeSilenceAsync(name, call)
            ? await call
            : throw new TimeoutException($"node {name} does not respond");
}
