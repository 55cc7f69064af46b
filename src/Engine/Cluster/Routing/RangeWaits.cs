using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Routing;

/// <summary>
/// Bounds the requests of a node that wait for a leader or for room. Each of them keeps a connection, its body and a
/// place among the node's operations, and makes several attempts a second. Without a bound, the callers of one
/// unavailable range would use up what the callers of all others need. Thread-safe.
/// <para>
/// Many requests may wait for as long as an election takes. Once a range has made its requests wait longer than
/// that, they go on only while few others wait. So a range that is about to serve loses no request to another one.
/// </para>
/// </summary>
internal sealed class RangeWaits(TimeProvider time)
{
    /// <summary>So many requests may wait until their time is over.</summary>
    public const int MostWaiting = 256;

    /// <summary>
    /// Half of a node's operations. It also holds for a range that serves now and then, whose every success begins
    /// the <see cref="Patience"/> anew.
    /// </summary>
    public const int MostWaitingBriefly = 2048;

    /// <summary>Longer than an election, which takes a second or two.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    /// <summary>What a refused caller should wait at least, so that its retries cost less than its waiting.</summary>
    public static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(2);

    /// <summary>So many requests may make several attempts a second each, even if none can succeed soon.</summary>
    private const int FewWaiting = 32;

    /// <summary>While more wait, one request of each range finds out this often whether it serves again.</summary>
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>Each request still tries this often, because it may wait for something else than the others.</summary>
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly Dictionary<Needed, Outage> _outages = [];
    private int _waiting;

    /// <summary>Counts a request until <see cref="Leave"/>.</summary>
    /// <param name="ranges">The ranges that it needs.</param>
    /// <returns>Null if none of them is known. The request is not counted then.</returns>
    public Outage? Enter(IEnumerable<RangeDescriptor?> ranges)
    {
        var known = ranges.OfType<RangeDescriptor>().Take(2).ToList();
        if (known is not [var first, ..])
            return null;
        var needed = new Needed(first.Id, AndOthers: known.Count > 1);
        lock (_lock)
        {
            if (!_outages.TryGetValue(needed, out var outage))
                _outages[needed] = outage = new(needed) { Since = time.GetTimestamp() };
            outage.Waiting++;
            _waiting++;
            return outage;
        }
    }

    /// <summary>Whether a request that has entered may wait for another attempt.</summary>
    /// <param name="outage">What <see cref="Enter"/> has returned.</param>
    /// <param name="retryAfter">Of its last failure. A long one, as for a full disk, outlasts an election.</param>
    public bool MayWait(Outage outage, TimeSpan? retryAfter = null)
    {
        lock (_lock)
        {
            var mayEndSoon = !(retryAfter > Patience) && time.GetElapsedTime(outage.Since) < Patience;
            return _waiting <= (mayEndSoon ? MostWaitingBriefly : MostWaiting);
        }
    }

    /// <summary>
    /// Whether a request may make its next attempt, or pauses once more. The attempts of many requests would take the
    /// processors from the ranges that serve, and tell no more than those of one.
    /// </summary>
    /// <param name="outage">What <see cref="Enter"/> has returned.</param>
    /// <param name="failedAt">The timestamp of the request's last failure.</param>
    public bool MayAttempt(Outage outage, long failedAt)
    {
        lock (_lock)
        {
            if (_waiting <= FewWaiting || outage.Since > failedAt || time.GetElapsedTime(failedAt) >= LongestPause)
                return true;
            if (outage.ProbedAt is { } last && time.GetElapsedTime(last) < ProbeInterval)
                return false;
            outage.ProbedAt = time.GetTimestamp();
            return true;
        }
    }

    /// <param name="outage">What <see cref="Enter"/> has returned.</param>
    /// <param name="isServed">Whether the request has succeeded, which shows that the range serves.</param>
    public void Leave(Outage outage, bool isServed)
    {
        lock (_lock)
        {
            _waiting--;
            if (--outage.Waiting == 0)
                _outages.Remove(outage.Needed);
            else if (isServed)
                outage.Since = time.GetTimestamp();
        }
    }

    /// <summary>A request for several ranges may wait for any of them, so it says nothing about the first.</summary>
    internal readonly record struct Needed(RangeId Range, bool AndOthers);

    /// <summary>The requests that wait for the same range. The lock guards it.</summary>
    internal sealed class Outage(Needed needed)
    {
        public Needed Needed => needed;

        public int Waiting { get; set; }

        /// <summary>Since when some have waited and none has succeeded.</summary>
        public long Since { get; set; }

        public long? ProbedAt { get; set; }
    }
}
