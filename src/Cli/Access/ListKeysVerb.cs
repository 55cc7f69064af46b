using System.Text.Json;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Access;

internal sealed class ListKeysVerb()
    : Verb(
        "list",
        """
        List the API keys, without their secrets.
        Example: graindb keys list
        """
    )
{
    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        using var table = context.Output.Table("ID", "NAME", "ROLE", "EXPIRES", "RATE", "SCOPES");
        foreach (var key in (await context.Connection.GetAsync("/v1/admin/keys", cancellationToken)).Items("keys"))
        {
            if (context.Output.IsJson)
                context.Output.Json(key);
            else
                table.Add(
                    key.Text("id"),
                    key.Text("name"),
                    key.Text("role"),
                    key.Text("expiresAt"),
                    key.Text("requestsPerSecond"),
                    string.Join(' ', key.Items("keyspaces").Select(Show))
                );
        }

        return ExitCode.Success;
    }

    private static string Show(JsonElement scope) =>
        scope.Text("name")
        + (scope.Text("prefix"), scope.Text("prefix64")) switch
        {
            ("", "") => "",
            ("", var bytes) => $":(base64url {bytes})",
            var (text, _) => $":{text}",
        };
}
