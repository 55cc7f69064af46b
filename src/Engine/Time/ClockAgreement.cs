using GrainDb.Interfaces.Nodes;

namespace GrainDb.Engine.Time;

/// <summary>
/// A node's part in agreeing on the time. The host repeatedly asks all other nodes for their clocks, and calls
/// <see cref="Conclude"/> after each round, which adjusts the <see cref="DatabaseTime"/>:
/// <list type="number">
/// <item>
/// If more than half of the nodes have the same time, this node follows it. It uses its own wall clock if that is one
/// of them.
/// </item>
/// <item>
/// If another node with a correct wall clock has timestamps that are ahead, because the clocks were wrong before, this
/// node's timestamps follow them.
/// </item>
/// <item>
/// Without such a majority, the time continues by the monotonic clock, so a jump of the node's own wall clock has no
/// effect.
/// </item>
/// </list>
/// <para>
/// A starting node takes its time from its first conclusion. Before it, the node must neither lead a range nor write.
/// After a crash it asks all nodes again.
/// </para>
/// Not thread-safe.
/// </summary>
/// <param name="node">This node.</param>
/// <param name="clocks">Its wall clock and its monotonic clock.</param>
/// <param name="time">The time that this node's timestamps follow.</param>
/// <param name="maxOffset">How far the clocks of two nodes may differ.</param>
internal sealed class ClockAgreement(string node, TimeProvider clocks, DatabaseTime time, TimeSpan maxOffset)
{
    private readonly ClockComparison _comparison = new(node, maxOffset);
    private readonly Dictionary<string, (DateTimeOffset Timestamps, long At)> _timestamps = [];
    private readonly long _beginning = clocks.GetTimestamp();

    /// <summary>
    /// Whether timestamps of the nodes were apart at the last conclusion. Such nodes refuse each other's timestamps, so
    /// the next round should begin soon.
    /// </summary>
    public bool AreTimestampsApart { get; private set; }

    /// <summary>Returns this node's clocks, for other nodes.</summary>
    public static ClockReading Read(TimeProvider clocks, DatabaseTime time)
    {
        return new ClockReading(clocks.GetUtcNow(), time.GetUtcNow());
    }

    /// <summary>Records another node's answer.</summary>
    /// <param name="other">The node.</param>
    /// <param name="reading">The other node's clocks; null if it runs an older version.</param>
    /// <param name="asked">Monotonic timestamp before the question was sent.</param>
    public void Note(string other, ClockReading? reading, long asked)
    {
        if (reading is null)
        {
            _comparison.Forget(other);
            _timestamps.Remove(other);
            return;
        }

        var answered = clocks.GetTimestamp();
        _comparison.Note(
            other,
            reading.Wall,
            clocks.GetElapsedTime(_beginning, asked),
            clocks.GetElapsedTime(_beginning, answered)
        );
        _timestamps[other] = (reading.Timestamps, answered);
    }

    /// <summary>Compares the known clocks, and adjusts the time.</summary>
    /// <param name="live">The other nodes of the cluster.</param>
    /// <param name="mayBegin">Whether enough nodes have answered for the first conclusion. Ignored after it.</param>
    public ClockVerdict Conclude(IReadOnlyCollection<string> live, bool mayBegin)
    {
        foreach (var gone in _timestamps.Keys.Except(live).ToList())
            _timestamps.Remove(gone);
        var asked = clocks.GetTimestamp();
        var wall = clocks.GetUtcNow();
        var now = clocks.GetTimestamp();
        var verdict = _comparison.Judge(
            wall,
            clocks.GetElapsedTime(_beginning, asked),
            clocks.GetElapsedTime(_beginning, now),
            live
        );
        if (verdict.Agreed is { } agreed && (mayBegin || time.IsSettled))
        {
            time.Follow(agreed, now);
            FollowTimestamps(verdict, agreed, live);
        }

        return verdict;
    }

    /// <summary>
    /// Raises this node's timestamps to those that other nodes gave out while the clocks were wrong. It ignores nodes
    /// whose clock is off. It also ignores timestamps so far ahead that no node could write any more, unless this
    /// node's are as far ahead.
    /// </summary>
    private void FollowTimestamps(ClockVerdict verdict, DateTimeOffset agreed, IReadOnlyCollection<string> live)
    {
        var isAnotherBehind = false;
        AreTimestampsApart = false;
        foreach (var other in live)
        {
            if (!_timestamps.TryGetValue(other, out var known))
            {
                isAnotherBehind = true;
                continue;
            }

            // A lower bound for the other node's present timestamps. So two nodes that follow each other do not push
            // each other ahead.
            var since = clocks.GetElapsedTime(known.At);
            var shown = known.Timestamps + (since * DatabaseTime.SpeedAt(known.Timestamps - agreed));
            AreTimestampsApart |=
                since < ClockComparison.ReadingLifetime && (time.GetUtcNow() - shown).Duration() > maxOffset;
            if (
                verdict.FindOff(other) is null
                && shown - agreed > maxOffset
                && (shown - agreed <= DatabaseTime.MaxLead || time.Lead > DatabaseTime.MaxLead)
            )
                time.RaiseTo(shown);
            isAnotherBehind |= since > ClockComparison.ReadingLifetime || time.GetUtcNow() - shown > maxOffset / 2;
        }

        // The other node may read at a snapshot below this node's writes.
        if (isAnotherBehind && time.Lead > maxOffset)
            time.NoteApart();
    }
}
