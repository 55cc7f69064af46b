namespace GrainDb.Cli.Files;

/// <summary>
/// Compares the numbers of cells in the rows of a CSV file. Some programs leave out empty cells at the end, so a short
/// row can be right. But a line break in a cell without quotes also makes short rows, and a delimiter a long one. Only
/// the other rows tell these apart, so the verdict comes at the end of the file.
/// </summary>
/// <param name="header">Says how wide a full row is.</param>
/// <param name="mayOmit">Whether the last columns are optional by design, as <c>expiresAt</c> is.</param>
internal sealed class RowWidths(CsvHeader header, bool mayOmit)
{
    // A header can end with delimiters, which the rows may or may not repeat.
    private readonly TornRows _named = new(header.Width);
    private readonly TornRows _all = new(header.Names.Length);

    private int _narrowestFull = int.MaxValue;
    private (long Line, int Cells) _widest;

    /// <summary>The first row that line breaks may have torn apart, if all other rows are full.</summary>
    public TornRow? TornRow => Usual.IsCertain ? Usual.First : null;

    /// <summary>Whether there are rows so far, and each has a cell for every cell of the header.</summary>
    public bool AreAllComplete => _all is { FullRows: > 0, ShortRows: 0 };

    private TornRows Usual => _all.FullRows > 0 ? _all : _named;

    public void Add(CsvRecord row)
    {
        _named.Add(row);
        _all.Add(row);
        var cells = row.Cells.Length;
        if (cells >= header.Width)
            _narrowestFull = Math.Min(_narrowestFull, cells);
        if (cells > _widest.Cells)
            _widest = (row.Line, cells);
    }

    public void Report(LineWarnings warnings)
    {
        var rows = Usual.First is null ? _named : Usual;
        var areShortRowsOdd = mayOmit
            ? rows.FullRows >= rows.ShortRows || rows.IsCertain
            : rows.FullRows > 0 || rows.First is not null;
        if (rows.ShortRows > 0 && areShortRowsOdd)
            warnings.Add(
                "short",
                rows.FirstShort.Line,
                $"has only {rows.FirstShort.Cells} of {rows.Width} cells; the last columns count as empty. "
                    + "Look for a missing cell, or a line break in a cell without quotes.",
                rows.ShortRows
            );
        if (_widest.Cells > Math.Max(_narrowestFull, header.Names.Length))
            warnings.Add(
                "long",
                _widest.Line,
                $"has {_widest.Cells} cells, and other rows have {_narrowestFull}. "
                    + "Look for a delimiter in a cell without quotes, which moves the cells after it."
            );
    }
}
