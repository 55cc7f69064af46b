using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.State;

/// <summary>
/// When a replica removes all its garbage from its files, however little that is: when its GC threshold enters a new
/// week, or a threshold's record asks for it. So all replicas of a range do it. The replica's gate guards it.
/// </summary>
internal sealed class Erasure
{
    public static readonly TimeSpan Period = TimeSpan.FromDays(7);

    /// <summary>What is garbage at this threshold must leave the disk.</summary>
    public Timestamp WantedUpTo { get; private set; }

    /// <summary>Up to this threshold it has, except from segments that the log deletes as soon as it can.</summary>
    public Timestamp DoneUpTo { get; set; }

    public bool IsPending => WantedUpTo > DoneUpTo;

    /// <summary>The first threshold after another one that begins an erasure.</summary>
    public static Timestamp NextAfter(Timestamp threshold)
    {
        var period = (long)Period.TotalMilliseconds;
        var next = ((threshold.Milliseconds / period) + 1) * period;
        return next > Timestamp.MaxMilliseconds ? Timestamp.Max : Timestamp.FromParts(next, 0);
    }

    /// <param name="before">The last threshold; for the first one, the oldest version.</param>
    /// <param name="threshold">The threshold in force now.</param>
    /// <param name="isAsked">Whether its record asks for an erasure.</param>
    public void NoteThreshold(Timestamp before, Timestamp threshold, bool isAsked)
    {
        if (isAsked || threshold >= NextAfter(before))
            WantedUpTo = threshold;
    }
}
