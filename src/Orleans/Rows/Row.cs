using GrainDb.Client;

namespace GrainDb.Providers.Rows;

internal sealed record Row(string Key, Blob Value, string Version);

internal sealed record RowPage(IReadOnlyList<Row> Rows, string Snapshot)
{
    /// <summary>Gives the next page; null on the last one.</summary>
    public string? Cursor { get; init; }
}

/// <param name="Keyspace">The keyspace.</param>
/// <param name="Key">The key.</param>
/// <param name="Value">Null to delete the row.</param>
/// <param name="Expected">The version that the row must have, or <see cref="RowVersion.Absent"/>; null for any.</param>
internal sealed record RowWrite(string Keyspace, string Key, Blob? Value, string? Expected)
{
    /// <summary>The row stays as it is, and only its condition counts. Only for a transaction.</summary>
    public bool IsCheck { get; init; }

    /// <summary>After this time the row expires.</summary>
    public TimeSpan? TimeToLive { get; init; }

    /// <summary>The unique rules that a put obeys, with commas between them; null for none.</summary>
    public string? UniqueRules { get; init; }
}
