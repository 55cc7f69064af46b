using GrainDb.Engine.Control;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Grains.Replicas;

/// <summary>
/// The calls that are under way to a range's leader on one node. If none of them is answered for a while and another
/// node leads, they all end with a <see cref="LeaderReplacedException"/>, and their callers go to the successor. One
/// timer watches all calls, and none runs while there are none.
/// </summary>
/// <param name="node">The node.</param>
/// <param name="grain">The grain that is called.</param>
/// <param name="isReplaced">Whether another node is known to lead. Gets how long this one has been silent.</param>
/// <param name="options">The times.</param>
/// <param name="time">Source of durations.</param>
internal sealed class LeaderRoute(
    string node,
    IRangeLeaderGrain grain,
    Func<TimeSpan, bool> isReplaced,
    ControlOptions options,
    TimeProvider time
)
{
    private static readonly TimeSpan Round = TimeSpan.FromMilliseconds(50);

    private readonly Lock _gate = new();
    private int _waiting;
    private long _silentSince;

    // Of the running watch; null while none runs.
    private CancellationToken? _replaced;

    public string Node => node;

    public IRangeLeaderGrain Grain => grain;

    /// <summary>Watches a call until <see cref="Leave"/>.</summary>
    /// <returns>Cancelled when the call is given up.</returns>
    public CancellationToken Enter()
    {
        lock (_gate)
        {
            if (_waiting++ == 0)
                _silentSince = time.GetTimestamp();
            if (_replaced is null)
                WatchAsync().Ignore();
            return _replaced!.Value;
        }
    }

    public void Leave(bool isAnswered)
    {
        lock (_gate)
        {
            _waiting--;
            if (isAnswered)
                _silentSince = time.GetTimestamp();
        }
    }

    /// <summary>
    /// Runs while calls wait. It begins with the gate, and continues without it, off the caller's scheduler.
    /// </summary>
    private async Task WatchAsync()
    {
        using var replaced = new CancellationTokenSource();
        _replaced = replaced.Token;
        var silence = TimeSpan.Zero;
        do
        {
            var left = options.CallSilence - silence;
            await Task.Delay(left > Round ? left : Round, time).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            lock (_gate)
            {
                if (_waiting == 0)
                {
                    _replaced = null;
                    return;
                }

                silence = time.GetElapsedTime(_silentSince);
            }
        } while (silence < options.CallSilence || !isReplaced(silence));

        lock (_gate)
            _replaced = null;
        await replaced.CancelAsync();
    }
}
