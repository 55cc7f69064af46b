using GrainDb.Cli.Running;

namespace GrainDb.Cli.Access;

internal sealed class ListTokensVerb()
    : Verb(
        "list",
        """
        List the join tokens, without their secrets.
        Example: graindb tokens list
        """
    )
{
    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        using var table = context.Output.Table("ID", "NAME", "CREATED", "EXPIRES");
        foreach (
            var token in (await context.Connection.GetAsync("/v1/admin/tokens", cancellationToken)).Items("tokens")
        )
        {
            if (context.Output.IsJson)
                context.Output.Json(token);
            else
                table.Add(token.Text("id"), token.Text("name"), token.Text("createdAt"), token.Text("expiresAt"));
        }

        return ExitCode.Success;
    }
}
