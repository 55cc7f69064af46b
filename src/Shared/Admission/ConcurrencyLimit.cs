namespace GrainDb.Shared.Admission;

/// <summary>
/// Decides how many calls of one kind may be under way. Too many share the processors until all of them are late. Too
/// few waste a long round trip, and let calls that wait for something keep the others out. No fixed number suits both,
/// so the limit follows the answers, as the window of TCP does (docs/protocols/overload.md). Not thread-safe.
/// </summary>
/// <param name="least">So many calls may be under way, however late they are.</param>
/// <param name="leastInOverload">The same under overload, and while one builds up; null for no other number.</param>
internal sealed class ConcurrencyLimit(int least, int? leastInOverload = null)
{
    public static readonly TimeSpan TickPeriod = TimeSpan.FromMilliseconds(50);

    /// <summary>An answer is late if it takes so much longer than usual.</summary>
    public static readonly TimeSpan Tolerance = TimeSpan.FromMilliseconds(150);

    /// <summary>An answer is prompt if it takes at most twice as long as usual, and this much more.</summary>
    public static readonly TimeSpan Jitter = TimeSpan.FromMilliseconds(20);

    /// <summary>How fast the limit grows while answers are neither prompt nor late.</summary>
    private const int GrowthPerSecond = 32;

    /// <summary>
    /// A call that began beside fewer calls than this shows the usual duration. It is small, because a node sees only
    /// its own share of the calls that keep a leader busy.
    /// </summary>
    private const int FewCalls = 4;

    /// <summary>So many calls at the beginning of a burst count, as long as no others have.</summary>
    private const int FirstSamples = 16;

    private const int TicksOfSilence = 3;

    /// <summary>
    /// A shorter silence also occurs under overload, when many calls wait for the same round or flush.
    /// </summary>
    private const int TicksOfStall = 7;

    private const int Most = 16_384;
    private const int LeastStepInStall = 16;

    /// <summary>
    /// Calls that fill the least limit and are still late may have got a longer way, as after a failover. But they may
    /// also queue behind the calls of others, so they raise the usual duration no further than a way between regions.
    /// </summary>
    private static readonly TimeSpan LongestWay = TimeSpan.FromMilliseconds(300);

    /// <summary>A limit that is less than half used is halved after this time, since nothing has tested it.</summary>
    private static readonly TimeSpan HalfLife = TimeSpan.FromSeconds(1);

    /// <summary>Twice this much silence is a stall, however slow the last answers were.</summary>
    private static readonly TimeSpan LongestRecent = TimeSpan.FromSeconds(1);

    private double _limit = least;
    private TimeSpan _usual;
    private TimeSpan _usedAt;
    private TimeSpan _recent;
    private TimeSpan? _promptAt;

    /// <summary>The sum of the beginnings of all calls under way, in ticks.</summary>
    private Int128 _beginnings;
    private long _samples;
    private int _silentTicks;
    private bool _isOverloaded;

    public int Running { get; private set; }

    /// <summary>How long the last calls have taken, but at most a second.</summary>
    public TimeSpan Recent => _recent;

    public bool HasRoom => Running < (int)_limit;

    private int Floor => (_isOverloaded ? leastInOverload : null) ?? least;

    private bool IsUsed => 2 * Running >= _limit;

    /// <summary>Counts a call until its <see cref="End"/>.</summary>
    public Ticket Begin(TimeSpan now)
    {
        if (IsUsed)
        {
            _usedAt = now;
        }
        else if (now - _usedAt >= HalfLife)
        {
            // It keeps some room, because the calls under way may stay for long.
            Set(Math.Max(_limit / Math.Pow(2, (now - _usedAt) / HalfLife), 1.5 * Running));
            _usedAt = now;
        }

        _beginnings += now.Ticks;
        return new(now, Running++);
    }

