using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Interfaces.Queries;

/// <summary>The queries that a node offers to the API in its process.</summary>
internal interface IQueries
{
    /// <summary>Reads one page.</summary>
    /// <exception cref="GrainDbException">The query is wrong, or cannot be answered.</exception>
    Task<QueryResult> QueryAsync(QueryRequest request, TimeSpan timeout, CancellationToken cancellationToken);
}

/// <summary>A page of a query, as it is asked for. The node checks the condition and the order.</summary>
internal sealed record QueryRequest(string Keyspace)
{
    public byte[] Prefix { get; init; } = [];

    public byte[] Suffix { get; init; } = [];

    /// <summary>The condition as JSON; null for none.</summary>
    public byte[]? Where { get; init; }

    /// <summary>The order as JSON; null for none.</summary>
    public byte[]? OrderBy { get; init; }

    /// <summary>A field as JSON; null for no groups.</summary>
    public byte[]? GroupBy { get; init; }

    /// <summary>A field as JSON; null for no sum.</summary>
    public byte[]? Sum { get; init; }

    public int Limit { get; init; } = KeyLimits.DefaultScanLimit;

    public bool KeysOnly { get; init; }

    /// <summary>Whether it wants no rows. Always so with groups or a sum.</summary>
    public bool CountOnly { get; init; }

    /// <summary>Whether a class reads the values, so that the query should find what those reads give.</summary>
    public bool IsTyped { get; init; }

    /// <summary>Zero for the present.</summary>
    public Timestamp AsOf { get; init; }

    public ReadConsistency Consistency { get; init; }

    /// <summary>The end of the previous page; null on the first.</summary>
    public QueryPosition? From { get; init; }

    /// <summary>Whether the caller may learn of the keys of an index.</summary>
    public Func<IndexDefinition, bool> MayUse { get; init; } = static _ => true;
}

/// <summary>Where the next page begins.</summary>
/// <param name="ReadTimestamp">The snapshot of all pages; zero to continue in the present.</param>
/// <param name="ResumeKey">A routing key, or a position in the index or the order.</param>
/// <param name="Index">The id of the index's entries; empty if the query scans.</param>
/// <param name="EntriesAt">When the entries were those of the snapshot.</param>
internal sealed record QueryPosition(Timestamp ReadTimestamp, byte[] ResumeKey, Guid Index, Timestamp EntriesAt)
{
    /// <summary>Whether each page sorts the matches, because no index has their order.</summary>
    public bool IsSorted { get; init; }

    /// <inheritdoc cref="QueryResult.LenientMarks"/>
    public int? LenientMarks { get; init; }
}

/// <summary>A page of a query.</summary>
/// <param name="Page">Its rows and figures.</param>
/// <param name="Next">Null on the last page.</param>
/// <param name="Index">The name of the index; null if it scanned.</param>
internal sealed record QueryResult(ScanResult Page, QueryPosition? Next, string? Index)
{
    /// <summary>With groups or a sum. A sum without groups has at most one, whose value is null.</summary>
    public IReadOnlyList<QueryGroup> Groups { get; init; } = [];

    /// <summary>
    /// Null unless the values were read leniently. Then <see cref="IndexProgress.LenientMarks"/>, or zero for a scan.
    /// </summary>
    public int? LenientMarks { get; init; }

    /// <inheritdoc cref="QueryPosition" path="/param[@name='EntriesAt']"/>
    public Timestamp EntriesAt { get; init; }

    /// <summary>The bytes of a position before the fields of the order.</summary>
    public int HeadLength { get; init; }

    /// <summary>Whether the position of a row may have only the beginning of a text.</summary>
    public bool MayHaveCutTexts { get; init; }

    /// <summary>The index of the order, if the page began with it and then took a shorter way.</summary>
    public string? LeftIndex { get; init; }

    /// <summary>For how long the page has waited for an index, or for its turn to scan in place of one.</summary>
    public TimeSpan IndexWait { get; init; }
}

/// <summary>The matches of a page that have one value, which is JSON. Equal values have the same text.</summary>
internal sealed record QueryGroup(string Value, Totals Totals);
