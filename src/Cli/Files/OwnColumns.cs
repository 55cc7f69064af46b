namespace GrainDb.Cli.Files;

/// <summary>Where the keys and values of a user's own table come from.</summary>
/// <param name="Keys">The columns whose cells make the key, with <c>/</c> between them.</param>
/// <param name="NumbersRows">Whether the number of the row ends the key.</param>
/// <param name="Value">The column of the value; null for the whole record as JSON.</param>
internal sealed record OwnColumns(IReadOnlyList<string> Keys, bool NumbersRows, string? Value)
{
    /// <summary>The names by which the header is found. A table without a key may have none.</summary>
    public IReadOnlyList<string> InHeader => Keys is [] && Value is not null ? [Value] : Keys;

    /// <returns>Null if the user names nothing, so that the columns are those of an export.</returns>
    public static OwnColumns? Of(string[] keys, bool numbersRows, string? value) =>
        keys is not [] || numbersRows ? new(keys, numbersRows, value)
        : value is not null ? new(["key"], NumbersRows: false, value)
        : null;
}
