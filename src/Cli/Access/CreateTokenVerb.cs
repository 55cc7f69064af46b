using System.CommandLine;
using System.Text.Json;
using GrainDb.Cli.Running;
using GrainDb.Client.Http;

namespace GrainDb.Cli.Access;

internal sealed class CreateTokenVerb : Verb
{
    private readonly Argument<string> _name = new("NAME") { Description = "Which nodes will join with the token." };
    private readonly Option<string> _expires = OptionTypes.Text(
        "--expires",
        "WHEN",
        "A duration like 2h, or an RFC 3339 time, within 365 days. Default: 24h."
    );

    public CreateTokenVerb()
        : base(
            "create",
            """
            Create a join token, and print it once.
            Example: graindb tokens create rack2 --expires 2h > join.token
            """
        )
    {
        Add(_name);
        Add(_expires);
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var body = new { Name = context.Get(_name), Expires = context.Get(_expires) };

        // The server cannot repeat a secret. So a lost answer leaves a second token in the list, which nobody can use.
        var call = Call.WriteAgain(
            HttpMethod.Post,
            "/v1/admin/tokens",
            JsonSerializer.SerializeToUtf8Bytes(body, JsonSerializerOptions.Web),
            Connection.JsonType
        );
        var token = await context.Connection.ReadAsync(call, cancellationToken);
        context.Output.Result(token, token.Text("token"));
        context.Output.Note(
            $"Created token {token.Text("id")}, valid until {token.Text("expiresAt")}. "
                + "Store it now; it cannot be shown again."
        );
        return ExitCode.Success;
    }
}
