using GrainDb.Shared.Admission;

namespace GrainDb.Client.Core;

/// <summary>
/// Bounds the retries of the calls that wait for a range, a region or free space. Thousands of them can wait at once,
/// and a retry of each in every second would take the processors from the calls that can succeed. It is a token bucket.
/// Thread-safe.
/// <para>
/// The budget only delays a retry. A call that gets no token still tries when a tenth of its timeout is left. So an
/// outage that ends by then fails no call, even while another outage uses up the tokens.
/// </para>
/// </summary>
internal sealed class RetryBudget(TimeProvider time)
{
    /// <summary>So many calls retry without a delay when an outage begins.</summary>
    public const int MostTokens = 256;

    /// <summary>These retries find out when an outage has ended.</summary>
    public const int TokensPerSecond = 20;

    /// <summary>With less, calls whose failure names no pause would do little but ask for tokens.</summary>
    private static readonly TimeSpan LeastPause = TimeSpan.FromMilliseconds(250);

    private readonly Lock _lock = new();
    private double _tokens = MostTokens;
    private long _countedAt = time.GetTimestamp();

    /// <summary>How much longer a call that has paused must wait. Null if it retries now.</summary>
    /// <param name="failure">Of its last attempt.</param>
    /// <param name="pause">The pause after that attempt.</param>
    /// <param name="left">The time until the call's timeout.</param>
    /// <param name="timeout">The call's whole time. Its last tenth needs no tokens.</param>
    public TimeSpan? FurtherPause(Failure failure, TimeSpan pause, TimeSpan left, TimeSpan timeout)
    {
        var untilLastAttempt = left - (timeout / 10);
        if (Endings.Of(failure.Code) != Ending.Inconclusive || untilLastAttempt.TotalMilliseconds < 1 || TryTake())
            return null;
        return TimeSpan.FromTicks(Math.Min(Math.Max(pause.Ticks, LeastPause.Ticks), untilLastAttempt.Ticks));
    }

    /// <summary>A retry that succeeds lets two more go, so all calls soon follow the end of an outage.</summary>
    /// <param name="earlier">Why the call was retried. A success after a conflict says nothing about an outage.</param>
    /// <param name="failure">Of the retry; null if it has succeeded.</param>
    public void NoteEnd(Failure earlier, Failure? failure)
    {
        if (Endings.Of(earlier.Code) != Ending.Inconclusive || Endings.Of(failure?.Code) != Ending.Succeeded)
            return;
        lock (_lock)
            Add(2);
    }

    private bool TryTake()
    {
        lock (_lock)
        {
            var now = time.GetTimestamp();
            Add(time.GetElapsedTime(_countedAt, now).TotalSeconds * TokensPerSecond);
            _countedAt = now;
            if (_tokens < 1)
                return false;
            _tokens--;
            return true;
        }
    }

    private void Add(double tokens) => _tokens = Math.Min(_tokens + tokens, MostTokens);
}
