namespace GrainDb.Engine.Replication;

/// <summary>
/// Slows the transfers of ranges down while clients would feel them. It watches how long batches of a node's leaders
/// take to commit. If too many take several times as long as they did without a transfer, the rate is halved; otherwise
/// it rises again. Thread-safe.
/// </summary>
/// <param name="time">The monotonic clock.</param>
internal sealed class TransferPace(TimeProvider time)
{
    /// <summary>The lowest part of the full rate, so that every transfer ends.</summary>
    public const double Slowest = 1.0 / 16;

    /// <summary>How often the rate changes at most.</summary>
    public static readonly TimeSpan Window = TimeSpan.FromMilliseconds(250);

    /// <summary>A batch is slow if it takes so many times as long as usual.</summary>
    private const double SlowFactor = 4;

    /// <summary>The part of slow batches that clients feel.</summary>
    private const double TooManySlow = 0.05;

    /// <summary>Fewer batches in a window say nothing, and few clients feel them.</summary>
    private const int Fewest = 20;

    /// <summary>Part of each batch in the usual time: it follows changes of the load within some seconds.</summary>
    private const double Weight = 0.001;

    /// <summary>Timers and threads cause differences below this.</summary>
    private static readonly TimeSpan LeastUsual = TimeSpan.FromMilliseconds(1);

    /// <summary>
    /// After so long without a block, a transfer is over. A slow one pauses for longer than <see cref="Window"/>.
    /// </summary>
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(4);

    private readonly Lock _gate = new();
    private double _usualSeconds = LeastUsual.TotalSeconds;
    private double _rate = 1;
    private long _windowStart = time.GetTimestamp();
    private long? _lastTransfer;
    private int _batches;
    private int _slow;

    /// <summary>A batch of records was committed.</summary>
    /// <param name="took">The time since it was sent.</param>
    public void NoteCommit(TimeSpan took)
    {
        lock (_gate)
        {
            _batches++;
            if (took.TotalSeconds > SlowFactor * Math.Max(_usualSeconds, LeastUsual.TotalSeconds))
                _slow++;
            if (_lastTransfer is not { } last || time.GetElapsedTime(last) > LongestPause)
                _usualSeconds += Weight * (took.TotalSeconds - _usualSeconds);
        }
    }

    /// <summary>Returns the part of the full rate at which a transfer may go on now.</summary>
    public double Next()
    {
        lock (_gate)
        {
            var now = time.GetTimestamp();
            var isFirst = _lastTransfer is not { } last || time.GetElapsedTime(last, now) > LongestPause;
            _lastTransfer = now;
            if (isFirst)
                (_rate, _windowStart, _batches, _slow) = (1, now, 0, 0);
            else if (time.GetElapsedTime(_windowStart, now) >= Window)
            {
                _rate =
                    _batches >= Fewest && _slow > TooManySlow * _batches
                        ? Math.Max(_rate / 2, Slowest)
                        : Math.Min(_rate * 1.25, 1);
                (_windowStart, _batches, _slow) = (now, 0, 0);
            }

            return _rate;
        }
    }
}
