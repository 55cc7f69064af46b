using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Mvcc;

/// <summary>An interval that has all keys of some large deletions.</summary>
/// <param name="Start">Inclusive.</param>
/// <param name="End">Exclusive.</param>
/// <param name="Newest">The timestamp of the last of them.</param>
internal sealed record RecentDeletion(byte[] Start, byte[] End, Timestamp Newest)
{
    /// <summary>Whether the deletions may have changed a key of an interval above a timestamp.</summary>
    public bool MayHaveChanged(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end, bool hasEnd, Timestamp after) =>
        Newest > after && start.SequenceCompareTo(End) < 0 && (!hasEnd || end.SequenceCompareTo(Start) > 0);

    /// <summary>Returns the least interval that also covers a later deletion.</summary>
    public RecentDeletion With(RecentDeletion later) =>
        new(
            Start.SequenceCompareTo(later.Start) < 0 ? Start : later.Start,
            End.SequenceCompareTo(later.End) > 0 ? End : later.End,
            later.Newest
        );
}
