using System.CommandLine;
using System.Diagnostics;
using GrainDb.Cli.Data;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;
using GrainDb.Client;

namespace GrainDb.Cli.Files;

internal sealed class ImportVerb : KeyspaceVerb
{
    private readonly Argument<string?> _file = new("FILE")
    {
        Description = "The file to read. Default: standard input.",
        Arity = ArgumentArity.ZeroOrOne,
    };
    private readonly Option<string[]> _keyFrom = new("--key-from")
    {
        HelpName = "COLUMN",
        Description =
            "For your own table: the column or member with the key. The value is the row as JSON. "
            + "Repeat it for a key like 10248/11.",
    };
    private readonly Option<bool> _numberRows = OptionTypes.Flag(
        "--number-rows",
        "For your own table without a key: the keys are 0000000001 and so on. With --key-from, they end so."
    );
    private readonly Option<string> _valueFrom = OptionTypes.Text(
        "--value-from",
        "COLUMN",
        "For your own table: store only this column or member."
    );
    private readonly Option<string> _addPrefix = OptionTypes.Text(
        "--add-prefix",
        "PREFIX",
        "Put this before every key."
    );
    private readonly Option<bool> _replace = OptionTypes.Flag(
        "--replace",
        "Let rows replace keys that exist, and earlier rows of the same key."
    );
    private readonly Option<bool> _dryRun = OptionTypes.Flag(
        "--dry-run",
        "Print the rows instead of storing them. Needs no server."
    );
    private readonly Option<bool> _strict = OptionTypes.Flag(
        "--strict",
        "Refuse a file that gets a warning, and store nothing."
    );
    private readonly Option<string[]> _columnTypes = new("--column-type")
    {
        HelpName = "COLUMN=TYPE",
        Description = "For your own CSV table: store a column as number, boolean, json or string. Repeatable.",
    };
    private readonly Option<string[]> _nulls = new("--null")
    {
        HelpName = "TEXT",
        Description = "For your own CSV table: store cells with this string, like NA or NULL, as null. Repeatable.",
    };
    private readonly Option<int?> _headerLine = OptionTypes.Count(
        "--header-line",
        "The line on which the header of CSV begins, from 1. Default: detected."
    );
    private readonly Option<string> _format = FileOptionTypes.Format("detected");
    private readonly Option<string> _delimiter = FileOptionTypes.Delimiter("detected");
    private readonly Option<string> _encoding = OptionTypes.Text(
        "--encoding",
        "NAME",
        "For a file that is not Unicode, like windows-1252."
    );
    private readonly Option<string> _dateFormat = OptionTypes.Text(
        "--date-format",
        "FORMAT",
        "For expiries like 01/02/2030: d/M/yyyy or M/d/yyyy."
    );
    private readonly Option<string> _timeZone = OptionTypes.Text(
        "--time-zone",
        "ZONE",
        "For expiries without an offset, like UTC or Europe/Berlin."
    );

    public ImportVerb()
        : base(
            "import",
            """
            Store the rows of a file of JSON lines or CSV.
            Rows have key and value, and can have contentType and expiresAt.
            The whole file is checked before the first row is stored.
            A key that exists with another value stops the import, unless you give --replace.
            Example: graindb import customers.csv --key-from id --add-prefix customers/
            """
        )
    {
        Add(_file);
        foreach (
            var option in new Option[]
            {
                _keyFrom,
                _numberRows,
                _valueFrom,
                _columnTypes,
                _nulls,
                _addPrefix,
                _replace,
                _dryRun,
                _strict,
                _format,
                _headerLine,
                _delimiter,
                _encoding,
                _dateFormat,
                _timeZone,
            }
        )
            Add(option);
    }

