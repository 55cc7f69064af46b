using System.Text;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Files;

/// <summary>
/// Finds the header of a CSV file: the first record that has the column of the keys. That also settles the delimiter.
/// The search leaves the text anywhere.
/// </summary>
/// <param name="text">The file, at its beginning.</param>
/// <param name="layout">Knows the column of the keys.</param>
/// <param name="options">What the user has settled.</param>
/// <param name="warnings">Gets the doubts about titles.</param>
internal sealed class CsvHeaderSearch(SourceText text, RowLayout layout, CsvOptions options, LineWarnings warnings)
{
    private const int MaxTitleLines = 100;
    private const int MaxHeadLines = 1000;
    private const int MaxHeadLength = 4 * 1024 * 1024;
    private const int ListWidth = 400;

    private readonly string[] _delimiters = options.Delimiter is { } given ? [given] : [",", ";", "\t", "|"];
    private readonly long _firstLine = options.HeaderLine ?? 1;

    /// <summary>The lines from <see cref="_firstLine"/> on, each with its line end.</summary>
    private readonly List<string> _head = [];
    private bool _isHeadCut;

    /// <summary>After an error, the line that is wrong.</summary>
    public long Line { get; private set; } = 1;

    private long LastCandidate =>
        _firstLine + Math.Min(_head.Count - 1, options.HeaderLine is null ? MaxTitleLines : 0);

    /// <returns>Null if the file is empty.</returns>
    public CsvHeader? Find()
    {
        ReadHead();
        if (options.HeaderLine is null && !_isHeadCut && _head.TrueForAll(string.IsNullOrWhiteSpace))
            return null;
        var found = _delimiters
            .Select(each => Search(each, layout.IsHeader))
            .OfType<Candidate>()
            .OrderBy(Rank)
            .ToList();
        if (found is [] && Search(_delimiters[0], layout.IsHeaderOfOneColumn) is { } narrow)
            found.Add(narrow);
        for (
            Line = _firstLine;
            Line <= (found is [var first, ..] ? first.Header.Record.LastLine : LastCandidate);
            Line++
        )
            text.RequireDecoded(TextOf(Line));
        if (found is not [var best, ..])
            throw NoHeader();

        Line = best.Header.Record.Line;
        if (found is [_, var second, ..] && Rank(second) == Rank(best))
            throw new VerbException(
                $"The header fits the delimiters '{best.Header.Delimiter}' and '{second.Header.Delimiter}'. "
                    + "Choose one with --delimiter."
            );
        best.Header.Record.RequireClosedQuotes();
        foreach (var title in best.Titles)
            CheckTitle(title, best.Header);
        return best.Header;
    }

    private void ReadHead()
    {
        while (Line < _firstLine && text.ReadLine() is not null)
            Line++;
        text.BeginRow();
        var line = new StringBuilder();
        for (var length = 0; length < MaxHeadLength && _head.Count < MaxHeadLines && text.Peek() >= 0; length++)
        {
            var sign = (char)text.Read();
            line.Append(sign);
            if (text.Peek() < 0 || sign == '\n' || (sign == '\r' && text.Peek() != '\n'))
            {
                _head.Add(line.ToString().TrimStart('\uFEFF'));
                line.Clear();
            }
        }

        _isHeadCut = text.Peek() >= 0;
    }

    private Candidate? Search(string delimiter, Func<string[], bool> isHeader)
    {
        var titles = new List<CsvRecord>();
        for (var line = _firstLine; line <= LastCandidate; )
        {
            var record = RecordAt(line, delimiter);
            if (isHeader(record.Cells))
                return new(new CsvHeader(record, delimiter), titles);
            titles.Add(record);
            // A title is free text, so a quote that it leaves open does not hide the next line.
            line = record.OpenCell is null ? record.LastLine + 1 : line + 1;
        }

        return null;
    }

    /// <summary>
    /// The lowest is the header. A wrong delimiter cuts quoted cells apart, so a reading without loose quotes comes
    /// first. Excel's line <c>sep=;</c> decides between equals.
    /// </summary>
    private (bool HasLooseQuotes, long Line, bool IsUnannounced) Rank(Candidate candidate)
    {
        var (header, titles) = candidate;
        var hasLooseQuotes =
            header.Record.OpenCell is not null
            || titles.Exists(LeavesQuoteOpen)
            || Array.Exists(header.Names, name => name.Contains('"') && !IsQuoted(name));
        return (hasLooseQuotes, header.Record.Line, _head[0].TrimEnd('\r', '\n') != $"sep={header.Delimiter}");

        bool IsQuoted(string name) =>
            header.Record.Raw.Contains(name.Replace("\"", "\"\"", StringComparison.Ordinal), StringComparison.Ordinal);
    }

