namespace GrainDb.Cli.Files;

/// <summary>Finds neighbouring short rows that make one full row, as a line break without quotes leaves them.</summary>
/// <param name="width">The cells of a full row.</param>
internal sealed class TornRows(int width)
{
    private bool _doShortRowsDiffer;
    private long _joinedRows;

    /// <summary>The latest short neighbours that are not yet as wide as one row.</summary>
    private readonly List<CsvRecord> _pieces = [];
    private int _joinedCells;

    public int Width => width;

    public long FullRows { get; private set; }

    public long ShortRows { get; private set; }

    public (long Line, int Cells) FirstShort { get; private set; }

    /// <summary>The first rows that make one, joined.</summary>
    public TornRow? First { get; private set; }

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
            _pieces.Clear();
            return;
        }

        if (ShortRows++ == 0)
            FirstShort = (row.Line, cells);
        _doShortRowsDiffer |= cells != FirstShort.Cells;

        // The two halves of the torn cell count as one.
        if (_joinedCells + cells - 1 > width)
            _pieces.Clear();
        _joinedCells = _pieces.Count > 0 ? _joinedCells + cells - 1 : cells;
        _pieces.Add(row);
        if (_joinedCells < width)
            return;
        First ??= Join();
        _joinedRows += _pieces.Count;
        _pieces.Clear();
    }

    private TornRow Join()
    {
        List<string> cells = [.. _pieces[0].Cells];
        foreach (var piece in _pieces.Skip(1))
        {
            cells[^1] += $"\n{piece.Cells[0]}";
            cells.AddRange(piece.Cells.AsSpan(1));
        }

        return new(_pieces[0].Line, _pieces[^1].LastLine, [.. cells]);
    }
}

/// <summary>Neighbouring short rows, read as one.</summary>
internal sealed record TornRow(long Line, long LastLine, string[] Cells);
