using System.CommandLine;
using System.Text;
using System.Text.Json;
using GrainDb.Cli.Data;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;
using GrainDb.Client;
using GrainDb.Client.Core.Queries;
using GrainDb.Client.Remote;
using GrainDb.Client.Wire;
using GrainDb.Engine.Filters;

namespace GrainDb.Cli.Queries;

internal sealed class QueryVerb : KeyspaceVerb
{
    private readonly Argument<string?> _prefix = PrefixArgument();
    private readonly Option<string[]> _where = new("--where")
    {
        HelpName = "CONDITION",
        Description = "Such as $.a >= 1 and ($.b in [1, 2] or not $.c contains \"x\"), or JSON. Can be repeated.",
    };
    private readonly Option<string> _suffix = OptionTypes.Text("--suffix", "TEXT", "Only keys that end with this.");
    private readonly Option<string[]> _orderBy = new("--order-by")
    {
        HelpName = "FIELD",
        Description = "A path, or a field as JSON. Can be repeated. More than 100000 matches need an index.",
    };
    private readonly Option<string> _sum = OptionTypes.Text("--sum", "FIELD", "Print only the sum of all matches.");
    private readonly Option<string> _groupBy = OptionTypes.Text(
        "--group-by",
        "FIELD",
        "Print the count, and the sum, for each value of this field."
    );
    private readonly Option<bool> _descending = OptionTypes.Flag("--descending", "Begin with the highest value.");
    private readonly Option<int?> _limit = OptionTypes.Count("--limit", "At most this many keys. Default: all.");
    private readonly Option<bool> _keysOnly = OptionTypes.Flag("--keys-only", "Print only the keys, one a line.");
    private readonly Option<bool> _count = OptionTypes.Flag("--count", "Print only the number of all matches.");
    private readonly Option<string> _asOf = AsOfOption();

    public QueryVerb()
        : base(
            "query",
            """
            List the keys whose JSON values meet conditions.
            All rows show one snapshot. Types never convert: "1" is not 1.
            Example: graindb query orders/ --where '$.customer = "ada"' --where '$.total >= 100'
            """
        )
    {
        Add(_prefix);
        foreach (
            var option in (Option[])
                [_where, _suffix, _orderBy, _descending, _limit, _keysOnly, _count, _sum, _groupBy, _asOf]
        )
            Add(option);
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var (text, output, passedOver) = (ReadQuery(context), context.Output, 0L);
        var query = new QueryRun<Row>(text, shape: null, async (asked, token) =>
        {
            // Each page of an order passes the same values.
            var page = await ReadAsync(asked, token);
            passedOver = page.PassedOver + (asked.Order is [] || asked.CountOnly ? passedOver : 0);
            return page;
        });
        if (!await PrintAsync(context, query, text, cancellationToken) && !output.IsJson)
        {
            var first = await ReadAsync(
                new(text.Prefix, text.Suffix) { AsOf = text.AsOf, Limit = 1 },
                cancellationToken
            );
            output.Note(
                first is { Items: [], Cursor: not null }
                    ? "No match."
                    : QueryNotes.OfNoMatch(first.Items is [var row] ? row : null, text.Where)
            );
        }

        if (passedOver > 0)
            output.Note(QueryNotes.OfPassedOver(passedOver));
        return ExitCode.Success;

        // As JSON and not as a frame of rows, so that each value is on one line.
        async Task<FoundPage<Row>> ReadAsync(QueryText asked, CancellationToken token)
        {
            var call = HttpKeys.QueryCall(Keyspace(context).View, asked.ToBody(), new(asked.Prefix));
            var page = (await context.Connection.SendAsync(call, token)).Read(WireJson.Default.QueryPage);
            return page.With(page.Items?.ConvertAll(row => RowScan.ToRow(row, asked.KeysOnly)) ?? []);
        }
    }

    private static void PrintGroups(Output output, QueryText text, IReadOnlyCollection<FoundGroup> groups)
    {
        var columns = text.Sum is null ? 2 : 3;
        using var table = output.Table(((string[])["VALUE", "COUNT", "SUM"])[..columns]);
        var sorted = groups.OrderBy(
            each => SortKey.Of(Encoding.UTF8.GetBytes(each.Value), Reading.Value, int.MaxValue),
            ByteOrder.Instance
        );
        foreach (var (json, count, sum, skipped) in sorted.Take(text.Limit ?? int.MaxValue))
        {
            var value = JsonElement.Parse(json);
            if (text.GroupBy is null)
                output.Result(
                    new
                    {
                        count,
                        sum,
                        skipped,
                    },
                    $"{sum}"
                );
            else if (output.IsJson)
                output.Json(
                    text.Sum is null
                        ? new { value, count }
                        : (object)
                            new
                            {
                                value,
                                count,
                                sum,
                                skipped,
                            }
                );
            else
                table.Add(((string[])[json, $"{count}", $"{sum}"])[..columns]);
        }
    }

    /// <returns>Whether there was a match.</returns>
    private async Task<bool> PrintAsync(
        VerbContext context,
        QueryRun<Row> query,
        QueryText text,
        CancellationToken cancellationToken
    )
    {
        try
        {
            if ((text.GroupBy ?? text.Sum) is not null)
            {
                var groups = await query.AddPagesAsync(text, cancellationToken);
                PrintGroups(context.Output, text, groups);
                if (groups.Sum(group => group.Skipped) is > 0 and var skipped)
                    context.Output.Note(
                        $"The sum skipped {skipped} without a number. For CSV, import has --column-type."
                    );
                return groups.Any(group => group.Count > 0);
            }

            if (context.Get(_count))
            {
                var count = await query.CountAsync(cancellationToken);
                CountVerb.Print(context.Output, count);
                return count > 0;
            }

            var rows = text.Limit is { } limit ? query.Take(limit) : query;
            return await ScanVerb.PrintAsync(context.Output, rows, text.KeysOnly, cancellationToken);
        }
        catch (OverflowException)
        {
            throw new VerbException($"The sum is beyond {decimal.MaxValue}. Add fewer keys.", ExitCode.Failed);
        }
        catch (GrainDbException refusal)
            when (refusal.Code == "index_needed" && refusal.Detail.Contains('{', StringComparison.Ordinal))
        {
            var command = CreateIndexVerb.CommandFor(KeyspaceName(context), refusal.Detail);
            throw new VerbException(
                $"--order-by needs an index ({refusal.Code}). Create one: {command}",
                ExitCode.Failed
            );
        }
    }

    private QueryText ReadQuery(VerbContext context)
    {
        var text = new QueryText(ToKey(context, context.Get(_prefix)).Bytes, context.Get(_suffix) ?? "")
        {
            Limit = context.Get(_limit),
            KeysOnly = context.Get(_keysOnly),
            AsOf = context.Get(_asOf),
            GroupBy = FieldOf(_groupBy),
            Sum = FieldOf(_sum),
        };
        text = (context.Get(_where) ?? []).Aggregate(text, (all, each) => all.And(QueryArguments.ReadCondition(each)));
        foreach (var order in context.Get(_orderBy) ?? [])
            text = text.ThenBy(QueryArguments.ReadField(_orderBy.Name, order), context.Get(_descending));
        if (text.Order is not [] && (text.GroupBy ?? text.Sum) is not null)
            throw new VerbException("--order-by cannot be combined with --sum or --group-by.");
        return context.Get(_descending) && text.Order is []
            ? throw new VerbException("--descending needs --order-by.")
            : text;

        string? FieldOf(Option<string> option) =>
            context.Get(option) is { } given ? QueryArguments.ReadField(option.Name, given).ToJsonString() : null;
    }
}
