using System.Text.RegularExpressions;

namespace GrainDb.Cli.Files;

/// <summary>
/// Keeps a spreadsheet from running a cell as a formula, by an apostrophe before it. Text that looks guarded already
/// gets one more, so <see cref="Remove"/> undoes <see cref="Add"/> for any text.
/// </summary>
internal static partial class FormulaGuard
{
    /// <summary>A plain negative number is no formula, and stays a number.</summary>
    [GeneratedRegex(@"\A(?>['\s]*)(?!-[0-9]+(?:\.[0-9]+)?\z)[-=+@＝＋－＠]", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex Formula { get; }

    public static string Add(string cell) => Formula.IsMatch(cell) ? $"'{cell}" : cell;

    public static string Remove(string cell) => cell.StartsWith('\'') && Formula.IsMatch(cell) ? cell[1..] : cell;
}