    /// <summary>The true header may lack the column of the keys, while a row below holds that word.</summary>
    private void CheckTitle(CsvRecord title, CsvHeader header)
    {
        var headerLine = header.Record.Line;
        foreach (var delimiter in _delimiters.OrderBy(delimiter => delimiter != header.Delimiter))
        {
            var above = RecordAt(title.Line, delimiter);
            var width = RecordAt(headerLine, delimiter).Filled.Count();
            if (width < 2 || above.Filled.Count() < width || LeavesQuoteOpen(above))
                continue;
            Line = title.Line;
            throw new VerbException(
                $"The line has too many cells for a title, and is no header with {layout.NeededColumns}. "
                    + $"Its columns are: {ListColumns(above)}. Name your key's column with --key-from, "
                    + $"or give --header-line {headerLine} if that line is the header."
            );
        }

        var isSentence = !header.Trims && title.IsSpaced;
        if (LeavesQuoteOpen(title) || (title.Filled.Count() > 1 && !isSentence))
            warnings.Add(
                "title",
                title.Line,
                $"{(LeavesQuoteOpen(title) ? "leaves a quote open" : "has several cells")}, and is skipped as a title. "
                    + $"If line {headerLine} is the header, give --header-line {headerLine}."
            );
    }

    private VerbException NoHeader()
    {
        Line = _firstLine;
        if (_head.Count == 0 && !_isHeadCut)
            return new($"--header-line is {_firstLine}, and the file ends before that line.");
        var limit =
            _isHeadCut && _head.Count < MaxHeadLines
                ? $" Import looks for the header in {MaxHeadLength} characters."
                : "";
        if (options.HeaderLine is not null && _head.Count > 0)
        {
            var widest = _delimiters.Select(sign => RecordAt(Line, sign)).MaxBy(row => row.Filled.Count())!;
            var content = widest.Filled.Any() ? $"Its columns are: {ListColumns(widest)}." : "It is empty.";
            return new($"The line is no header with {layout.NeededColumns}. {content}{limit}");
        }

        var filled = _head.FindIndex(line => !string.IsNullOrWhiteSpace(line));
        Line += Math.Max(filled, 0);
        var beginning = filled < 0 ? "" : $"; the file begins with '{Shown.Cut(TextOf(Line).TrimEnd('\r', '\n'))}'";
        return new(
            $"There is no header with {layout.NeededColumns}{beginning}. Add one, name your key's column with "
                + $"--key-from, or give --header-line if more than {MaxTitleLines} lines are above it.{limit}"
                + (layout.IsOwnTable ? "" : " For a table without a key, give --number-rows.")
        );
    }

    private string TextOf(long line) => _head[(int)(line - _firstLine)];

    private CsvRecord RecordAt(long line, string delimiter)
    {
        using var rest = new HeadReader(_head, (int)(line - _firstLine));
        return new CsvSplitter(rest, line, delimiter[0], trims: true).Read()
            ?? new CsvRecord(line, [""], "", OpenCell: null);
    }

    private static bool LeavesQuoteOpen(CsvRecord title) => title.OpenCell is not null && title.LastLine > title.Line;

    private static string ListColumns(CsvRecord record) => Shown.Cut(string.Join(", ", record.Filled), ListWidth);

    private sealed record Candidate(CsvHeader Header, List<CsvRecord> Titles);

    /// <summary>Reads the lines from one on. A copy of them for each record and delimiter would be gigabytes.</summary>
    private sealed class HeadReader(List<string> lines, int first) : TextReader
    {
        private int _line = first;
        private int _column;

        public override int Peek()
        {
            while (_line < lines.Count && _column >= lines[_line].Length)
                (_line, _column) = (_line + 1, 0);
            return _line < lines.Count ? lines[_line][_column] : -1;
        }

        public override int Read()
        {
            var sign = Peek();
            _column++;
            return sign;
        }
    }
}
