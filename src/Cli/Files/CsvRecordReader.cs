using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Files;

/// <summary>
/// Reads CSV as people save it. Where the file allows two readings, it refuses or warns, and names the line.
/// </summary>
/// <param name="text">The file.</param>
/// <param name="layout">Knows the column of the keys.</param>
/// <param name="options">What the user has settled.</param>
/// <param name="warnings">Has all doubts when the last row is read.</param>
internal sealed class CsvRecordReader(SourceText text, RowLayout layout, CsvOptions options, LineWarnings warnings)
    : IRecordReader
{
    public long Line { get; private set; }

    /// <summary>The line of the header, once it is found.</summary>
    public long HeaderLine { get; private set; }

    /// <summary>The header, once it is found, if that was a guess.</summary>
    public CsvRecord? GuessedHeader { get; private set; }

    /// <summary>Whether the file has all columns of an export, once the header is found.</summary>
    public bool IsExport { get; private set; }

    public IEnumerable<(List<Field> Fields, string? Json)> Read()
    {
        if (ReadHeader() is not { } header)
            yield break;
        var types = ColumnType.Assign(options.Types, header.Names);
        var widths = new RowWidths(header, mayOmit: !layout.IsOwnTable);
        var doubts = new RowDoubts(header, layout, options, warnings);
        doubts.CheckHeader();
        GuessedHeader = doubts.IsHeaderGuessed ? header.Record : null;

        Line = header.Record.LastLine + 1;
        var splitter = new CsvSplitter(text, Line, header.Delimiter[0], header.Trims);
        while (splitter.Read() is { } row)
        {
            text.BeginRow();
            row.RequireClosedQuotes();
            if (row.Filled.Any())
            {
                var fields = ToFields(header.Names, types, row.Cells);
                // Half a value would replace the whole one, and lose its expiry.
                if (row.Cells.Length < header.Names.Length && widths.AreAllComplete && !row.HasLineEnd)
                    throw new VerbException(
                        $"The file seems cut off: it ends after {row.Cells.Length} of {header.Names.Length} cells. "
                            + "If the row is whole, end it with a line break."
                    );
                widths.Add(row);
                doubts.Check(row);
                yield return (fields, null);
            }

            Line = row.LastLine + 1;
        }

        if (widths.TornRow is { } torn && IsValidRow(header.Names, types, torn.Cells))
        {
            Line = torn.Line;
            throw new VerbException(
                $"The rows from here to line {torn.LastLine} are short, and together make one. "
                    + "Put quotes around the cell with the line break, or give each row all its delimiters."
            );
        }

        widths.Report(warnings);
    }

    /// <summary>Leaves the text at the first line below the header.</summary>
    /// <returns>Null if the file is empty.</returns>
    private CsvHeader? ReadHeader()
    {
        var search = new CsvHeaderSearch(text, layout, options, warnings);
        CsvHeader? header;
        try
        {
            header = search.Find();
        }
        finally
        {
            Line = search.Line;
        }

        if (header is null)
            return null;
        HeaderLine = Line = header.Record.Line;
        IsExport = header.IsExport;
        var names = header.Names.Where(name => name.Length > 0);
        if (names.CountBy(name => name).FirstOrDefault(name => name.Value > 1).Key is { } twice)
            throw new VerbException($"Two columns have the name '{Shown.Cut(twice)}'. Rename one.");
        text.MoveBelow(header.Record.LastLine);
        return header;
    }

    /// <summary>
    /// Two rows that leave out their expiry have the cells of one full row, but its expiry would be the second value.
    /// </summary>
    private bool IsValidRow(string[] names, ColumnType?[] types, string[] cells)
    {
        try
        {
            layout.Check(ToFields(names, types, cells));
            return true;
        }
        catch (VerbException)
        {
            return false;
        }
    }

    private List<Field> ToFields(string[] names, ColumnType?[] types, string[] cells)
    {
        if (cells[0].Trim('\uFEFF', '"') == names[0] && cells.AsSpan(1).SequenceEqual(names.AsSpan(1)))
            throw new VerbException("The line repeats the header. Delete it.");
        foreach (var (column, cell) in cells.Index())
        {
            text.RequireDecoded(cell);
            if ((column >= names.Length || names[column].Length == 0) && !string.IsNullOrWhiteSpace(cell))
                throw new VerbException(
                    $"Column {column + 1} holds '{Shown.Cut(cell, 40)}' and has no name. "
                        + "Name it in the header, or put quotes around a cell that holds the delimiter."
                );
        }

        // Some programs leave out empty cells at the end. But a single cell is more likely a remark, or has another
        // delimiter.
        if (cells.Length == 1 && names.Skip(1).Any(name => name.Length > 0))
            throw new VerbException(
                $"The line has only the cell '{Shown.Cut(cells[0], 40)}', and the header has {names.Length}. "
                    + "Complete or delete it."
            );
        var fields = new List<Field>(names.Length);
        foreach (var (column, name) in names.Index())
        {
            var cell = column < cells.Length ? FormulaGuard.Remove(cells[column]) : "";
            if (name.Length > 0)
                fields.Add(ToField(name, cell, types[column]));
        }

        return fields;
    }

    private Field ToField(string name, string cell, ColumnType? type) =>
        type is { IsString: true } ? new(name, cell)
        : options.Nulls.Contains(ColumnType.Trim(cell), StringComparer.Ordinal) ? new(name, "") { Typed = "null" }
        : new(name, cell) { Typed = type?.ToJson(cell) };
}
