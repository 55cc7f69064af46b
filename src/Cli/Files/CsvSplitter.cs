using System.Text;

namespace GrainDb.Cli.Files;

/// <summary>
/// Splits text into records by RFC 4180, with any line ends. A quote inside a plain cell, as in <c>5" disk</c>, is
/// text. CsvHelper does not tell which spaces stood outside quotes.
/// </summary>
/// <param name="text">At the beginning of a record.</param>
/// <param name="line">The line at which <paramref name="text"/> stands.</param>
/// <param name="delimiter">Separates cells.</param>
/// <param name="trims">Whether to drop the spaces around cells. Those inside quotes stay.</param>
internal sealed class CsvSplitter(TextReader text, long line, char delimiter, bool trims)
{
    private readonly StringBuilder _raw = new();
    private readonly StringBuilder _cell = new();
    private readonly List<(bool Before, bool After)> _dropped = [];
    private long _line = line;
    private string? _openCell;

    /// <returns>Null at the end of the text.</returns>
    public CsvRecord? Read()
    {
        if (text.Peek() < 0)
            return null;
        _raw.Clear();
        _dropped.Clear();
        _openCell = null;
        List<string> cells = [ReadCell()];
        while (TryTake(delimiter))
            cells.Add(ReadCell());
        TryTake('\r');
        TryTake('\n');
        var record = new CsvRecord(_line, [.. cells], _raw.ToString(), _openCell) { Dropped = [.. _dropped] };
        _line = record.LastLine + 1;
        return record;
    }

    private string ReadCell()
    {
        var isIndented = trims && text.Peek() == ' ';
        SkipSpaces();
        var start = _raw.Length;
        var cell = ReadContent();
        _dropped.Add((isIndented, trims && _raw.Length > start && _raw[^1] == ' '));
        return cell;
    }

    private string ReadContent()
    {
        var start = _raw.Length;
        if (TryTake('"') && ReadQuoted() is { } quoted)
            return quoted;
        while (!IsAtEndOfCell())
            Take();
        var plain = _raw.ToString(start, _raw.Length - start);
        if (plain.AsSpan().TrimStart().StartsWith('"'))
            _openCell ??= plain;
        return trims ? plain.TrimEnd(' ') : plain;
    }

    /// <returns>Null if no quote ends the cell.</returns>
    private string? ReadQuoted()
    {
        _cell.Clear();
        while (text.Peek() >= 0)
        {
            var sign = Take();
            if (sign == '"' && !TryTake('"'))
            {
                SkipSpaces();
                return IsAtEndOfCell() ? _cell.ToString() : null;
            }

            _cell.Append(sign);
        }

        return null;
    }

    private void SkipSpaces()
    {
        while (trims && text.Peek() == ' ')
            Take();
    }

    private bool IsAtEndOfCell() => text.Peek() is var next && (next is < 0 or '\r' or '\n' || next == delimiter);

    private bool TryTake(char sign)
    {
        if (text.Peek() != sign)
            return false;
        Take();
        return true;
    }

    private char Take()
    {
        var sign = (char)text.Read();
        _raw.Append(sign);
        return sign;
    }
}
