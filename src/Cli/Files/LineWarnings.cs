namespace GrainDb.Cli.Files;

/// <summary>
/// Keeps the first warning of each kind and counts the others, so memory does not grow with the file.
/// </summary>
internal sealed class LineWarnings
{
    private readonly Dictionary<string, (long Line, string Text, long Count)> _kinds = [];

    public IEnumerable<string> All =>
        _kinds
            .Values.OrderBy(first => first.Line)
            .Select(first =>
                $"line {first.Line} {first.Text}" + (first.Count > 1 ? $" The file has {first.Count} such places." : "")
            );

    /// <param name="kind">Any name.</param>
    /// <param name="line">Where the doubt begins.</param>
    /// <param name="text">Continues a sentence that begins with "line 7".</param>
    /// <param name="count">How many places this stands for.</param>
    public void Add(string kind, long line, string text, long count = 1) =>
        _kinds[kind] = _kinds.TryGetValue(kind, out var first)
            ? (first.Line, first.Text, first.Count + count)
            : (line, text, count);
}
