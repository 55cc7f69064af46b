using System.Text;
using System.Text.RegularExpressions;
using GrainDb.Cli.Data;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;
using GrainDb.Client;

namespace GrainDb.Cli.Files;

/// <summary>One <c>--column-type</c>: what the cells of a column of CSV become in JSON.</summary>
internal sealed partial class ColumnType
{
    private readonly string _column;
    private readonly string _rule;

    /// <summary>Gives the JSON of a cell that is not empty, or null if it does not fit.</summary>
    private readonly Func<string, string?> _convert;

    private ColumnType(string column, string rule, Func<string, string?> convert) =>
        (_column, _rule, _convert) = (column, rule, convert);

    /// <summary>Whether every cell stays the string that it is, also one that <c>--null</c> names.</summary>
    public bool IsString { get; private init; }

    /// <summary>JSON's own form, so that no digit changes. <c>007</c> and <c>1,234</c> would need a guess.</summary>
    [GeneratedRegex(@"\A-?(?:0|[1-9][0-9]*)(?:\.[0-9]+)?(?:[eE][-+]?[0-9]+)?\z", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex Number { get; }

    /// <param name="option">Like <c>price=number</c>.</param>
    public static ColumnType Parse(string option)
    {
        var sign = option.LastIndexOf('=');
        return (option[..Math.Max(sign, 0)], option[(sign + 1)..]) switch
        {
            ([_, ..] column, "number") => new(
                column,
                "a number like -1234.5 or 1e6, without leading zeros, groups or a unit",
                cell => Number.IsMatch(cell) ? cell : null
            ),
            ([_, ..] column, "boolean") => new(column, "true or false", cell =>
                cell.ToLowerInvariant() is var word and ("true" or "false") ? word : null
            ),
            ([_, ..] column, "json") => new(column, $"one JSON value of at most {Values.MaxJsonDepth} levels", cell =>
                Values.IsJson(new Blob(Encoding.UTF8.GetBytes(cell), Connection.JsonType)) ? cell : null
            ),
            ([_, ..] column, "string") => new(column, "any string", _ => null) { IsString = true },
            _ => throw new VerbException(
                $"--column-type is '{option}'; it must be COLUMN=number, COLUMN=boolean, COLUMN=json or COLUMN=string."
            ),
        };
    }

    /// <summary>The type of each column of a header; null where cells stay strings.</summary>
    public static ColumnType?[] Assign(IEnumerable<ColumnType> types, string[] names)
    {
        var assigned = new ColumnType?[names.Length];
        var columns = names.Index().Where(column => column.Item.Length > 0).ToList();
        foreach (var type in types)
        {
            var (index, name) = Field.Match(columns, column => column.Item, type._column) switch
            {
                [var only] => only,
                var matches => throw new VerbException(
                    $"--column-type names '{type._column}', which fits {matches.Count} columns. "
                        + $"The header has: {Shown.Cut(string.Join(", ", columns.Select(column => column.Item)), 400)}."
                ),
            };
            assigned[index] = assigned[index] is null
                ? type
                : throw new VerbException($"--column-type names the column '{name}' twice.");
        }

        return assigned;
    }

    public static string Trim(string cell) => cell.Trim(' ', '\t', '\r', '\n');

    public string ToJson(string cell) =>
        Trim(cell) is { Length: > 0 } text
            ? _convert(text)
                ?? throw new VerbException(
                    $"The column '{_column}' holds '{Shown.Cut(cell, 40)}'; it must be {_rule}. "
                        + "If that string means null, name it with --null."
                )
            : "null";
}