    protected override TimeSpan DefaultTimeout => CommonOptions.LongestTimeout;

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var expiries = new ExpiryParser(context.Get(_dateFormat), context.Get(_timeZone));
        var layout = new RowLayout(
            ToKey(context, context.Get(_addPrefix)),
            OwnColumns.Of(context.Get(_keyFrom) ?? [], context.Get(_numberRows), context.Get(_valueFrom)),
            expiries
        );
        var (keyspace, csv) = (KeyspaceName(context), ReadCsvOptions(context, layout));
        await using var input = context.OpenInput(context.Get(_file));
        var isDryRun = context.Get(_dryRun);
        var isEventual = !isDryRun && await context.Connection.IsEventualAsync(keyspace, cancellationToken);
        await using var spool = input.CanSeek ? null : await ImportFile.SpoolAsync(input, cancellationToken);
        var format = context.Get(_format)
            ?? (
                Path.GetExtension(context.Get(_file)) is ".jsonl" or ".ndjson" or ".json"
                    ? FileOptionTypes.JsonLines
                    : null
            );
        var file = new ImportFile(spool ?? input, layout)
        {
            Format = format,
            Encoding = context.Get(_encoding),
            Csv = csv,
        };

        var (rows, repeatsKeys) = Check(context, file, cancellationToken);
        if (isDryRun)
        {
            Preview(context.Output, file, cancellationToken);
            return ExitCode.Success;
        }

