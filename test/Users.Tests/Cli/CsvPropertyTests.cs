using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using CsCheck;
using GrainDb.Cli.Files;

namespace GrainDb.Cli.Tests;

/// <summary>Tables that the tests write with a writer of their own.</summary>
public sealed class CsvPropertyTests
{
    private static readonly string[] Signs = [.. "a7 ,;|\t\"\n\r#ä=".Select(sign => $"{sign}"), "\r\n", "😀", "id"];

    private static readonly Gen<string> Text = Gen.OneOf(Signs).Array[0, 5].Select(parts => string.Concat(parts));

    /// <summary>Some cells are long, and have many lines.</summary>
    private static readonly Gen<string> Cell = Gen.Select(Text, Gen.Int[0, 40], (text, lot) =>
        lot == 0 ? string.Concat(Enumerable.Repeat(text, 1500)) : text
    );

    private static readonly Gen<Dialect> Dialects = Gen.Select(
        Gen.OneOf(",", ";", "\t", "|"),
        Gen.OneOf("\n", "\r\n", "\r"),
        Gen.OneOf(new UTF8Encoding(false), Encoding.UTF8, Encoding.Unicode, Encoding.BigEndianUnicode),
        Gen.OneOf("", "Customers", "\"Two\nlines\"\n"),
        Gen.Bool.Array[5],
        (delimiter, end, encoding, title, flags) =>
            new Dialect(delimiter, end, encoding, title, flags[0], flags[1], flags[2], flags[3], flags[4])
    );

    /// <summary>The first row is the header, with the column <c>id</c> anywhere.</summary>
    private static readonly Gen<string[][]> Tables =
        from width in Gen.Int[2, 5]
        from key in Gen.Int[0, width - 1]
        from names in Text.Array[width]
        from rows in Cell.Array[width].Array[1, 6]
        select rows.Select((row, number) => row.Select((cell, at) => at == key ? $"k{number}" : cell).ToArray())
            .Prepend([.. names.Select((name, at) => at == key ? "id" : $"c{name}{at}")])
            .ToArray();

    [Fact]
    public void A_table_comes_back_equal_from_every_dialect_with_its_lines() =>
        Gen.Select(Tables, Dialects)
            .Sample(
                (table, dialect) =>
                {
                    var (text, lines) = dialect.Write(table);

                    var rows = Open(text, dialect).Read().ToList();

                    Assert.Equal(lines, rows.Select(found => found.Line));
                    Assert.Equal(
                        table.Skip(1).Select(row => table[0].Zip(row).ToArray()),
                        rows.Select(found =>
                            JsonElement
                                .Parse(found.Row.Value!.Value.Bytes.Span)
                                .EnumerateObject()
                                .Select(member => (member.Name, member.Value.GetString()!))
                                .ToArray()
                        )
                    );
                },
                iter: Effort.Of(60, 5_000),
                print: sample => JsonSerializer.Serialize(sample.Item2.Write(sample.Item1).Text)
            );

    [Fact]
    public void A_line_break_without_quotes_is_refused_and_two_loose_quotes_get_a_warning() =>
        Gen.Select(Dialects, Gen.Int[3, 6], Gen.Int[0, 2], Gen.Int[0, 11])
            .Sample(
                (any, width, row, lot) =>
                {
                    var dialect = any with { QuotesAll = false };
                    var (text, lines) = dialect.Write([
                        .. Enumerable
                            .Range(-1, 6)
                            .Select(y =>
                                Enumerable.Range(0, width).Select(x => (x, y) is (0, -1) ? "id" : $"<{x}:{y}>")
                            )
                            .Select(cells => cells.ToArray()),
                    ]);
                    var (cell, below) = (
                        $"<{1 + (lot % (width - 2))}:{row}>",
                        $"<{1 + (lot % (width - 2))}:{row + 2}>"
                    );

                    var torn = Open(text.Replace(cell, $"x{dialect.End}y", StringComparison.Ordinal), dialect);
                    var quoted = Open(
                        text.Replace(cell, "\"5 inch", StringComparison.Ordinal)
                            .Replace(below, "7\"", StringComparison.Ordinal),
                        dialect
                    );

                    Assert.StartsWith(
                        $"Line {lines[row]}: The rows from here to line {lines[row] + 1} ",
                        Assert.Throws<Running.VerbException>(() => torn.Read().Count()).Message,
                        StringComparison.Ordinal
                    );
                    Assert.Equal(3, quoted.Read().Count());
                    Assert.StartsWith(
                        $"line {lines[row]} opens a quote that closes in line {lines[row + 2]}.",
                        Assert.Single(quoted.Warnings),
                        StringComparison.Ordinal
                    );
                },
                iter: Effort.Of(50, 2_500)
            );

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Every_short_text_has_an_open_cell_exactly_if_its_quotes_are_wrong(bool trims)
    {
        var cell = trims ? """(?: *"(?:[^"]|"")*" *|(?! *")[^,\n]*)""" : """(?:"(?:[^"]|"")*"|(?! *")[^,\n]*)""";
        var valid = new Regex($@"\A{cell}(?:[,\n]{cell})*\z", RegexOptions.None, Hanging.Limit);
        IEnumerable<string> texts = [""];
        for (var length = 1; length <= 6; length++)
        {
            texts = [.. texts.SelectMany(text => "a,\" \n".Select(sign => text + sign))];
            Assert.Empty(
                texts
                    .Where(text => IsClosed(text) != valid.IsMatch(text))
                    .Select(text => JsonSerializer.Serialize(text))
            );
        }

        bool IsClosed(string text)
        {
            var splitter = new CsvSplitter(new StringReader(text), 1, ',', trims);
            return Enumerable.Range(0, text.Length).All(_ => splitter.Read()?.OpenCell is null);
        }
    }

    private static ImportFile Open(string text, Dialect dialect) =>
        new(
            new MemoryStream([.. dialect.Encoding.Preamble, .. dialect.Encoding.GetBytes(text)]),
            new RowLayout(default, new(["id"], NumbersRows: false, Value: null), new ExpiryParser(null, null))
        );

    private sealed record Dialect(
        string Delimiter,
        string End,
        Encoding Encoding,
        string Title,
        bool QuotesAll,
        bool IsSpaced,
        bool HasEmptyColumn,
        bool HasEmptyLines,
        bool EndsLastLine
    )
    {
        /// <returns>The file, and the line of each row below the header.</returns>
        public (string Text, long[] Lines) Write(string[][] table)
        {
            var text = Title.Length > 0 ? Title.ReplaceLineEndings(End) + End : "";
            var lines = new List<long>();
            foreach (var (number, row) in table.Index())
            {
                if (number > 0)
                {
                    text += HasEmptyLines ? End + End : End;
                    lines.Add(text.ReplaceLineEndings("\n").Count(sign => sign == '\n') + 1);
                }

                text += string.Join(
                    IsSpaced ? $"{Delimiter} " : Delimiter,
                    row.Select(cell => Quote(cell, number == 0))
                );
                text += HasEmptyColumn ? Delimiter : "";
            }

            return (EndsLastLine ? text + End : text, [.. lines]);
        }

        /// <summary>A name with another delimiter and no quotes could make a header that fits both.</summary>
        private string Quote(string cell, bool isName) =>
            QuotesAll
            || cell.AsSpan().ContainsAny($"\"\r\n{(isName ? ",;|\t" : Delimiter)}")
            || (IsSpaced && cell is [' ', ..] or [.., ' '])
                ? $"\"{cell.Replace("\"", "\"\"", StringComparison.Ordinal)}\""
                : cell;
    }
}
