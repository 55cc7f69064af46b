namespace GrainDb.Cli.Files;

/// <summary>The header of a CSV file, and the dialect that it shows.</summary>
/// <param name="record">Read without the spaces around its cells.</param>
/// <param name="delimiter">One character.</param>
internal sealed class CsvHeader(CsvRecord record, string delimiter)
{
    public CsvRecord Record => record;

    public string Delimiter => delimiter;

    /// <summary>Empty for a column without a name.</summary>
    public string[] Names { get; } = Array.ConvertAll(record.Cells, name => name.Trim());

    /// <summary>The cells of a full row: up to the last column that has a name.</summary>
    public int Width { get; } = Array.FindLastIndex(record.Cells, name => !string.IsNullOrWhiteSpace(name)) + 1;

    /// <summary>A person who types "key, value" does not mean the spaces, in any row.</summary>
    public bool Trims { get; } = record.IsSpaced;

    /// <summary>Whether the file has all columns of an export, whose cells can hold any text.</summary>
    public bool IsExport { get; } =
        !CsvExport.Columns.Select(Field.Normalize).Except(record.Cells.Select(Field.Normalize)).Any();

    /// <summary>Whether the name of a column has spaces around it that its cells keep.</summary>
    public bool IsPadded(int column) => !Trims && record.Dropped[column] is not (false, false);
}
