namespace GrainDb.Interfaces.Eventual;

/// <summary>
/// How an eventual keyspace resolves concurrent writes. It never changes for a keyspace. Files contain the numbers.
/// </summary>
public enum ConflictPolicy : byte
{
    /// <summary>The key keeps all values as siblings. A write whose context has seen them replaces them.</summary>
    Siblings,

    /// <summary>
    /// The value with the highest timestamp wins; of equal timestamps, that with the higher dot. The others go to the
    /// list of conflicts.
    /// </summary>
    LastWriterWins,

    /// <summary>A sum: every increment counts once.</summary>
    Counter,

    /// <summary>A set of byte strings. An addition wins over a concurrent removal.</summary>
    ObservedRemoveSet,

    /// <summary>
    /// Fields with values. Of concurrent writes of a field the latest wins; the others go to the list of conflicts. A
    /// write wins over a concurrent removal.
    /// </summary>
    LastWriterWinsMap,

    /// <summary>One value. Of concurrent writes the latest wins; the others go to the list of conflicts.</summary>
    Register,
}
