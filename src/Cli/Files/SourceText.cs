using System.Text;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Files;

/// <summary>
/// The text of a file to import, from its beginning. It bounds the length of a row, so that a wrong file cannot fill
/// the memory.
/// </summary>
internal sealed class SourceText : TextReader
{
    /// <summary>Room for the largest value with every byte escaped as <c>\u0000</c>.</summary>
    public const int MaxRowLength = 100 * 1024 * 1024;

    /// <summary>
    /// Stands for bytes that cannot be decoded. An exception would come while the reader is a buffer ahead, and name
    /// the wrong line.
    /// </summary>
    private static readonly string Undecodable = $"\uFFFD{Guid.NewGuid():N}";

    private readonly StreamReader _reader;
    private long _rowLength;

    /// <param name="stream">Can seek, and stays open.</param>
    /// <param name="encoding">The encoding of a file without a byte-order mark; null to detect it.</param>
    public SourceText(Stream stream, string? encoding)
    {
        Span<byte> head = stackalloc byte[4];
        stream.Position = 0;
        var name = head[..stream.ReadAtLeast(head, head.Length, throwOnEndOfStream: false)] switch
        {
            [(byte)'P', (byte)'K', 3, 4] or [0xD0, 0xCF, 0x11, 0xE0] => throw new VerbException(
                "The file is a workbook or a ZIP archive. Save the sheet as CSV, or unpack it."
            ),
            [0x1F, 0x8B, ..] => throw new VerbException("The file is compressed. Use: gunzip -c FILE | graindb import"),
            [0xEF, 0xBB, 0xBF, ..] => "utf-8",
            [0xFF, 0xFE, 0, 0] => "utf-32",
            [0, 0, 0xFE, 0xFF] => "utf-32BE",
            [0xFF, 0xFE, ..] or [not 0, 0, not 0, 0] => "utf-16",
            [0xFE, 0xFF, ..] or [0, not 0, 0, not 0] => "utf-16BE",
            _ => encoding ?? "utf-8",
        };
        stream.Position = 0;
        _reader = new StreamReader(
            stream,
            Find(name),
            detectEncodingFromByteOrderMarks: false,
            bufferSize: 16 * 1024, // its characters stay out of the large object heap
            leaveOpen: true
        );
    }

    public void BeginRow() => _rowLength = 0;

    /// <summary>Goes to the beginning of the line after <paramref name="line"/>, which counts from 1.</summary>
    public void MoveBelow(long line)
    {
        _reader.BaseStream.Position = 0;
        _reader.DiscardBufferedData();
        for (var skipped = 0L; skipped < line; skipped++)
            _ = ReadLine();
        BeginRow();
    }

    /// <summary>Returns text that this reader has read, unless some of its bytes were wrong.</summary>
    public string RequireDecoded(string text) =>
        text.Contains(Undecodable, StringComparison.Ordinal)
            ? throw new VerbException(
                $"The text is not {_reader.CurrentEncoding.WebName}. "
                    + "Save the file as UTF-8, or name its encoding, like --encoding windows-1252."
            )
            : text;

    public override int Peek() => _reader.Peek();

    public override int Read()
    {
        if (++_rowLength > MaxRowLength)
            throw new VerbException(
                $"The row is longer than the limit of {Shown.Size(MaxRowLength)}. Look for a quote that is not closed."
            );
        return _reader.Read();
    }

    /// <summary>Reads a line as a row of its own. Files that were joined have a byte-order mark at each seam.</summary>
    public override string? ReadLine()
    {
        BeginRow();
        return base.ReadLine() is { } line ? RequireDecoded(line).TrimStart('\uFEFF') : null;
    }

    protected override void Dispose(bool disposing)
    {
        _reader.Dispose();
        base.Dispose(disposing);
    }

    private static Encoding Find(string name)
    {
        var fallback = new DecoderReplacementFallback(Undecodable);
        try
        {
            return CodePagesEncodingProvider.Instance.GetEncoding(name, EncoderFallback.ExceptionFallback, fallback)
                ?? Encoding.GetEncoding(name, EncoderFallback.ExceptionFallback, fallback);
        }
        catch (Exception exception) when (exception is ArgumentException or NotSupportedException)
        {
            throw new VerbException(
                $"--encoding is '{name}'; it must be a name like utf-8, windows-1252, macintosh or shift_jis."
            );
        }
    }
}
