using System.CommandLine;
using GrainDb.Cli.Data;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;
using GrainDb.Client;
using GrainDb.Client.Core.Bulk;

namespace GrainDb.Cli.Files;

internal sealed class ExportVerb : KeyspaceVerb
{
    private readonly Argument<string?> _file = new("FILE")
    {
        Description = "The file to write. Default: standard output.",
        Arity = ArgumentArity.ZeroOrOne,
    };
    private readonly Option<string> _prefix = OptionTypes.Text("--prefix", "PREFIX", "Only keys that begin with this.");
    private readonly Option<string> _asOf = AsOfOption();
    private readonly Option<string> _format = FileOptionTypes.Format(
        "csv for .csv, .tsv and with --delimiter, else jsonl"
    );
    private readonly Option<string> _delimiter = FileOptionTypes.Delimiter("tab for .tsv, else a comma");

    public ExportVerb()
        : base(
            "export",
            """
            Write a snapshot of a strong keyspace as JSON lines or CSV.
            Both formats keep binary keys and values, content types and expiries. Keys with a lease are left out.
            Example: graindb export orders.csv --prefix orders/
            """
        )
    {
        Add(_file);
        Add(_prefix);
        Add(_asOf);
        Add(_format);
        Add(_delimiter);
    }

    protected override TimeSpan DefaultTimeout => CommonOptions.LongestTimeout;

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var path = context.Get(_file) ?? "-";
        var delimiter = ChooseDelimiter(context, Path.GetExtension(path).ToLowerInvariant());
        var range = KeyRange.Prefix(ToKey(context, context.Get(_prefix)));
        var scan = new RowScan(context.Connection, KeyspaceName(context), range)
        {
            AsOf = context.Get(_asOf),
            IsExact = true,
        };
        await using var expected = new ExpectedKeys(
            token => Keyspace(context).CountAsync(range, context.Get(_asOf), progress: null, token),
            TimeProvider.System
        );
        long exported,
            leased;
        // Opened by name, a redirected output would be replaced, or get the summary among its rows.
        if (path is "-" or "/dev/stdout" or "/dev/fd/1")
        {
            using (var progress = context.Shell.IsOutputTerminal ? null : context.Output.Progress())
                (_, leased) = await WriteAsync(scan, context.Output, delimiter, progress, expected, cancellationToken);
            NoteLeftOut(context.Output, leased);
            return ExitCode.Success;
        }

        if (Directory.Exists(path) || !Directory.Exists(Path.GetDirectoryName(Path.GetFullPath(path))))
            throw new VerbException(
                $"Cannot write {path}: name a file in a directory that exists. To select keys, use --prefix."
            );
        using var file = new ExportFile(path);
        using (var progress = context.Output.Progress())
        using (
            var output = new Output(context.Shell with { Output = file.Stream, IsOutputTerminal = false }, isJson: true)
        )
            (exported, leased) = await WriteAsync(scan, output, delimiter, progress, expected, cancellationToken);
        file.Complete();
        NoteLeftOut(context.Output, leased);
        context.Output.Result(
            new
            {
                exported,
                leased,
                scan.ReadTimestamp,
            },
            $"Exported {Shown.Count(exported, "row")} to {path}, as of {scan.ReadTimestamp}."
        );
        return ExitCode.Success;
    }

    /// <returns>Null for JSON lines.</returns>
    private string? ChooseDelimiter(VerbContext context, string extension) =>
        (context.Get(_format), FileOptionTypes.ReadDelimiter(context.Get(_delimiter)), extension) switch
        {
            (_, _, ".xlsx" or ".xls" or ".ods") => throw new VerbException(
                $"Export does not write {extension}. Spreadsheets open a file that ends in .csv."
            ),
            (_, _, ".gz" or ".zip" or ".zst" or ".xz" or ".bz2") => throw new VerbException(
                "Export does not compress. Use: graindb export | gzip > FILE"
            ),
            (FileOptionTypes.JsonLines, not null, _) => throw new VerbException("--delimiter is only for CSV."),
            (FileOptionTypes.JsonLines, _, _) => null,
            (_, { } given, _) => given,
            (_, _, ".tsv") => "\t",
            (FileOptionTypes.Csv, _, _) or (_, _, ".csv") => ",",
            _ => null,
        };

    private static void NoteLeftOut(Output output, long leased)
    {
        if (leased > 0)
            output.Note($"Left out {Shown.Count(leased, "key")} with a lease, which an import would make permanent.");
    }

    private static async Task<(long Exported, long Leased)> WriteAsync(
        RowScan scan,
        Output output,
        string? delimiter,
        Progress? progress,
        ExpectedKeys expected,
        CancellationToken cancellationToken
    )
    {
        using var csv = delimiter is null ? null : new CsvExport(output.Bytes, delimiter);
        var (count, leased) = (0L, 0L);
        await foreach (var row in scan.ReadAsync(cancellationToken))
        {
            if (row.LeaseDigest is not null)
            {
                leased++;
                continue;
            }

            if (csv is null)
                (row with { Version = null }).PrintJson(output, isExact: true);
            else
                csv.Write(row);
            count++;
            if (progress is { IsDue: true })
                progress.Show($"{Shown.Count(count, "row")} exported", expected.ShareOf(count + leased));
        }

        return (count, leased);
    }
}
