using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace GrainDb.Cli.Printing;

/// <summary>
/// Prints results to standard output and remarks to standard error. It escapes control characters in all text, because
/// stored data must not steer a terminal.
/// </summary>
internal sealed class Output(Shell shell, bool isJson) : IDisposable
{
    private static readonly JsonWriterOptions JsonOptions = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private readonly ArrayBufferWriter<byte> _document = new();

    /// <summary>Whether the user asked for <c>--json</c>.</summary>
    public bool IsJson => isJson;

    /// <summary>Standard output, for bytes that must stay as they are.</summary>
    public Stream Bytes { get; } = new BufferedStream(shell.Output, 64 * 1024);

    public void Line(string text = "") => Bytes.Write(Encoding.UTF8.GetBytes(Shown.Line(text) + '\n'));

    /// <summary>Prints a document with <c>--json</c>, and else a line.</summary>
    public void Result(object document, string line)
    {
        if (IsJson)
            Json(document);
        else
            Line(line);
    }

    /// <summary>Prints an object, or the <see cref="JsonElement"/> of an answer, on one line.</summary>
    public void Json(object document) =>
        Json(json => JsonSerializer.Serialize(json, document, JsonSerializerOptions.Web));

    public void Json(Action<Utf8JsonWriter> write)
    {
        _document.ResetWrittenCount();
        using (var json = new Utf8JsonWriter(_document, JsonOptions))
            write(json);
        // Stored JSON is copied unchanged, and its strings can hold control characters above ASCII.
        Bytes.Write(
            shell.IsOutputTerminal
                ? Encoding.UTF8.GetBytes(Shown.Lines(Encoding.UTF8.GetString(_document.WrittenSpan)))
                : _document.WrittenSpan
        );
        Bytes.WriteByte((byte)'\n');
    }

    /// <summary>Begins a table. Dispose it to print its last rows.</summary>
    public Table Table(params string[] headings) => new(this, headings);

    /// <summary>
    /// Begins to show progress, if standard error is a terminal. Dispose it before you print anything else.
    /// </summary>
    public Progress Progress()
    {
        Flush();
        return new(shell.IsErrorTerminal ? shell.Errors : TextWriter.Null);
    }

    /// <summary>Prints a remark that is no part of the result.</summary>
    public void Note(string text)
    {
        Flush();
        shell.Errors.WriteLine(Shown.Line(text));
    }

    public void Flush() => Bytes.Flush();

    public void Dispose() => Flush();
}
