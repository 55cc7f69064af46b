using GrainDb.Shared.Admission;

namespace GrainDb.Client.Core;

/// <summary>
/// Bounds the retries of the calls that wait for a range, a region or free space. Thousands of them can wait at once,
/// and a retry of each in every second would take the processors from the calls that can succeed. It is a token bucket.
/// Thread-safe.
/// <para>
/// The budget only delays a retry. A call that gets no token still makes a last attempt before its timeout, so an
/// outage that ends in time fails no call, even while another outage uses up the tokens.
/// </para>
/// </summary>
internal sealed class RetryBudget(TimeProvider time)
{
    /// <summary>So many calls retry without a delay when an outage begins.</summary>
    public const int MostTokens = 256;

    /// <summary>These retries find out when an outage has ended.</summary>
    public const int TokensPerSecond = 20;

    private readonly Lock _lock = new();
    private double _tokens = MostTokens;
    private long _countedAt = time.GetTimestamp();

    /// <summary>Whether a call that has paused retries now. Otherwise it pauses once more.</summary>
    /// <param name="failure">Of its last attempt.</param>
    /// <param name="pause">The length of that further pause.</param>
    /// <param name="left">The time until the call's timeout.</param>
    /// <param name="timeout">The call's whole time, of which its last attempt gets at least a tenth.</param>
    public bool MayRetry(Failure failure, TimeSpan pause, TimeSpan left, TimeSpan timeout)
    {
        if (Endings.Of(failure.Code) != Ending.Inconclusive || left - pause < timeout / 10)
            return true;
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

    /// <summary>A retry that succeeds lets two more go, so all calls soon follow the end of an outage.</summary>
    /// <param name="failure">Of the retry; null if it has succeeded.</param>
    public void NoteEnd(Failure? failure)
    {
        if (Endings.Of(failure?.Code) != Ending.Succeeded)
            return;
        lock (_lock)
            Add(2);
    }

    private void Add(double tokens) => _tokens = Math.Min(_tokens + tokens, MostTokens);
}
