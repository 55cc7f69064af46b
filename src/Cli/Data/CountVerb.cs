using System.CommandLine;
using System.Globalization;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;
using GrainDb.Client;

namespace GrainDb.Cli.Data;

internal sealed class CountVerb : KeyspaceVerb
{
    private readonly Argument<string?> _prefix = PrefixArgument();
    private readonly Option<string> _asOf = AsOfOption();
    private readonly Option<string> _level = LevelOption.Create();

    public CountVerb()
        : base(
            "count",
            """
            Count the keys of a keyspace.
            A strong keyspace is counted in one snapshot. An eventual one has none, so keys can change meanwhile.
            Example: graindb count orders/
            """
        )
    {
        Add(_prefix);
        Add(_asOf);
        Add(_level);
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var prefix = ToKey(context, context.Get(_prefix));
        var asOf = context.Get(_asOf);
        var level = context.ParseLevel(_level);
        var listed = await ListedRows.FindAsync(context, KeyspaceName(context), prefix, level, asOf, cancellationToken);
        var count = listed is null
            ? await CountAsync(context.Output, Keyspace(context), KeyRange.Prefix(prefix), asOf, cancellationToken)
            : await listed.CountAsync(context.Output, cancellationToken);
        Print(context.Output, count);
        return ExitCode.Success;
    }

    /// <summary>Counts, and shows how far that has come.</summary>
    public static async Task<long> CountAsync(
        Output output,
        Keyspace<Blob> keyspace,
        KeyRange range,
        string? asOf,
        CancellationToken cancellationToken
    )
    {
        using var progress = output.Progress();
        return await keyspace.CountAsync(
            range,
            asOf,
            soFar => progress.Show($"{soFar} keys so far"),
            cancellationToken
        );
    }

    public static void Print(Output output, long count) =>
        output.Result(new { count }, count.ToString(CultureInfo.InvariantCulture));
}
