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
    private readonly Option<string> _level = LevelOption.Create();
    private readonly Option<string> _format = FileOptionTypes.Format(
        "csv for .csv, .tsv and with --delimiter, else jsonl"
    );
    private readonly Option<string> _delimiter = FileOptionTypes.Delimiter("tab for .tsv, else a comma");

    public ExportVerb()
        : base(
            "export",
            """
            Write the keys and values of a keyspace as JSON lines or CSV.
            A strong keyspace gives one snapshot. An eventual one gives each key once, in no order.
            Both formats keep binary keys and values, content types and expiries. Keys with a lease are left out.
            Example: graindb export orders.csv --prefix orders/
            """
        )
    {
        Add(_file);
        Add(_prefix);
        Add(_asOf);
        Add(_level);
        Add(_format);
        Add(_delimiter);
    }

    protected override TimeSpan DefaultTimeout => CommonOptions.LongestTimeout;

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var path = context.Get(_file) ?? "-";
        var delimiter = ChooseDelimiter(context, Path.GetExtension(path).ToLowerInvariant());
        var prefix = ToKey(context, context.Get(_prefix));

        // Opened by name, a redirected output would be replaced, or get the summary among its rows.
        var isStandardOutput = path is "-" or "/dev/stdout" or "/dev/fd/1";
        if (
            !isStandardOutput
            && (Directory.Exists(path) || !Directory.Exists(Path.GetDirectoryName(Path.GetFullPath(path))))
        )
            throw new VerbException(
                $"Cannot write {path}: name a file in a directory that exists. To select keys, use --prefix."
            );

        var range = KeyRange.Prefix(prefix);
        var asOf = context.Get(_asOf);
        var level = context.ParseLevel(_level);
        var listed = await ListedRows.FindAsync(context, KeyspaceName(context), prefix, level, asOf, cancellationToken);
        var scan = new RowScan(context.Connection, KeyspaceName(context), range) { AsOf = asOf, IsExact = true };
        var rows = listed?.ReadAsync(cancellationToken) ?? scan.ReadAsync(cancellationToken);

        // Counting an eventual keyspace would cost as much as exporting it.
        await using var expected = listed is not null
            ? null
            : new ExpectedKeys(
                token => Keyspace(context).CountAsync(range, asOf, progress: null, token),
                TimeProvider.System
            );
        var export = new RowExport(delimiter, isEventual: listed is not null, expected);
        if (isStandardOutput)
        {
            using (var progress = context.Shell.IsOutputTerminal ? null : context.Output.Progress())
                await export.WriteAsync(rows, context.Output, progress);
            export.WriteNotes(context.Output);
            return ExitCode.Success;
        }

        using var file = new ExportFile(path);
        using (var progress = context.Output.Progress())
        using (
            var output = new Output(context.Shell with { Output = file.Stream, IsOutputTerminal = false }, isJson: true)
        )
            await export.WriteAsync(rows, output, progress);
        file.Complete();
        export.WriteNotes(context.Output);
        var summary = $"Exported {Shown.Count(export.Exported, "row")} to {path}";
        if (listed is null)
            context.Output.Result(
                new
                {
                    export.Exported,
                    export.Leased,
                    scan.ReadTimestamp,
                },
                $"{summary}, as of {scan.ReadTimestamp}."
            );
        else
            context.Output.Result(new { export.Exported, export.WithSiblings }, $"{summary}.");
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
}
