using System.CommandLine;
using System.Net;
using System.Text;
using System.Text.Unicode;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;
using GrainDb.Client;
using GrainDb.Client.Http;
using GrainDb.Client.Remote;
using GrainDb.Client.Wire;

namespace GrainDb.Cli.Data;

internal sealed class GetVerb : KeyspaceVerb
{
    private readonly Argument<string> _key = KeyArgument();
    private readonly Option<string> _asOf = AsOfOption();
    private readonly Option<string> _level = LevelOption.Create();

    public GetVerb()
        : base(
            "get",
            """
            Print the value of a key.
            A pipe or a file gets the exact bytes. Exit code 1: the key does not exist, or has concurrent values.
            Example: graindb get logo > logo.png
            """
        )
    {
        Add(_key);
        Add(_asOf);
        Add(_level);
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var key = ToKey(context, context.Get(_key));
        var rows = await ReadAsync(context, key, cancellationToken);
        if (rows.Count == 0)
            throw No(context, key, "does not exist");
        if (context.Output.IsJson)
            rows.ForEach(row => row.PrintJson(context.Output));
        else if (rows is [{ Value: { } value }])
            Print(context, value);
        return rows.Count == 1
            ? ExitCode.Success
            : throw No(context, key, $"has {rows.Count} concurrent values. --json prints them, and put replaces them");
    }

    /// <summary>One request serves both families of keyspaces; the client's calls must know the family first.</summary>
    private async Task<List<Row>> ReadAsync(VerbContext context, Key key, CancellationToken cancellationToken)
    {
        var keyspace = Keyspace(context);
        var level = await context.ReadLevelAsync(_level, keyspace.Name, cancellationToken);
        var path = Call.WithQuery(
            key.PathBelow("/v1/kv", keyspace.Name),
            context.Get(_asOf) is { } time ? $"asOf={Uri.EscapeDataString(time)}" : ""
        );
        var answer = await context.Connection.SendAsync(
            Call.Harmless(HttpMethod.Get, path).At(level),
            cancellationToken
        );
        if (answer.Status == HttpStatusCode.MultipleChoices)
            return answer
                .Read(WireJson.Default.SiblingsDocument)
                .Siblings.ConvertAll(sibling => new Row(key, sibling.ReadValue(), sibling.ExpiresAt, sibling.Version));
        return HttpKeys.ToKeyRead(keyspace.View, key, answer).Row is { } entry
            ? [new Row(key, entry.Value, entry.ExpiresAt, entry.Version) { LeaseDigest = entry.LeaseDigest }]
            : [];
    }

    private static string ForTerminal(Blob value)
    {
        var text = Shown.Lines(Values.IsJsonType(value.MediaType) ? ReadableJson.Of(value.Text) : value.Text);
        return text.EndsWith('\n') ? text : text + '\n';
    }

    private static void Print(VerbContext context, Blob value)
    {
        if (!context.Shell.IsOutputTerminal)
            context.Output.Bytes.Write(value.Bytes.Span);
        else if (Utf8.IsValid(value.Bytes.Span))
            context.Output.Bytes.Write(Encoding.UTF8.GetBytes(ForTerminal(value)));
        else
            context.Output.Note(
                $"The value is {Shown.Size(value.Bytes.Length)} of {value.MediaType}, and not text. "
                    + "Save it with > FILE, or use --json."
            );
    }
}
