using System.Globalization;
using CsvHelper;
using CsvHelper.Configuration;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Files;

/// <summary>
/// Reads CSV as people save it. The header is the first line that has the column of the keys, which also settles the
/// delimiter.
/// </summary>
/// <param name="text">The file.</param>
/// <param name="layout">Knows the column of the keys.</param>
/// <param name="delimiter">Null to detect it.</param>
internal sealed class CsvRecordReader(SourceText text, RowLayout layout, string? delimiter) : IRecordReader
{
    private const int MaxTitleLines = 100;

    private static readonly string[] Delimiters = [",", ";", "\t", "|"];

    public long Line { get; private set; }

    /// <summary>The line of the header, once it is found.</summary>
    public long HeaderLine { get; private set; }

    public IEnumerable<(List<Field> Fields, string? Json)> Read()
    {
        if (FindHeader() is not var (names, settings))
            yield break;
        HeaderLine = Line;
        if (
            names.Where(name => name.Length > 0).CountBy(name => name).FirstOrDefault(name => name.Value > 1).Key is
            { } twice
        )
            throw new VerbException($"Two columns have the name '{Shown.Cut(twice)}'. Rename one.");

        using var parser = new CsvParser(text, settings with { BadDataFound = RefuseOpenQuote }, leaveOpen: true);
        bool? areRowsFull = null;
        for (Line++; parser.Read(); Line = HeaderLine + parser.RawRow + 1)
        {
            text.BeginRow();
            var cells = parser.Record!;
            // The parser does not report a file that is cut off after a doubled quote.
            if (
                parser.RawRecord is [.., '"'] raw
                && !cells[^1].EndsWith('"')
                && raw.EndsWith($"{cells[^1].LastOrDefault()}\"\"", StringComparison.Ordinal)
            )
                throw OpenQuote(cells[^1]);
            if (Array.TrueForAll(cells, string.IsNullOrWhiteSpace))
                continue;
            var (fields, isFull) = (ToFields(names, cells), cells.Length >= names.Length);
            // Half a value would replace the whole one, and lose its expiry.
            if (!isFull && areRowsFull is true && parser.RawRecord is not [.., '\r' or '\n'])
                throw new VerbException(
                    $"The file seems cut off: it ends after {cells.Length} of {names.Length} cells. "
                        + "If the row is whole, end it with a line break."
                );
            areRowsFull = isFull && areRowsFull is not false;
            yield return (fields, null);
        }
    }

    /// <returns>Null if the file is empty.</returns>
    private (string[] Names, CsvConfiguration Settings)? FindHeader()
    {
        (long Line, string Text)? first = null;
        for (Line = 1; Line <= MaxTitleLines + 1 && text.ReadLine() is { } line; Line++)
        {
            if (string.IsNullOrWhiteSpace(line))
                continue;
            first ??= (Line, line);
            foreach (var candidate in delimiter is null ? Delimiters : [delimiter])
            {
                var settings = new CsvConfiguration(CultureInfo.InvariantCulture)
                {
                    Delimiter = candidate,
                    BadDataFound = null,
                    IgnoreBlankLines = false,
                };
                var trimming = settings with { TrimOptions = TrimOptions.Trim };
                var names = Array.ConvertAll(Split(line, trimming), name => name.Trim());
                // A person who types "key, value" does not mean the spaces, in any row.
                if (layout.IsHeader(names))
                    return (
                        names,
                        Split(line, settings) is [_, _, ..] cells && cells.Skip(1).All(cell => cell.StartsWith(' '))
                            ? trimming
                            : settings
                    );
            }
        }

        if (first is not var (number, beginning))
            return null;
        Line = number;
        throw new VerbException(
            $"There is no header with {layout.NeededColumns}; the file begins with '{Shown.Cut(beginning)}'. "
                + "Add one, or name your key's column with --key-from."
        );
    }

    private static string[] Split(string line, CsvConfiguration settings)
    {
        using var parser = new CsvParser(new StringReader(line), settings);
        return parser.Read() ? parser.Record! : [];
    }

    /// <summary>
    /// A quote inside a plain cell, as in <c>5" disk</c>, is text. A cell that begins with one must end with one.
    /// </summary>
    private static void RefuseOpenQuote(BadDataFoundArgs cell)
    {
        if (cell.Field.AsSpan().TrimStart().StartsWith('"'))
            throw OpenQuote(cell.Field);
    }

    private static VerbException OpenQuote(string cell) =>
        new(
            $"The quotes of the cell {Shown.Cut(cell, 40)} do not enclose it. "
                + "Close it with a quote, and double each quote inside."
        );

    private List<Field> ToFields(string[] names, string[] cells)
    {
        if (cells[0].Trim('\uFEFF', '"') == names[0] && cells.AsSpan(1).SequenceEqual(names.AsSpan(1)))
            throw new VerbException("The line repeats the header. Delete it.");
        var fields = new List<Field>(names.Length);
        foreach (var (column, cell) in cells.Index())
        {
            text.RequireDecoded(cell);
            if (column < names.Length && names[column].Length > 0)
                fields.Add(new Field(names[column], FormulaGuard.Remove(cell)));
            else if (!string.IsNullOrWhiteSpace(cell))
                throw new VerbException(
                    $"Column {column + 1} holds '{Shown.Cut(cell, 40)}' and has no name. "
                        + "Name it in the header, or put quotes around a cell that holds the delimiter."
                );
        }

        // Some programs leave out empty cells at the end. But a single cell is more likely a remark, or has another
        // delimiter.
        var missing = names.Skip(cells.Length).Where(name => name.Length > 0).ToList();
        if (cells.Length == 1 && missing.Count > 0)
            throw new VerbException(
                $"The line has only the cell '{Shown.Cut(cells[0], 40)}', and the header has {names.Length}. "
                    + "Complete or delete it."
            );
        fields.AddRange(missing.Select(name => new Field(name, "")));
        return fields;
    }
}