        var writer = new BatchWriter(
            context.Connection.Client,
            keyspace,
            isEventual,
            context.Get(_replace),
            cancellationToken
        );
        using var importer = new Importer(writer) { Repeated = repeatsKeys ? new() : null };
        await StoreAsync(context.Output, file, rows, importer, cancellationToken);
        return ExitCode.Success;
    }

    private CsvOptions ReadCsvOptions(VerbContext context, RowLayout layout)
    {
        var types = Array.ConvertAll(context.Get(_columnTypes) ?? [], ColumnType.Parse);
        var nulls = context.Get(_nulls) ?? [];
        if (types.Length + nulls.Length > 0 && !layout.IsOwnTable)
            throw new VerbException(
                "--column-type and --null are for your own table. Give --key-from, --number-rows or --value-from too."
            );
        return new CsvOptions
        {
            Delimiter = FileOptionTypes.ReadDelimiter(context.Get(_delimiter)),
            HeaderLine = context.Get(_headerLine),
            Types = types,
            Nulls = Array.ConvertAll(nulls, ColumnType.Trim),
        };
    }

    private (long Rows, bool RepeatsKeys) Check(
        VerbContext context,
        ImportFile file,
        CancellationToken cancellationToken
    )
    {
        var output = context.Output;
        var replaces = context.Get(_replace);
        var rows = 0L;
        string? repetition;
        string? problem;
        using (var progress = output.Progress())
        using (var keys = new RepeatedKeys())
        {
            foreach (var (line, row) in file.Read())
            {
                cancellationToken.ThrowIfCancellationRequested();
                progress.Show("checking the file", file.Fraction);
                if (!Importer.Skips(row))
                    keys.Add(line, row.Key);
                rows++;
            }

            repetition = Describe(keys.Count(cancellationToken), file, cancellationToken);
            problem = keys.Problem;
        }

        if (problem is not null)
            output.Note(
                $"Not all keys could be checked for repeats, which needs a temporary file ({problem}). "
                    + (
                        replaces
                            ? "Later rows may replace more rows than import says."
                            : "A repeated key may stop the import when some rows are stored."
                    )
            );
        if (file.GuessedHeader is { } header)
            output.Note(
                $"Line {header.Line} counts as the header: {Shown.Cut(string.Join(", ", header.Filled))}. "
                    + "If it is a title or a row, give --header-line, or add a header."
            );
        if (file.SkippedLines > 0)
            output.Note($"Skipped {Shown.Count(file.SkippedLines, "line")} above the header.");
        var warnings = repetition is null || !replaces ? file.Warnings : [.. file.Warnings, repetition];
        foreach (var warning in warnings)
            output.Note($"Warning: {warning}");
        if (repetition is not null && !replaces)
            throw new VerbException(
                $"Nothing is stored, because {repetition} To keep only the last row of each key, give --replace."
            );
        if (context.Get(_strict) && warnings.Count > 0)
            throw new VerbException(
                $"--strict refuses the file for {Shown.Count(warnings.Count, "warning")}. Nothing is stored."
            );
        return (rows, repetition is not null);
    }

    /// <summary>Only hashes were kept, so this reads the file again as far as the key that it names.</summary>
    private static string? Describe(Repetitions repeated, ImportFile file, CancellationToken cancellationToken)
    {
        if (repeated.Rows == 0)
            return null;
        foreach (var (line, row) in file.Read())
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (line == repeated.ReplacedLine)
                return $"line {repeated.FirstLine} repeats the key '{Shown.Cut(Shown.Key(row.Key.Bytes))}' "
                    + $"of line {line}, "
                    + $"so that later rows would replace {Shown.Count(repeated.Rows, "row")} of the file."
                    + (file.IsOwnTable ? " To keep all, add another --key-from, or --number-rows." : "");
        }

        throw new UnreachableException("Read refuses a file that has changed.");
    }

    private static void Preview(Output output, ImportFile file, CancellationToken cancellationToken)
    {
        using var table = output.Table("KEY", "TYPE", "EXPIRES", "VALUE");
        foreach (var (_, row) in file.Read())
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (output.IsJson)
                row.PrintJson(output, isExact: true);
            else
                table.Add(
                    Shown.Key(row.Key.Bytes),
                    row.Value!.Value.MediaType,
                    row.ShownExpiry
                        + (
                            Importer.HasExpired(row) ? " (expired)"
                            : row.LeaseDigest is null ? ""
                            : " (skipped)"
                        ),
                    row.ShownValue
                );
        }
    }

    private static async Task StoreAsync(
        Output output,
        ImportFile file,
        long rows,
        Importer importer,
        CancellationToken cancellationToken
    )
    {
        try
        {
            using var progress = output.Progress();
            foreach (var (line, row) in file.Read())
            {
                cancellationToken.ThrowIfCancellationRequested();
                if (importer.IsFullFor(row))
                {
                    file.RequireUnchanged();
                    await importer.FlushAsync();
                }

                importer.Add(line, row);
                progress.Show(
                    $"{importer.Imported} of {rows} rows stored",
                    (double)(importer.Imported + importer.Expired + importer.Leased) / rows
                );
            }

            await importer.CompleteAsync();
        }
        catch (Exception exception)
        {
            await importer.SettleAsync();
            output.Note(
                $"Stopped at line {importer.BatchLine}, with {Shown.Count(importer.Imported, "row")} stored before it. "
                    + (importer.Repeated is null ? "" : "That counts rows which later ones have replaced. ")
                    + "Some later rows may be stored too. You can import the file again."
            );
            if (exception is KeyTakenException)
                throw new VerbException(
                    $"{exception.Message} To keep both, give this file its own --add-prefix. "
                        + "To replace what is there, give --replace.",
                    ExitCode.No
                );
            if ((exception as GrainDbException)?.ForWholeCall(hasBegun: importer.MayHaveStored) is { } halfDone)
                throw halfDone;
            throw;
        }

        Summarize(output, importer, cancellationToken);
    }

    private static void Summarize(Output output, Importer importer, CancellationToken cancellationToken)
    {
        var replaced = importer.Repeated?.Count(cancellationToken).Rows ?? 0;
        if (importer.Repeated?.Problem is { } problem)
            output.Note($"Not all replaced rows could be counted ({problem}).");
        var keys = importer.Imported - replaced;
        var summary =
            replaced == 0
                ? $"Imported {Shown.Count(keys, "row")}."
                : $"Imported {keys} of {importer.Imported} rows. "
                    + $"Later rows with the same key replaced the other {replaced}.";
        if (importer.Unchanged > 0)
            summary += $" The keyspace had {importer.Unchanged} of them already.";
        var skipped = importer.Expired > 0 ? $" Skipped {Shown.Count(importer.Expired, "expired row")}." : "";
        if (importer.Leased > 0)
            skipped += $" Skipped {Shown.Count(importer.Leased, "row")} with a lease.";
        output.Result(
            new
            {
                importer.Imported,
                importer.Expired,
                importer.Leased,
                replaced,
                keys,
                importer.Unchanged,
            },
            summary + skipped
        );
    }
}
