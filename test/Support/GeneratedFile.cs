namespace GrainDb.Support;

/// <summary>
/// A file that the code generates, and that is checked in so that a review sees each change. <c>.ci/generate</c> writes
/// all of them anew, so it must name each test that calls this class.
/// </summary>
public static class GeneratedFile
{
    /// <summary>Fails the test if the file has another text. Under <c>.ci/generate</c> it writes the file.</summary>
    /// <param name="path">Relative to the repository.</param>
    /// <param name="text">What the code generates today.</param>
    /// <param name="split">Cuts a text into the parts that must be equal; by default into its lines.</param>
    public static void Check(string path, string text, Func<string, string[]>? split = null)
    {
        var file = Path.Combine(Repository.Root, path);
        if (Environment.GetEnvironmentVariable("GRAINDB_GENERATE") == "1")
            File.WriteAllText(file, text.ReplaceLineEndings("\n"));

        split ??= static whole => whole.ReplaceLineEndings("\n").Split('\n');
        var committed = split(File.Exists(file) ? File.ReadAllText(file) : "");
        var generated = split(text);
        var equal = committed.AsSpan().CommonPrefixLength(generated);
        if (equal == committed.Length && equal == generated.Length)
            return;
        throw new InvalidOperationException(
            $"{path} is not what the code generates. If you meant the change, run .ci/generate and review the "
                + $"difference.\nThe file has:\n{Excerpt(committed)}\nThe code generates:\n{Excerpt(generated)}"
        );

        string Excerpt(string[] parts) => string.Join('\n', parts.Append("(end)").Skip(equal - 2).Take(8));
    }

    /// <summary>The same for a text that is given as lines.</summary>
    public static void Check(string path, IEnumerable<string> lines) =>
        Check(path, string.Concat(lines.Select(line => line + "\n")));

    /// <summary>The same for the first table below a heading of a page that people write.</summary>
    public static void CheckTable(string path, string heading, string[] columns, IEnumerable<string[]> rows)
    {
        var lines = File.ReadAllLines(Path.Combine(Repository.Root, path));
        var section = Array.IndexOf(lines, $"## {heading}");
        var first = section < 0 ? -1 : Array.FindIndex(lines, section, IsRow);
        if (first < 0)
            throw new InvalidOperationException($"{path} has no table below the heading '{heading}'.");

        Check(
            path,
            [
                .. lines[..first],
                RowOf(columns),
                string.Concat(columns.Select(_ => "|---")) + "|",
                .. rows.Select(RowOf),
                .. lines.Skip(first).SkipWhile(IsRow),
            ]
        );

        static bool IsRow(string line) => line.StartsWith('|');

        static string RowOf(string[] cells) =>
            string.Concat(cells.Select(cell => cell.Length == 0 ? "| " : $"| {cell} ")) + "|";
    }
}
