using System.CommandLine;
using GrainDb.Cli.Running;
using GrainDb.Client.Http;

namespace GrainDb.Cli.Access;

internal sealed class RevokeTokenVerb : Verb
{
    private readonly Argument<string> _id = new("ID") { Description = "The token's id, as in graindb tokens list." };

    public RevokeTokenVerb()
        : base(
            "revoke",
            """
            Revoke a join token. Nodes that have joined with it stay.
            Example: graindb tokens revoke 5d41c07be293
            """
        ) => Add(_id);

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        // The token itself must not become part of a URL.
        var id = context.Get(_id);
        if (id.Length != 12 || !id.All(char.IsAsciiHexDigit))
            throw new VerbException("The id of a token has 12 hex digits; graindb tokens list shows it.");
        await context.Connection.ReadAsync(
            Call.WriteAgain(HttpMethod.Delete, $"/v1/admin/tokens/{id}"),
            cancellationToken
        );
        context.Output.Result(new { Id = id, Revoked = true }, $"Revoked token {id}.");
        return ExitCode.Success;
    }
}
