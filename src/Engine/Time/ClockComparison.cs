namespace GrainDb.Engine.Time;

/// <summary>
/// Compares the wall clocks of all nodes, and finds which are off. The other clock is read at some moment between
/// question and answer, so a reading is accurate to half of the round trip. Readings are stored relative to this node's
/// monotonic clock. So a jump of its own wall clock shows at once, and that of another one with its next answer.
/// <para>
/// The median of the clocks is within the maximum offset of the true time, as long as fewer than half of them are
/// further off. A clock is off if it differs from the median by more than that offset, while more than half of all
/// nodes that compare clocks do not. Silent nodes count among all, but agree with none.
/// </para>
/// <para>
/// Operators correct several wrong clocks together. So after this node's own wall clock was set, earlier answers of
/// other nodes do not count against it. Those nodes count as silent until they answer again, however long that takes on
/// a busy machine. An answer that took too long to measure the time still shows that a clock was set.
/// </para>
/// <para>A pure machine, which gets the time as an argument. Not thread-safe.</para>
/// </summary>
/// <param name="node">This node.</param>
/// <param name="maxOffset">How far the clocks of two nodes may differ.</param>
internal sealed class ClockComparison(string node, TimeSpan maxOffset)
{
    /// <summary>How long a reading stays valid. In this time clocks drift apart by less than a millisecond.</summary>
    public static readonly TimeSpan ReadingLifetime = TimeSpan.FromSeconds(10);

    /// <summary>
    /// A reading with a larger error does not measure the time. It can only refute an earlier reading.
    /// </summary>
    private static readonly TimeSpan MaxError = TimeSpan.FromMilliseconds(500);

    /// <summary>Replaces the number of a judgement in readings that do not count.</summary>
    private const int Refuted = -1;

    private readonly Dictionary<string, Reading> _others = [];
    private Reading? _own;
    private int _judgements;
    private int _ownSetIn;

    /// <summary>A wall clock relative to this node's monotonic clock.</summary>
    /// <param name="Node">The clock's node.</param>
    /// <param name="Beginning">What the wall clock showed when the monotonic clock was zero.</param>
    /// <param name="Error">The largest possible error in either direction.</param>
    /// <param name="MeasuredAt">Monotonic time of the measurement.</param>
    /// <param name="HeardAt">Monotonic time of the last answer that agrees with this reading.</param>
    /// <param name="HeardIn">
    /// The judgement before which that answer came, or <see cref="Refuted"/> if the answer took too long to measure the
    /// time.
    /// </param>
    private readonly record struct Reading(
        string Node,
        DateTimeOffset Beginning,
        TimeSpan Error,
        TimeSpan MeasuredAt,
        TimeSpan HeardAt,
        int HeardIn
    );

    /// <summary>Records the wall clock of another node.</summary>
    /// <param name="other">The node.</param>
    /// <param name="wall">What its wall clock showed.</param>
    /// <param name="asked">Monotonic time before the question was sent.</param>
    /// <param name="answered">Monotonic time after the answer arrived.</param>
    public void Note(string other, DateTimeOffset wall, TimeSpan asked, TimeSpan answered)
    {
        var error = (answered - asked) / 2;
        var fresh = new Reading(other, wall - asked - error, error, answered, answered, _judgements);
        if (
            _others.TryGetValue(other, out var known)
            && known.HeardIn != Refuted
            && (known.Beginning - fresh.Beginning).Duration() <= known.Error + error
        )
        {
            // An earlier quick answer is more accurate than this slow one.
            if (known.Error < error && answered - known.MeasuredAt < ReadingLifetime)
                _others[other] = known with { HeardAt = answered, HeardIn = _judgements };
            else if (error <= MaxError)
                _others[other] = fresh;
            return;
        }

        // This is the first reading, or the clock was set since the last one.
        _others[other] = error <= MaxError ? fresh : fresh with { HeardIn = Refuted };
    }

    /// <summary>Removes a node that runs an older version and does not report its clock.</summary>
    public void Forget(string other) => _others.Remove(other);

    /// <summary>Compares all clocks.</summary>
    /// <param name="wall">What this node's wall clock shows.</param>
    /// <param name="asked">
    /// Monotonic time before the wall clock was read. On a busy machine, much time may pass between two readings.
    /// </param>
    /// <param name="now">Monotonic time after it was read.</param>
    /// <param name="live">
    /// The other nodes of the cluster. Those that have never reported their clock do not count.
    /// </param>
    public ClockVerdict Judge(DateTimeOffset wall, TimeSpan asked, TimeSpan now, IReadOnlyCollection<string> live)
    {
        foreach (var gone in _others.Keys.Except(live).ToList())
            _others.Remove(gone);
        var own = new Reading(node, wall - asked - ((now - asked) / 2), (now - asked) / 2, now, now, _judgements);
        if (_own is { } before && (own.Beginning - before.Beginning).Duration() > maxOffset + own.Error + before.Error)
            _ownSetIn = _judgements;
        _own = own;
        _judgements++;
        List<Reading> heard =
        [
            own,
            .. _others.Values.Where(reading => now - reading.HeardAt < ReadingLifetime && reading.HeardIn >= _ownSetIn),
        ];
        var median = heard
            .OrderBy(reading => reading.Beginning)
            .ThenBy(reading => reading.Node, StringComparer.Ordinal)
            .ElementAt((heard.Count - 1) / 2);
        bool IsOff(Reading reading) =>
            (reading.Beginning - median.Beginning).Duration() > maxOffset + reading.Error + median.Error;
        ClockOffset OffsetOf(Reading reading) => new(reading.Node, reading.Beginning - median.Beginning);

        var offsets = heard.ConvertAll(OffsetOf);
        var agreeing = heard.Count(reading => !IsOff(reading));
        return agreeing * 2 > _others.Count + 1
            ? new ClockVerdict(Nearest(own, median) + now, offsets, [.. heard.Where(IsOff).Select(OffsetOf)])
            : new ClockVerdict(null, offsets, []) { LacksAnswers = agreeing == heard.Count };
    }

    /// <summary>
    /// Returns this node's wall clock if it is within half of the maximum offset of the median, otherwise the nearest
    /// time within it. So the times that two nodes follow never differ by more than the maximum offset.
    /// </summary>
    private DateTimeOffset Nearest(Reading own, Reading median)
    {
        var reach = (maxOffset / 2) + median.Error;
        return own.Beginning > median.Beginning + reach ? median.Beginning + reach
            : own.Beginning < median.Beginning - reach ? median.Beginning - reach
            : own.Beginning;
    }
}
