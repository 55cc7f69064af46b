namespace GrainDb.Cli.Files;

/// <summary>Finds neighbouring short rows that make one full row, as a line break without quotes leaves them.</summary>
/// <param name="width">The cells of a full row.</param>
internal sealed class TornRows(int width)
{
    private bool _doShortRowsDiffer;
    private long _joinedRows;

    /// <summary>The latest short neighbours that are not yet as wide as one row.</summary>
    private (long Line, int Cells, int Rows) _pieces;

    public int Width => width;

    public long FullRows { get; private set; }

    public long ShortRows { get; private set; }

    public (long Line, int Cells) FirstShort { get; private set; }

    /// <summary>The lines of the first rows that make one.</summary>
    public (long Line, long LastLine)? First { get; private set; }

    /// <summary>
    /// Whether line breaks explain every short row. Where most rows have two of three cells, any two of them make one,
    /// and that shows nothing.
    /// </summary>
    public bool IsCertain => _joinedRows == ShortRows && (_doShortRowsDiffer || FullRows * 2 >= ShortRows);

    public void Add(CsvRecord row)
    {
        var cells = row.Cells.Length;
        if (cells >= width)
        {
            FullRows++;
            _pieces = default;
            return;
        }

        if (ShortRows++ == 0)
            FirstShort = (row.Line, cells);
        _doShortRowsDiffer |= cells != FirstShort.Cells;

        // The two halves of the torn cell count as one.
        var together = _pieces.Cells + cells - 1;
        _pieces =
            _pieces.Rows > 0 && together <= width ? (_pieces.Line, together, _pieces.Rows + 1) : (row.Line, cells, 1);
        if (_pieces.Cells < width)
            return;
        First ??= (_pieces.Line, row.LastLine);
        _joinedRows += _pieces.Rows;
        _pieces = default;
    }
}
