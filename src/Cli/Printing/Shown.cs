using System.Buffers.Text;
using System.Text;
using System.Text.RegularExpressions;
using System.Text.Unicode;

namespace GrainDb.Cli.Printing;

/// <summary>How things look to people.</summary>
internal static partial class Shown
{
    private const int ValueWidth = 80;

    /// <summary>Control characters, and those that break a line or turn its direction.</summary>
    [GeneratedRegex(@"[\p{Cc}\u2028-\u202E\u2066-\u2069]", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex Controls { get; }

    /// <summary>Text on one line, with control characters escaped as in JSON.</summary>
    public static string Line(string text) => Controls.Replace(text, found => Escape(found.Value[0]));

    /// <summary>Like <see cref="Line"/>, but keeps line breaks and tabs.</summary>
    public static string Lines(string text) =>
        Controls.Replace(text.Replace("\r\n", "\n", StringComparison.Ordinal), found =>
            found.Value is "\n" or "\t" ? found.Value : Escape(found.Value[0])
        );

    public static string Key(ReadOnlyMemory<byte> key) =>
        Utf8.IsValid(key.Span) ? Encoding.UTF8.GetString(key.Span) : $"base64:{Base64Url.EncodeToString(key.Span)}";

    /// <summary>The beginning of a JSON document, for a table.</summary>
    public static string Json(string json) =>
        Cut(ReadableJson.Of(Cut(json, (ValueWidth + 1) * ReadableJson.LongestEscape)));

    public static string Cut(string text, int width = ValueWidth) =>
        text.Length <= width
            ? text
            : $"{text.AsSpan(0, char.IsLowSurrogate(text[width - 1]) ? width - 2 : width - 1)}…";

    public static string Time(DateTimeOffset? time) =>
        time?.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'") ?? "-";

    public static string Count(long count, string noun) => count == 1 ? $"1 {noun}" : $"{count} {noun}s";

    public static string Seconds(double seconds) =>
        seconds switch
        {
            < 120 => $"{seconds:0} s",
            < 7200 => $"{seconds / 60:0.#} min",
            _ => $"{seconds / 3600:0.#} h",
        };

    public static string Size(double bytes) =>
        bytes switch
        {
            < 1 << 10 => $"{bytes} B",
            < 1 << 20 => $"{bytes / (1 << 10):0.#} KiB",
            < 1 << 30 => $"{bytes / (1 << 20):0.#} MiB",
            _ => $"{bytes / (1 << 30):0.#} GiB",
        };

    private static string Escape(char control) =>
        control switch
        {
            '\n' => @"\n",
            '\r' => @"\r",
            '\t' => @"\t",
            _ => $@"\u{(int)control:x4}",
        };
}
