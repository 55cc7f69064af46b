using GrainDb.Engine.Time;

namespace GrainDb.Engine.Jobs.Colocation;

/// <summary>When leaders move to one node, and when they part again. Safety depends on none of it.</summary>
internal static class ColocationRules
{
    /// <summary>The joint commits a second that make a pair of ranges busy.</summary>
    public const double BusyRate = 10;

    /// <summary>A pair must be busy for so many rounds in a row. A node's load is the median of as many.</summary>
    public const int SteadyRounds = 5;

    /// <summary>
    /// A range is quiet with fewer joint commits a second. It lies below <see cref="BusyRate"/>, so that a load near
    /// that rate does not come and go.
    /// </summary>
    public const double QuietRate = 5;

    /// <summary>A node takes a group only if it would then use less than this share of its processors.</summary>
    public const double RoomyShare = 0.5;

    /// <summary>A node is overloaded with this share of its processors.</summary>
    public const double OverloadedShare = 0.75;

    /// <summary>
    /// The share of a leader's work that its successor gets. The old leader goes on as a follower, the successor was
    /// one before, and the calls between the two end.
    /// </summary>
    public const double MovedShare = 0.5;

    /// <summary>A node that coordinates this share of a group's commits is where the group's callers are.</summary>
    public const double CallersShare = 2.0 / 3;

    /// <summary>The most groups in the catalog, with those that pause.</summary>
    public const int MaxGroups = 256;

    public static readonly TimeSpan Round = TimeSpan.FromSeconds(1);

    /// <summary>How long a range is quiet before it leaves its group, and how long a new group stays put.</summary>
    public static readonly TimeSpan QuietTime = TimeSpan.FromMinutes(10);

    /// <summary>How long a node is overloaded before it gives a group up.</summary>
    public static readonly TimeSpan OverloadTime = TimeSpan.FromSeconds(30);

    /// <summary>The end of a group relieves its node, which would take the group again without a pause.</summary>
    public static readonly Backoff Pauses = new(TimeSpan.FromMinutes(10), TimeSpan.FromMinutes(320));

    /// <summary>So long after its pause a group is forgotten, and its ranges begin with the shortest one.</summary>
    public static readonly TimeSpan Memory = TimeSpan.FromHours(1);

    /// <summary>A time in the future counts by its distance, so that a wrong clock blocks nothing for good.</summary>
    public static TimeSpan Age(DateTimeOffset then, DateTimeOffset now) => (now - then).Duration();
}
