namespace GrainDb.Interfaces.Queries;

/// <summary>Bounds of queries and indexes.</summary>
internal static class QueryLimits
{
    public const int MaxQueryBytes = 4 * 1024 * 1024;

    /// <summary>Outside UTC, one comparison of times in C# takes four.</summary>
    public const int MaxConditions = 256;

    /// <summary>How deep <c>and</c>, <c>or</c>, <c>not</c> and <c>any</c> nest.</summary>
    public const int MaxLevels = 24;

    /// <summary>The members and positions of one path.</summary>
    public const int MaxPathSteps = 16;

    /// <summary>The values of one <c>in</c>.</summary>
    public const int MaxListValues = 1_000;

    /// <summary>A page ends after so many keys, however few of them match. A count by a scan goes on.</summary>
    public const int MaxExaminedKeys = 100_000;

    /// <summary>Each page of an order that no index has passes all its matches.</summary>
    public const int MaxSortedMatches = 100_000;

    /// <summary>The rows beyond its own that a page reads to sort texts that begin alike.</summary>
    public const int MaxTiedBytes = 64 << 20;

    /// <summary>The names in the <c>ranks</c> of one field. C# gives up to five for a value of an enum.</summary>
    public const int MaxRanks = 2_000;

    /// <summary>The operand of <c>contains</c>. A search can compare it at every byte of a value.</summary>
    public const int MaxSearchedBytes = 1024;

    /// <summary>A cursor has a sort key for each.</summary>
    public const int MaxOrderFields = 8;

    /// <summary>A page ends before one more.</summary>
    public const int MaxGroups = 1_000;

    /// <summary>The indexes of one keyspace.</summary>
    public const int MaxIndexes = 64;

    public const int MaxIndexFields = 4;

    /// <summary>A default is read for each missing value.</summary>
    public const int MaxDefaultBytes = 1024;

    /// <summary>The scalars that count as missing at one step. Each value there is compared with all.</summary>
    public const int MaxUnsetValues = 8;

    /// <summary>The catalog has all definitions of a keyspace in one row.</summary>
    public const int MaxDefinitionBytes = 16 * 1024;

    /// <summary>The bytes or digits of a field that an entry has. Stored entries depend on it.</summary>
    public const int EntryFieldLength = 200;

    /// <summary>A longer array gets one entry, which every query reads. Stored entries depend on it.</summary>
    public const int MaxIndexedElements = 1_000;
}
