using System.Buffers;
using System.Buffers.Text;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using CsvHelper;
using GrainDb.Cli.Data;
using GrainDb.Cli.Printing;
using GrainDb.Client;

namespace GrainDb.Cli.Files;

/// <summary>Writes rows as CSV that a spreadsheet can open safely, and that import reads back byte for byte.</summary>
internal sealed class CsvExport : IDisposable
{
    /// <summary>Control characters that spreadsheets and editors drop or change.</summary>
    private static readonly SearchValues<byte> Fragile = SearchValues.Create([
        .. Enumerable.Range(0, ' ').Where(code => code is not ('\t' or '\n')).Select(code => (byte)code),
    ]);

    /// <summary>LibreOffice can split at several delimiters at once, so any of them needs quotes.</summary>
    private static readonly SearchValues<char> NeedQuotes = SearchValues.Create("\",;|\t\n ");

    private readonly CsvWriter _csv;
    private readonly bool _isEventual;

    /// <summary>The export of an eventual keyspace has one more column, for keys with several values.</summary>
    public CsvExport(Stream stream, string delimiter, bool isEventual)
    {
        _isEventual = isEventual;

        // Excel needs the byte-order mark to read UTF-8.
        var options = new CsvWriterOptions { Separator = delimiter[0], WriteByteOrderMark = true };
        _csv = CsvWriter.Create(stream, options, leaveOpen: true);
        WriteCells([.. Columns]);
        EndRecord(siblings: "siblings");
    }

    public static IReadOnlyList<string> Columns { get; } =
    ["key", "value", "contentType", "expiresAt", "key64", "value64"];

    public void Write(Row row)
    {
        var blob = row.Siblings is null ? row.Value!.Value : new Blob(Bytes: default, MediaType: "");
        var (key, key64) = Encode(row.Key.Bytes.Span);
        var (value, value64) = Encode(blob.Bytes.Span);
        WriteCells(key, value, blob.MediaType, row.ExpiresAt is null ? "" : Shown.Time(row.ExpiresAt), key64, value64);
        EndRecord(row.Siblings is null ? "" : SiblingsOf(row));
    }

    public void Dispose() => _csv.Dispose();

    private static (string Text, string Base64) Encode(ReadOnlySpan<byte> bytes) =>
        Utf8.IsValid(bytes)
        && !bytes.ContainsAny(Fragile)
        && Encoding.UTF8.GetString(bytes) is var text
        && !text.AsSpan().ContainsAnyInRange('\u007F', '\u009F')
            ? (text, "")
            : ("", Base64Url.EncodeToString(bytes));

    private static string SiblingsOf(Row row)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(bytes))
            row.WriteSiblings(json);
        return Encoding.UTF8.GetString(bytes.WrittenSpan);
    }

    private void EndRecord(string siblings)
    {
        if (_isEventual)
            WriteCells(siblings);
        _csv.EndRecord();
    }

    private void WriteCells(params ReadOnlySpan<string> cells)
    {
        foreach (var cell in cells)
        {
            var quoting = cell.ContainsAny(NeedQuotes) ? CsvQuoting.Always : CsvQuoting.WhenNeeded;
            _csv.WriteField(FormulaGuard.Add(cell), quoting);
        }
    }
}
