using GrainDb.Interfaces.Eventual;

namespace GrainDb.Engine.Eventual;

/// <summary>Computes the content of a data type from the siblings of its key.</summary>
internal static class CrdtReading
{
    /// <summary>Returns the counter of a key.</summary>
    public static CounterState Counter(DottedSet set)
    {
        return set.Siblings.Aggregate(CounterState.Zero, (joined, sibling) =>
            joined.Join(CounterState.Decode(sibling.Stored))
        );
    }

    /// <summary>Returns the set, map or register of a key.</summary>
    public static DotMapState Map(DottedSet set)
    {
        return set.Siblings.Aggregate(DotMapState.Empty, (joined, sibling) =>
            joined.Join(DotMapState.Decode(sibling.Stored))
        );
    }

    /// <summary>The writes that a reader of a key sees, and that its next write or removal must cover.</summary>
    internal static IEnumerable<Dot> StandingWrites(ConflictPolicy policy, DottedSet set)
    {
        var map = IsCrdt(policy) && policy != ConflictPolicy.Counter ? Map(set) : DotMapState.Empty;
        return set
            .Siblings.Select(sibling => sibling.Dot)
            .Concat(map.Names.SelectMany(map.WritesOf, (_, write) => write.Dot));
    }

    /// <summary>Whether keys with this policy have a data type.</summary>
    public static bool IsCrdt(ConflictPolicy policy) =>
        policy is not (ConflictPolicy.Siblings or ConflictPolicy.LastWriterWins);
}
