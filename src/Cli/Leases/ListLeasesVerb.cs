using System.Text.Json;
using GrainDb.Cli.Data;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Leases;

internal sealed class ListLeasesVerb()
    : Verb(
        "list",
        """
        List the living leases by their digests, with their keys.
        Exit code 3: the leases of some region are missing.
        Example: graindb lease list
        """
    )
{
    public const string Route = "/v1/admin/leases";

    public static string KeyOf(JsonElement row) =>
        row.Text("key64") is { Length: > 0 } bytes ? Shown.Key(Values.FromBase64(bytes, "A key")) : row.Text("key");

    public static void WarnOfKeys(Output output, JsonElement lease)
    {
        if (lease.Text("keysUncertain") is { Length: > 0 } why)
            output.Note($"Warning: the keys of {lease.Text("digest")} may be wrong: {why}");
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var (output, unavailable) = (context.Output, new SortedSet<string>(StringComparer.Ordinal));
        JsonElement page;
        using (var table = output.Table("DIGEST", "TTL", "REMAINING", "KEYSPACE", "KEY"))
        {
            var query = "";
            do
            {
                page = await context.Connection.GetAsync(Route + query, cancellationToken);
                foreach (var lease in page.Items("leases"))
                    Print(output, table, lease);
                unavailable.UnionWith(page.Items("unavailable").Select(name => name.GetString()!));
                query = $"?cursor={Uri.EscapeDataString(page.Text("cursor"))}";
            } while (page.Text("cursor").Length > 0);
        }

        if (string.Join(", ", page.Items("sweeping")) is { Length: > 0 } sweeping)
            output.Note($"The database still looks for keys that have lost their leases, in: {sweeping}.");
        return unavailable.Count == 0
            ? ExitCode.Success
            : throw new VerbException(
                $"The leases in {string.Join(", ", unavailable)} are missing, because their range does not respond.",
                ExitCode.Failed
            );
    }

    /// <summary>A table has a line for each key, so that a search for the key finds the digest.</summary>
    private static void Print(Output output, Table table, JsonElement lease)
    {
        if (output.IsJson)
        {
            output.Json(lease);
            return;
        }

        WarnOfKeys(output, lease);
        var keys = lease.Items("keys").Select(row => (Keyspace: row.Text("keyspace"), Key: KeyOf(row)));
        foreach (var (keyspace, key) in keys.DefaultIfEmpty(("", "")))
            table.Add(lease.Text("digest"), lease.Text("ttl"), lease.Text("remaining"), keyspace, key);
    }
}
