using GrainDb.Engine.Control;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Routing;

/// <summary>
/// The calls that are under way to a range's leader on one node. If none of them is answered for a while and another
/// node leads, they all end with a <see cref="LeaderReplacedException"/>, and their callers go to the successor. One
/// timer watches all calls, and none runs while there are none.
/// </summary>
/// <param name="leader">Its leader of the range, if it has one.</param>
/// <param name="isReplaced">Whether another node is known to lead. Gets how long this one has been silent.</param>
/// <param name="nodes">Runs the watch.</param>
/// <param name="options">The times.</param>
/// <param name="time">Source of durations.</param>
internal sealed class LeaderRoute(
    string node,
    IKeyRange leader,
    Func<TimeSpan, bool> isReplaced,
    INodes nodes,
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

    public IKeyRange Leader => leader;

    /// <summary>Watches a call until <see cref="Leave"/>.</summary>
    /// <returns>Cancelled when the call is given up.</returns>
    public CancellationToken Enter()
    {
        lock (_gate)
        {
            if (_waiting++ == 0)
                _silentSince = time.GetTimestamp();
            if (_replaced is null)
            {
                var replaced = new CancellationTokenSource();
                _replaced = replaced.Token;
                _ = nodes.Scheduler.RunAsync(() => WatchAsync(replaced));
            }

            return _replaced.Value;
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

    /// <summary>Runs while calls wait, and depends on the scheduler of none of their callers.</summary>
    private async Task WatchAsync(CancellationTokenSource source)
    {
        using var replaced = source;
        var silence = TimeSpan.Zero;
        do
        {
            var left = options.CallSilence - silence;
            await Task.Delay(left > Round ? left : Round, time);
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
        replaced.Cancel(); // CancelAsync would leave the caller's context
    }
}
