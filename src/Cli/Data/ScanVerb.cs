using System.CommandLine;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;
using GrainDb.Client;

namespace GrainDb.Cli.Data;

internal sealed class ScanVerb : KeyspaceVerb
{
    private readonly Argument<string?> _prefix = PrefixArgument();
    private readonly Option<string> _start = OptionTypes.Text("--start", "KEY", "Only keys from this one on.");
    private readonly Option<string> _end = OptionTypes.Text("--end", "KEY", "Only keys before this one.");
    private readonly Option<int?> _limit = OptionTypes.Count("--limit", "At most this many keys. Default: all.");
    private readonly Option<bool> _reverse = OptionTypes.Flag("--reverse", "Begin with the last key.");
    private readonly Option<bool> _keysOnly = OptionTypes.Flag("--keys-only", "Print only the keys, one a line.");
    private readonly Option<string> _asOf = AsOfOption();

    public ScanVerb()
        : base(
            "scan",
            """
            List keys and values in the order of the keys.
            All rows show one snapshot. The table cuts long values; --json does not.
            Example: graindb scan orders/ --reverse --limit 10
            """
        )
    {
        Add(_prefix);
        Add(_start);
        Add(_end);
        Add(_limit);
        Add(_reverse);
        Add(_keysOnly);
        Add(_asOf);
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var scan = new RowScan(context.Connection, KeyspaceName(context), ReadRange(context))
        {
            AsOf = context.Get(_asOf),
            Limit = context.Get(_limit),
            KeysOnly = context.Get(_keysOnly),
        };
        await PrintAsync(context.Output, scan.ReadAsync(cancellationToken), scan.KeysOnly, cancellationToken);
        return ExitCode.Success;
    }

    /// <returns>Whether there was a row.</returns>
    public static async Task<bool> PrintAsync(
        Output output,
        IAsyncEnumerable<Row> rows,
        bool keysOnly,
        CancellationToken cancellationToken
    )
    {
        using var table = output.Table("KEY", "VERSION", "EXPIRES", "VALUE");
        var hasRows = false;
        await foreach (var row in rows.WithCancellation(cancellationToken))
        {
            hasRows = true;
            if (output.IsJson)
                row.PrintJson(output);
            else if (keysOnly)
                output.Line(Shown.Key(row.Key.Bytes));
            else
                table.Add(Shown.Key(row.Key.Bytes), row.Version!, row.ShownExpiry, row.ShownValue);
        }

        return hasRows;
    }

    private KeyRange ReadRange(VerbContext context)
    {
        var range = (context.Get(_prefix), context.Get(_start), context.Get(_end)) switch
        {
            (var prefix, null, null) => KeyRange.Prefix(ToKey(context, prefix)),
            (null, var start, var end) => KeyRange.Between(
                ToKey(context, start),
                end is null ? default(Key?) : ToKey(context, end)
            ),
            _ => throw new VerbException("Give a prefix, or --start and --end, not both."),
        };
        return context.Get(_reverse) ? range.Reversed() : range;
    }
}
