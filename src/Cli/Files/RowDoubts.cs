using GrainDb.Cli.Printing;

namespace GrainDb.Cli.Files;

/// <summary>
/// Warns of records that are valid CSV, but that their writer may have meant otherwise. An export raises no doubts.
/// </summary>
internal sealed class RowDoubts(CsvHeader header, RowLayout layout, CsvOptions options, LineWarnings warnings)
{
    private static readonly string[] LineEnds = ["\r\n", "\n", "\r"];

    private readonly HashSet<string> _names = [.. header.Record.Filled.Select(Field.Normalize)];
    private bool _isFirstRow = true;
    private long _lineAfterLoneReturn;

    /// <summary>Whether the header is only the first line that could be one, as a title or a row can be.</summary>
    public bool IsHeaderGuessed => layout.TakesAnyHeader && options.HeaderLine is null;

    public void CheckHeader()
    {
        CheckSpannedLines(header.Record);
        if (IsHeaderGuessed && Array.Find(header.Names, LooksLikeData) is { } name)
            warnings.Add(
                "header",
                header.Record.Line,
                $"counts as the header, but '{Shown.Cut(name, 40)}' looks like data. "
                    + "Add a header if the file has none, or name its line with --header-line."
            );
    }

    public void Check(CsvRecord row)
    {
        if (header.IsExport)
            return;
        CheckSpannedLines(row);
        CheckLineEnd(row);
        if (DescribeOtherThanData(row) is { } what)
            warnings.Add(what, row.Line, $"counts as a row, but looks like {what}");
        for (var column = 0; column < Math.Min(row.Cells.Length, header.Width); column++)
            CheckCell(row.Line, column, row.Cells[column]);
        _isFirstRow = false;
    }

    /// <summary>A number, a date or an amount.</summary>
    private static bool LooksLikeData(string cell) => cell.Any(char.IsAsciiDigit) && !cell.Any(char.IsLetter);

    /// <summary>
    /// A quote that was meant as text opens a cell, and a later one, as in <c>7"</c>, closes it. The rows between them
    /// vanish in that cell.
    /// </summary>
    private void CheckSpannedLines(CsvRecord record)
    {
        if (record.LastLine == record.Line)
            return;
        var widths = CountCellsByLine(record.Cells);
        var (least, most) = (
            Math.Min(record.Cells.Length, header.Width),
            Math.Max(record.Cells.Length, header.Names.Length)
        );
        var wholeRows = widths.Count(width => width >= least && width <= most);
        if (widths[0] > 1 && widths[^1] > 1 && wholeRows > widths.Count / 2)
            warnings.Add(
                "span",
                record.Line,
                $"opens a quote that closes in line {record.LastLine}. These lines look like whole rows, "
                    + "but count as one. If the quotes are text, double each and put its cell in quotes."
            );
    }

    /// <summary>How many cells each line would have if the quotes around line breaks were text.</summary>
    private List<int> CountCellsByLine(string[] cells)
    {
        List<int> widths = [0];
        foreach (var cell in cells)
        {
            var parts = cell.Split(LineEnds, StringSplitOptions.None);
            widths[^1] += parts.Length == 1 ? 1 : CountCells(parts[0]);
            for (var part = 1; part < parts.Length; part++)
            {
                if (part == parts.Length - 1 || !string.IsNullOrWhiteSpace(parts[part]))
                    widths.Add(CountCells(parts[part]));
            }
        }

        return widths;

        int CountCells(string text) => text.AsSpan().Count(header.Delimiter[0]) + 1;
    }

    /// <summary>Programs that end lines with a line feed often put no quotes around a carriage return.</summary>
    private void CheckLineEnd(CsvRecord row)
    {
        if (row.Line == _lineAfterLoneReturn)
            warnings.Add(
                "return",
                row.Line - 1,
                "ends with a carriage return alone, unlike the header. If it belongs to a cell, put that in quotes."
            );
        if (row.Raw.EndsWith('\r') && header.Record.Raw.EndsWith('\n'))
            _lineAfterLoneReturn = row.LastLine + 1;
    }

    private string? DescribeOtherThanData(CsvRecord row)
    {
        if (_isFirstRow && options.HeaderLine is null && MayBeHeader(row))
            return $"a header too. Say which it is with --header-line {header.Record.Line} or {row.Line}.";
        if (_isFirstRow && row.Filled.All(cell => cell.Length > 2 && !cell.AsSpan().ContainsAnyExcept("-=:+ ")))
            return "a rule below the header.";
        if (row.Raw.StartsWith("# ", StringComparison.Ordinal))
            return "a comment. If it is a row, put its first cell in quotes.";
        if (row.Raw.StartsWith('\uFEFF'))
            return "the beginning of another file: its first cell keeps a byte-order mark.";
        if (
            row.Filled.All(cell => _names.Contains(Field.Normalize(cell)))
            && _names.SetEquals(row.Filled.Select(Field.Normalize))
        )
            return "another header. The columns keep the order of the first.";
        return null;
    }

    /// <summary>A title like "Sales, by region" has spaces after its commas, unlike the header.</summary>
    private bool MayBeHeader(CsvRecord row) =>
        layout.IsHeader(row.Cells) && (!IsHeaderGuessed || (header.Trims && !row.IsSpaced));

    private void CheckCell(long line, int column, string cell)
    {
        if (cell is [' ', ..] or [.., ' '] && header.Names[column].Length > 0 && header.IsPadded(column))
            warnings.Add(
                "spaces",
                line,
                $"keeps the spaces around the cell '{Shown.Cut(cell, 40)}'. "
                    + "To drop them in all rows, put a space after each delimiter of the header."
            );
        if (layout.IsOwnTable && FormulaGuard.Remove(cell).Length < cell.Length)
            warnings.Add(
                "apostrophe",
                line,
                $"loses the first apostrophe of the cell {Shown.Cut(cell, 40)}, "
                    + "which counts as a guard against formulas. To keep it, write two."
            );
    }
}
