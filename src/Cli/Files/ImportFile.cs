using GrainDb.Cli.Data;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;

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

    public string? Delimiter { get; init; }

    /// <summary>How much of the file is read, from 0 to 1.</summary>
    public double Fraction => (double)stream.Position / _length;

    /// <summary>What the user should know about how the file was understood, once all rows are read.</summary>
    public IReadOnlyList<string> Remarks { get; private set; } = [];

    /// <summary>
    /// Copies a pipe to a temporary file, which only this user can read and which disappears when it is closed.
    /// </summary>
    public static async Task<Stream> SpoolAsync(Stream pipe, CancellationToken cancellationToken)
    {
        var file = new FileStream(Path.GetTempFileName(), FileMode.Open, FileAccess.ReadWrite, FileShare.Delete);
        File.Delete(file.Name);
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
        var isJson = Format is null ? BeginsLikeJson() : Format == FileOptionTypes.JsonLines;
        using var text = new SourceText(stream, Encoding);
        IRecordReader reader = isJson ? new JsonLinesReader(text) : new CsvRecordReader(text, layout, Delimiter);
        using var records = reader.Read().GetEnumerator();
        Row? last = null;
        while (Next() is { } row)
        {
            last = row;
            yield return (reader.Line, row);
        }

        RequireUnchanged();
        Remarks = [.. Remark(reader as CsvRecordReader, last)];

        Row? Next()
        {
            try
            {
                return records.MoveNext() ? layout.ToRow(records.Current.Fields, records.Current.Json) : null;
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

    private IEnumerable<string> Remark(CsvRecordReader? csv, Row? last)
    {
        if (csv is { HeaderLine: > 1 })
            yield return $"Skipped {Shown.Count(csv.HeaderLine - 1, "line")} above the header.";
        if (layout.Ignored.Count > 0)
            yield return $"Warning: ignored {string.Join(", ", layout.Ignored)}. "
                + "A row has key, value, contentType and expiresAt; --key-from stores all columns.";
        if (last is null)
            yield return "Warning: the file has no rows.";
        else if (csv is not null && layout.LooksLikeTotal(last))
            yield return "Warning: the last row may be a line of sums. "
                + $"It counts as data, with the key '{Shown.Key(last.Key.Bytes)}'.";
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
