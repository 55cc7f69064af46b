using GrainDb.Cli.Data;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;
using GrainDb.Engine.Wal;

namespace GrainDb.Cli.Files;

/// <summary>The rows of a file. Import reads them twice: to check them, and to store them.</summary>
/// <param name="stream">Can seek.</param>
/// <param name="layout">What the fields mean.</param>
internal sealed class ImportFile(Stream stream, RowLayout layout)
{
    private readonly long _length = stream.Length;
    private readonly DateTime? _writtenAt = WrittenAt(stream);

    public string? Format { get; init; }

    public string? Encoding { get; init; }

    public CsvOptions Csv { get; init; } = new();

    public bool IsOwnTable => layout.IsOwnTable;

    /// <summary>How much of the file is read, from 0 to 1.</summary>
    public double Fraction => (double)stream.Position / _length;

    /// <summary>The lines above the header, once all rows are read.</summary>
    public long SkippedLines { get; private set; }

    /// <summary>The header if no name and no option has told it from other lines, once all rows are read.</summary>
    public CsvRecord? GuessedHeader { get; private set; }

    /// <summary>Where the file may mean something else than was read, once all rows are read.</summary>
    public IReadOnlyList<string> Warnings { get; private set; } = [];

    /// <summary>Creates a file that only this user can read, and that disappears when it is closed.</summary>
    public static FileStream CreateTemporary()
    {
        var path = Path.GetTempFileName();
        var file = FilesInUse.Repeat(() => new FileStream(path, FileMode.Open, FileAccess.ReadWrite, FileShare.Delete));
        FilesInUse.Repeat(() => File.Delete(path));
        return file;
    }

    /// <summary>Copies a pipe to a temporary file.</summary>
    public static async Task<Stream> SpoolAsync(Stream pipe, CancellationToken cancellationToken)
    {
        var file = CreateTemporary();
        try
        {
            await pipe.CopyToAsync(file, cancellationToken);
            await file.FlushAsync(cancellationToken); // a later write would count as a change
            return file;
        }
        catch
        {
            await file.DisposeAsync();
            throw;
        }
    }

    /// <exception cref="VerbException">A row is wrong. The message names its line.</exception>
    public IEnumerable<(long Line, Row Row)> Read()
    {
        var isJson = Format is null ? Csv.HeaderLine is null && BeginsLikeJson() : Format == FileOptionTypes.JsonLines;
        if (isJson && Csv is { HeaderLine: not null } or { Types.Count: > 0 } or { Nulls.Count: > 0 })
            throw new VerbException(
                "--header-line, --column-type and --null are for CSV, and the file counts as JSON lines. "
                    + "Leave them out, or give --format csv."
            );
        var doubts = new LineWarnings();
        using var text = new SourceText(stream, Encoding);
        IRecordReader reader = isJson ? new JsonLinesReader(text) : new CsvRecordReader(text, layout, Csv, doubts);
        using var records = reader.Read().GetEnumerator();
        (long Line, Row Row, List<Field> Fields)? last = null;
        var count = 0L;
        while (Next() is { } row)
        {
            last = (reader.Line, row, records.Current.Fields);
            if (layout.FindPartWithSeparator(records.Current.Fields) is { } part)
                doubts.Add(
                    "separator",
                    reader.Line,
                    $"has a / in '{Shown.Cut(part, 40)}', and that also separates the parts of its key. "
                        + "So different rows can get one key. To keep them apart, add --number-rows."
                );
            yield return (reader.Line, row);
        }

        RequireUnchanged();
        SkippedLines = reader is CsvRecordReader { HeaderLine: > 1 } csv ? csv.HeaderLine - 1 : 0;
        GuessedHeader = (reader as CsvRecordReader)?.GuessedHeader;
        Warnings = [.. doubts.All, .. WarnOfContent(reader, last)];

        Row? Next()
        {
            try
            {
                return records.MoveNext() ? layout.ToRow(records.Current.Fields, records.Current.Json, ++count) : null;
            }
            catch (VerbException exception)
            {
                RequireUnchanged();
                throw new VerbException($"Line {reader.Line}: {exception.Message}");
            }
        }
    }

    /// <summary>
    /// Another program can write the file at any time. If this returns, the rows so far come from the file as it was
    /// opened.
    /// </summary>
    public void RequireUnchanged()
    {
        if (stream.Length != _length || WrittenAt(stream) != _writtenAt)
            throw new VerbException(
                "The file changed while import read it. Wait until it is written, or import a copy."
            );
    }

    private static DateTime? WrittenAt(Stream stream) =>
        stream is FileStream file ? File.GetLastWriteTimeUtc(file.SafeFileHandle) : null;

    private IEnumerable<string> WarnOfContent(IRecordReader reader, (long Line, Row Row, List<Field> Fields)? last)
    {
        if (layout.Ignored.Count > 0)
            yield return $"ignored {string.Join(", ", layout.Ignored)}. "
                + "A row has key, value, contentType and expiresAt; --key-from stores all columns.";
        if (last is not var (line, row, fields))
            yield return "the file has no rows.";
        else if (reader is CsvRecordReader { IsExport: false } && layout.LooksLikeTotal(row, fields))
            yield return $"the last row, in line {line}, may be a line of sums. "
                + $"It counts as data, with the key '{Shown.Key(row.Key.Bytes)}'.";
    }

    private bool BeginsLikeJson()
    {
        using var text = new SourceText(stream, Encoding);
        return (NextSign(), NextSign()) is ('{', _) or ('[', '{' or '[' or ']');

        int NextSign()
        {
            while (text.Peek() is ' ' or '\t' or '\r' or '\n' or '\uFEFF')
                _ = text.Read();
            return text.Read();
        }
    }
}
