using System.CommandLine;
using System.Text.Json;
using GrainDb.Cli.Data;
using GrainDb.Cli.Running;
using GrainDb.Client.Core.Queries;
using GrainDb.Client.Remote;

namespace GrainDb.Cli.Queries;

internal sealed class CreateIndexVerb : KeyspaceVerb
{
    private readonly Argument<string> _name = new("NAME") { Description = "The index." };
    private readonly Option<string> _prefix = OptionTypes.Text("--prefix", "PREFIX", "Only keys that begin with this.");
    private readonly Option<string> _suffix = OptionTypes.Text("--suffix", "TEXT", "Only keys that end with this.");
    private readonly Option<string[]> _fields = new("--field")
    {
        HelpName = "FIELD",
        Description = "A path, or a field as JSON. Up to four: those that queries compare with = come first.",
        Required = true,
    };

    public CreateIndexVerb()
        : base(
            "create",
            """
            Create an index, and wait until it is ready.
            Example: graindb index create by-total --prefix orders/ --field '$.total'
            """
        )
    {
        Add(_name);
        Add(_prefix);
        Add(_suffix);
        Add(_fields);
    }

    /// <summary>The command that creates the definition with which <c>index_needed</c> ends.</summary>
    public static string CommandFor(string keyspace, string detail)
    {
        var index = JsonElement.Parse(
            detail[detail.IndexOf('{', StringComparison.Ordinal)..(detail.LastIndexOf('}') + 1)]
        );
        string[] options =
        [
            Quoted("--prefix", index.Text("prefix")),
            Quoted("--key64 --prefix", index.Text("prefix64")),
            Quoted("--suffix", index.Text("suffix")),
            .. index.Items("fields").Select(each => Quoted("--field", ListIndexesVerb.Show(each))),
        ];
        return $"graindb index create NAME -k {keyspace}{string.Concat(options)}";

        static string Quoted(string option, string value) =>
            value.Length == 0 ? "" : $" {option} '{value.Replace("'", @"'\''", StringComparison.Ordinal)}'";
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var (name, keyspace) = (context.Get(_name), Keyspace(context));
        var keys = new QueryText(ToKey(context, context.Get(_prefix)).Bytes, context.Get(_suffix) ?? "");
        var fields = context.Get(_fields)!.Select(each => QueryArguments.ReadField(_fields.Name, each));
        using (var progress = context.Output.Progress())
        {
            // A count knows no suffix, so it would not tell how many keys the build has to pass.
            var report = keyspace.ReportTo(progress.IsShown && keys.Suffix is "" ? Show : null, new(keys.Prefix));
            await keyspace.BuildIndexAsync(name, keys.ToIndex(fields), report, cancellationToken);

            void Show(double share) => progress.Show($"building {name}", share);
        }

        context.Output.Result(
            await context.Connection.GetAsync(HttpCatalog.IndexPath(keyspace.Name, name), cancellationToken),
            $"Index {name} is ready."
        );
        return ExitCode.Success;
    }
}
