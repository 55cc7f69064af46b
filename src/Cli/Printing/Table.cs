namespace GrainDb.Cli.Printing;

/// <summary>
/// Prints rows in aligned columns. It holds back a bounded number of rows to measure them, so a table can have any
/// length.
/// </summary>
internal sealed class Table(Output output, string[] headings) : IDisposable
{
    private const int MaxHeldRows = 1000;

    /// <summary>A longer cell shifts its own row, and not all others.</summary>
    private const int MaxColumnWidth = 60;

    private readonly List<string[]> _rows = [headings];
    private readonly int[] _widths = new int[headings.Length];
    private bool _hasRows;

    public void Add(params string[] cells)
    {
        _hasRows = true;
        _rows.Add(Array.ConvertAll(cells, Shown.Line));
        if (_rows.Count >= MaxHeldRows)
            Flush();
    }

    /// <summary>Prints the rows so far. A table without rows prints nothing.</summary>
    public void Flush()
    {
        if (!_hasRows || _rows.Count == 0)
            return;
        for (var column = 0; column < _widths.Length; column++)
            _widths[column] = Math.Clamp(_rows.Max(row => row[column].Length), _widths[column], MaxColumnWidth);
        foreach (var row in _rows)
            output.Line(string.Join("  ", row.Select((cell, column) => cell.PadRight(_widths[column]))).TrimEnd(' '));
        _rows.Clear();
    }

    public void Dispose() => Flush();
}