    /// <param name="ticket">What <see cref="Begin"/> has returned.</param>
    /// <param name="now">The present.</param>
    /// <param name="ending">What the answer says about the load.</param>
    /// <param name="waited">For how long the call has waited on purpose.</param>
    public void End(Ticket ticket, TimeSpan now, Ending ending, TimeSpan waited)
    {
        var took = now - ticket.Began - waited;
        if (ending == Ending.Succeeded)
            LearnUsual(took, ticket.Others);

        // If the rest of the call was slow too, then busy processors have probably caused its wait.
        if (took > _usual + Jitter)
            took += waited;
        if (ending != Ending.Inconclusive)
        {
            _recent += ((took < LongestRecent ? took : LongestRecent) - _recent) / 8;
            if (ending == Ending.Succeeded && IsPrompt(now - ticket.Began))
                _promptAt = now;

            // An overload slows all answers. If some are prompt, the late ones have a longer way or more to do.
            var isLate = took > _usual + Tolerance && !(now - _promptAt <= Tolerance);
            var isTooMuch = ending == Ending.Overloaded || isLate;
            var hasOvertaken = !isTooMuch && HasOvertakenMost(now);
            if (!hasOvertaken)
                _silentTicks = 0;
            if (isTooMuch)
                Set(_limit - 0.5);
            else if (IsUsed && hasOvertaken && _promptAt == now)
                Set(2 * Running); // the others keep no processor busy, and more of them may follow
            else if (IsUsed)
                Set(_limit + (IsPrompt(took) ? 1 : GrowthPerSecond * took.TotalSeconds / _limit));
        }

        _beginnings -= ticket.Began.Ticks;
        Running--;
    }

    /// <summary>
    /// Call this at each <see cref="TickPeriod"/> while calls find no room. Overloaded nodes still answer all the time.
    /// So calls that get no answers at all wait for something else, such as an election, and must make room for others.
    /// That also holds while newer calls overtake them, as those for other ranges do.
    /// </summary>
    /// <remarks>It counts ticks instead of time, so that a pause of this process is no stall of the calls.</remarks>
    /// <returns>Whether the calls are stalled.</returns>
    public bool Tick()
    {
        // Slow calls often end together, so a silence means nothing until it is longer than they have been taking.
        if (++_silentTicks * TickPeriod < 2 * _recent)
            return false;
        if (_silentTicks >= TicksOfSilence && !HasRoom)
            Set(Running + Math.Max(LeastStepInStall, Running / 4));
        return _silentTicks >= TicksOfStall;
    }

    /// <summary>Chooses which of the two least limits holds.</summary>
    public void NoteOverload(bool isOverloaded)
    {
        _isOverloaded = isOverloaded;
        Set(_limit);
    }

    /// <summary>An answer that is nearly late is not prompt, or the limit would double beyond the right one.</summary>
    private bool IsPrompt(TimeSpan took) => took <= (2 * _usual) + Jitter && took <= _usual + (Tolerance / 2);

    /// <summary>Whether the calls under way are, on average, much older than the last answers were.</summary>
    private bool HasOvertakenMost(TimeSpan now) => _beginnings < (Int128)Running * (now - (2 * _recent) - Jitter).Ticks;

    private void LearnUsual(TimeSpan took, int others)
    {
        // The first calls of a burst are slowed by the later ones. They count only while nothing better is known.
        var isCalm = _samples < FirstSamples ? others < FirstSamples : others < FewCalls && Running <= FewCalls;
        if (isCalm || took < _usual / 2)
        {
            _usual += (took - _usual) / 8;
            _samples++;
        }
        else if (_limit <= Floor && !HasRoom && took > _usual + Tolerance && _usual < LongestWay)
        {
            _usual += ((took < LongestWay ? took : LongestWay) - _usual) / (4 * least);
        }
    }

    private void Set(double limit) => _limit = Math.Clamp(limit, Floor, Most);
}

/// <summary>A call that is under way.</summary>
/// <param name="Began">When it was admitted.</param>
/// <param name="Others">How many others were under way then.</param>
internal readonly record struct Ticket(TimeSpan Began, int Others);
