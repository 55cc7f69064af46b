using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Files;

/// <summary>One line of CSV, or several if a quoted cell has line breaks.</summary>
/// <param name="Line">Its first line, from 1.</param>
/// <param name="Cells">At least one.</param>
/// <param name="Raw">Its text as the file has it, with the line end.</param>
/// <param name="OpenCell">The first cell that begins with a quote and is not enclosed by it; null if all are.</param>
internal sealed record CsvRecord(long Line, string[] Cells, string Raw, string? OpenCell)
{
    public long LastLine { get; } = Line + CountBreaks(Raw) - (Raw is [.., '\r' or '\n'] ? 1 : 0);

    public IEnumerable<string> Filled => Cells.Where(cell => !string.IsNullOrWhiteSpace(cell));

    /// <summary>For each cell, the sides on which spaces outside its quotes were dropped.</summary>
    public (bool Before, bool After)[] Dropped { get; init; } = [];

    public bool HasLineEnd => Raw is [.., '\r' or '\n'];

    /// <summary>Whether a space was dropped after each delimiter, as in <c>key, value</c>.</summary>
    public bool IsSpaced =>
        Dropped.Skip(1).Any(spaces => spaces.Before)
        && Cells.Zip(Dropped).Skip(1).All(cell => cell.Second.Before || cell.First.Length == 0);

    public void RequireClosedQuotes()
    {
        if (OpenCell is not null)
            throw new VerbException(
                $"The quotes of the cell {Shown.Cut(OpenCell, 40)} do not enclose it. "
                    + "Close it with a quote, and double each quote inside."
            );
    }

    private static int CountBreaks(ReadOnlySpan<char> text) => text.Count('\n') + text.Count('\r') - text.Count("\r\n");
}
