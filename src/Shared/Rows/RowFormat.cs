namespace GrainDb.Shared.Rows;

/// <summary>
/// A page of a scan or a query as lengths and stored bytes (docs/formats/rows.md). It is the prefix, the JSON of the
/// page without its items, the rows, and a CRC-32 of all that. Each row begins with a <see cref="RowHead"/>.
/// </summary>
internal static class RowFormat
{
    public const string MediaType = "application/vnd.graindb.rows";

    /// <summary>The number of rows, and the length of the JSON.</summary>
    public const int PrefixBytes = 2 * sizeof(uint);

    public const int ChecksumBytes = sizeof(uint);
}
