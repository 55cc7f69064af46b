namespace GrainDb.Cli.Files;

/// <summary>What the user says about a CSV file.</summary>
internal sealed record CsvOptions
{
    /// <summary>Null to detect it.</summary>
    public string? Delimiter { get; init; }

    /// <summary>The line on which the header begins, from 1; null to search for it.</summary>
    public int? HeaderLine { get; init; }

    public IReadOnlyList<ColumnType> Types { get; init; } = [];

    /// <summary>The texts of cells that mean null.</summary>
    public IReadOnlyList<string> Nulls { get; init; } = [];
}
