using System.CommandLine;
using GrainDb.Cli.Data;
using GrainDb.Cli.Running;
using GrainDb.Client;
using GrainDb.Shared.Queries;

namespace GrainDb.Cli.Queries;

internal sealed class QueryVerb : KeyspaceVerb
{
    private readonly Argument<string?> _prefix = PrefixArgument();
    private readonly Option<string[]> _where = new("--where")
    {
        HelpName = "CONDITION",
        Description = "A path, one of = != < <= > >= and a JSON value; or a condition as JSON. Can be repeated.",
    };
    private readonly Option<string> _suffix = OptionTypes.Text("--suffix", "TEXT", "Only keys that end with this.");
    private readonly Option<string> _orderBy = OptionTypes.Text(
        "--order-by",
        "FIELD",
        "A path, or a field as JSON. Needs an index."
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
        foreach (var option in (Option[])[_where, _suffix, _orderBy, _descending, _limit, _keysOnly, _count, _asOf])
            Add(option);
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var text = ReadQuery(context);
        var query = new QueryRun<Row>(text, shape: null, (page, token) =>
            Keyspace(context).QueryAsync(page.ToBody(), row => RowScan.ToRow(row, text.KeysOnly), isExact: false, token)
        );
        if (context.Get(_count))
        {
            CountVerb.Print(context.Output, await query.CountAsync(cancellationToken));
            return ExitCode.Success;
        }

        try
        {
            var rows = text.Limit is { } limit ? query.Take(limit) : query;
            if (
                !await ScanVerb.PrintAsync(context.Output, rows, text.KeysOnly, cancellationToken)
                && !context.Output.IsJson
                && !text.KeysOnly
            )
                context.Output.Note("No match. A query sees only values with a JSON content type, and \"1\" is not 1.");
            return ExitCode.Success;
        }
        catch (GrainDbException refusal) when (refusal.Code == "index_needed")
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
        };
        text = (context.Get(_where) ?? []).Aggregate(text, (all, each) => all.And(QueryArguments.ReadCondition(each)));
        if (context.Get(_orderBy) is { } order)
            return text.OrderBy(QueryArguments.ReadField(_orderBy.Name, order), context.Get(_descending));
        return context.Get(_descending) ? throw new VerbException("--descending needs --order-by.") : text;
    }
}
