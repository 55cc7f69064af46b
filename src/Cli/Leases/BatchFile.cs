using System.Diagnostics;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Leases;

/// <summary>
/// Starts a batch file of Windows. Its command line is read by cmd.exe, for which .NET does not quote: the argument
/// <c>a&amp;b</c> would run the command <c>b</c>.
/// </summary>
internal static class BatchFile
{
    /// <summary>Even between quotes, these end the quotes, expand a variable or end the command.</summary>
    private const string Unquotable = "\"%\r\n";

    private const string PlainPunctuation = @"-_./\:";

    public static bool Is(string path) => Path.GetExtension(path).ToUpperInvariant() is ".BAT" or ".CMD";

    /// <summary>/d leaves out AutoRun, /v:off keeps a ! as text, and /s removes only the outer quotes.</summary>
    public static ProcessStartInfo StartInfo(string path, IEnumerable<string> arguments) =>
        new(
            Path.Combine(Environment.SystemDirectory, "cmd.exe"),
            $"/d /v:off /s /c \"{string.Join(' ', arguments.Prepend(path).Select(Quote))}\""
        );

    private static string Quote(string word)
    {
        if (word.AsSpan().ContainsAny(Unquotable))
            throw new VerbException(
                "The path and the arguments of a batch file cannot have \", % or a line break, because cmd.exe would "
                    + "interpret them. Pass such text in an environment variable."
            );

        // A script sees the quotes in %1, so a word gets them only if it needs them.
        if (word.Length > 0 && word.All(IsPlain))
            return word;

        // A script such as npm.cmd passes its arguments on to a program, for which \" would not end the word.
        var finalBackslashes = word[word.TrimEnd('\\').Length..];
        return $"\"{word}{finalBackslashes}\"";
    }

    private static bool IsPlain(char character) =>
        char.IsLetterOrDigit(character) || PlainPunctuation.Contains(character, StringComparison.Ordinal);
}
