using System.CommandLine;
using System.Text.Json;
using GrainDb.Cli.Running;
using GrainDb.Client.Http;

namespace GrainDb.Cli.Access;

internal sealed class CreateKeyVerb : Verb
{
    private readonly Argument<string> _name = new("NAME") { Description = "Who will use the key." };
    private readonly Option<string> _role = new("--role")
    {
        HelpName = "ROLE",
        Description = "monitor, reader, writer, operator or admin.",
        Required = true,
    };
    private readonly Option<string[]> _scopes = new("--scope")
    {
        HelpName = "KEYSPACE[:PREFIX]",
        Description = "Limits a reader or writer; can be repeated. Default: all data.",
    };
    private readonly Option<string> _expires = OptionTypes.Text(
        "--expires",
        "WHEN",
        "A duration like 90d, or an RFC 3339 time. Default: never."
    );
    private readonly Option<int?> _rate = OptionTypes.Count(
        "--rate",
        "Most requests per second at each node. Default: no limit."
    );

    public CreateKeyVerb()
        : base(
            "create",
            """
            Create an API key, and print its secret once.
            Example: graindb keys create shop --role writer --scope default:shop/ --expires 90d
            """
        )
    {
        Add(_name);
        Add(_role);
        Add(_scopes);
        Add(_expires);
        Add(_rate);
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var scopes = (context.Get(_scopes) ?? [])
            .Select(scope => scope.Split(':', 2))
            .Select(parts => new { Name = parts[0], Prefix = parts.ElementAtOrDefault(1) })
            .ToList();
        var body = new
        {
            Name = context.Get(_name),
            Role = context.Get(_role),
            Keyspaces = scopes.Count == 0 ? null : scopes,
            Expires = context.Get(_expires),
            RequestsPerSecond = context.Get(_rate),
        };

        // The server cannot repeat a secret. So a lost answer leaves a second key in the list, which nobody can use.
        var call = Call.WriteAgain(
            HttpMethod.Post,
            "/v1/admin/keys",
            JsonSerializer.SerializeToUtf8Bytes(body, JsonSerializerOptions.Web),
            Connection.JsonType
        );
        var key = await context.Connection.ReadAsync(call, cancellationToken);
        context.Output.Result(key, key.Text("key"));
        context.Output.Note($"Created key {key.Text("id")}. Store its secret now; it cannot be shown again.");
        return ExitCode.Success;
    }
}
