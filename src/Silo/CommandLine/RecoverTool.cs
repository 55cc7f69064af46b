using GrainDb.Engine.Wal;
using GrainDb.Grains.Failover;
using GrainDb.Membership;
using GrainDb.Membership.Starting;
using GrainDb.Silo.Configuration;

namespace GrainDb.Silo.CommandLine;

/// <summary><c>graindb recover --data</c>: recovers the catalog on a stopped node.</summary>
internal static class RecoverTool
{
    /// <summary>Shows a preview, unless <paramref name="confirmed"/> is the plan of one.</summary>
    /// <exception cref="StartRefusedException">The command cannot be carried out.</exception>
    public static void Run(GivenSettings given, string? lost, string? confirmed, TextWriter output, TimeProvider time)
    {
        var configuration = ConfigurationSources.Load(given.ConfigFile);
        var data = ServerOptionsReader.Read(configuration, given.Texts, Settings.Data);
        var node = ServerOptionsReader.Read(configuration, given.Texts, Settings.Node);
        var directory = Path.Combine(data, node);
        if (!Founding.HasData(directory))
            throw new StartRefusedException($"recover: {directory} is not the directory of a node");
        var lostNodes = (lost ?? "").Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        var catalog = new StoppedCatalog(new NativeFileSystem(), directory, node, [.. lostNodes.Distinct()], time);
        var (plan, lines) = Preview(catalog, node);
        if (confirmed is null)
        {
            foreach (var line in lines)
                output.WriteLine(line);
            output.WriteLine($"This was a preview. To recover, stop all nodes, and add --confirm {plan}");
            return;
        }

        if (confirmed != plan)
            throw new StartRefusedException(
                "recover: the catalog or --lost is not that of this plan; leave --confirm out for a new preview"
            );

        // The catalog comes last, because it ends the plan.
        var region = given.Texts.ContainsKey(Settings.Region.Key)
            ? ServerOptionsReader.Read(configuration, given.Texts, Settings.Region)
            : null;
        if (Founding.TryBeginAnew(data, node, output, time, region))
            output.WriteLine(
                $"Node {node} needs no --join. On each other node that remains, delete DATA/NODE/cluster, "
                    + "and give it --join and the new token."
            );
        catalog.Recover(plan);
        output.WriteLine(
            $"The catalog is recovered. Start node {node}, then those that remain, and run: graindb recover"
        );
    }

    private static (string Plan, IReadOnlyList<string> Lines) Preview(StoppedCatalog catalog, string node)
    {
        try
        {
            return catalog.Preview();
        }
        catch (Exception exception) when (exception is WalCorruptionException or InvalidDataException)
        {
            throw new StartRefusedException(
                $"recover: the catalog of node {node} is unusable; try another node",
                exception
            );
        }
    }
}
