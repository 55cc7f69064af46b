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

    public CountVerb()
        : base(
            "count",
            """
            Count the keys of a strong keyspace, in one snapshot.
            Example: graindb count orders/
            """
        )
    {
        Add(_prefix);
        Add(_asOf);
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var range = KeyRange.Prefix(ToKey(context, context.Get(_prefix)));
        var count = await CountAsync(context.Output, Keyspace(context), range, context.Get(_asOf), cancellationToken);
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
