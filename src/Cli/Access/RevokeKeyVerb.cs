using System.CommandLine;
using GrainDb.Cli.Running;
using GrainDb.Client.Http;

namespace GrainDb.Cli.Access;

internal sealed class RevokeKeyVerb : Verb
{
    private readonly Argument<string> _id = new("ID")
    {
        Description = "The key's id, as in graindb keys list, or its secret.",
    };

    public RevokeKeyVerb()
        : base(
            "revoke",
            """
            Revoke an API key, and end its running requests.
            Example: graindb keys revoke 86527cd494bf74f2
            """
        ) => Add(_id);

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        // A secret contains the id, and must not become part of a URL.
        var id = context.Get(_id).Split('_') is ["gdb", var inSecret, _] ? inSecret : context.Get(_id);
        if (id.Length != 16 || !id.All(char.IsAsciiHexDigitLower))
            throw new VerbException("The id of a key has 16 hex digits; graindb keys list shows it.");
        await context.Connection.ReadAsync(
            Call.WriteAgain(HttpMethod.Delete, $"/v1/admin/keys/{id}"),
            cancellationToken
        );
        context.Output.Result(new { Id = id, Revoked = true }, $"Revoked key {id}.");
        return ExitCode.Success;
    }
}
