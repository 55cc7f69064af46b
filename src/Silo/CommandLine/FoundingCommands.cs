using GrainDb.Membership;
using GrainDb.Membership.Starting;
using GrainDb.Silo.Configuration;

namespace GrainDb.Silo.CommandLine;

/// <summary><c>graindb init</c> and <c>graindb migrate-membership</c>.</summary>
internal static class FoundingCommands
{
    /// <exception cref="StartRefusedException">The command cannot be carried out.</exception>
    public static void Run(Invocation.Serve where, bool isMigration, TextWriter output, TimeProvider time)
    {
        var configuration = ConfigurationSources.Load(where);
        var data = ServerOptionsReader.Read(configuration, where.Settings, Settings.Data);
        var region = where.Settings.ContainsKey(Settings.Region.Key)
            ? ServerOptionsReader.Read(configuration, where.Settings, Settings.Region)
            : null;
        int? nodes = where.Settings.ContainsKey(Settings.Nodes.Key)
            ? ServerOptionsReader.Read(configuration, where.Settings, Settings.Nodes)
            : null;
        if (isMigration)
            Founding.Migrate(
                data,
                ServerOptionsReader.Read(configuration, where.Settings, Settings.Node),
                output,
                time,
                region
            );
        else
            Founding.Init(data, output, time, nodes);
    }
}
