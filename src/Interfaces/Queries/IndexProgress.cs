using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Interfaces.Queries;

/// <summary>Asks an indexer how far it is.</summary>
/// <param name="AtLeast">It first catches up with this timestamp; zero for an answer at once.</param>
/// <param name="Wait">After this time it answers even if it is behind.</param>
[GenerateSerializer, Immutable, Alias("graindb.index-catch-up")]
public sealed record IndexCatchUp([property: Id(0)] Timestamp AtLeast, [property: Id(1)] TimeSpan Wait);

/// <summary>How far an index is. It states a fact about the past, so it is true whichever indexer gives it.</summary>
[GenerateSerializer, Immutable, Alias("graindb.index-progress")]
public sealed record IndexProgress : IFailable<IndexProgress>
{
    /// <summary>Null on success.</summary>
    [Id(0)]
    public Failure? Failure { get; init; }

    /// <summary>Whether it has all keys.</summary>
    [Id(1)]
    public bool IsBuilt { get; init; }

    /// <summary>The snapshot of the keys that the entries show.</summary>
    [Id(2)]
    public Timestamp Done { get; init; }

    /// <summary>The snapshot of the entries that shows it; zero if none is known.</summary>
    [Id(3)]
    public Timestamp EntriesAt { get; init; }

    /// <summary>None of its keys has changed after this, up to <see cref="Done"/>.</summary>
    [Id(4)]
    public Timestamp UnchangedSince { get; init; }

    /// <summary>Why the last step failed; null if it did not.</summary>
    [Id(5)]
    public string? Problem { get; init; }

    /// <summary>Whether all keys have their entries for typed queries, which release 0.4.0 did not write.</summary>
    [Id(6)]
    public bool IsWide { get; init; }

    /// <summary>The keys that this indexer has passed in a build. Nodes before 0.7.0 do not count them.</summary>
    [Id(7)]
    public long PassedKeys { get; init; }

    /// <summary>Whether all keys also have their entries for lenient queries, which 0.7.0 did not write.</summary>
    [Id(8)]
    public bool IsLenient { get; init; }

    /// <summary>A bit for each mark that a lenient entry has ever had. Queries scan no others.</summary>
    [Id(9)]
    public int LenientMarks { get; init; }

    /// <summary>Whether keys of a large deletion may still have entries, which queries drop.</summary>
    [Id(10)]
    public bool HasStaleEntries { get; init; }

    /// <summary>A failed request.</summary>
    public static IndexProgress Failed(Failure failure) => new() { Failure = failure };

    /// <summary>Whether a query can read all keys by it, at or above a timestamp.</summary>
    internal bool Shows(Timestamp atLeast) => IsBuilt && !EntriesAt.IsZero && Done >= atLeast;
}
