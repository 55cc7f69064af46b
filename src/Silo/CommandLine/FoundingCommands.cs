using GrainDb.Membership;
using GrainDb.Silo.Configuration;

namespace GrainDb.Silo.CommandLine;

/// <summary><c>graindb init</c> and <c>graindb migrate-membership</c>.</summary>
internal static class FoundingCommands
{
    public static void Init(GivenSettings given, TextWriter output, TimeProvider time)
    {
        var configuration = ConfigurationSources.Load(given.ConfigFile);
        var data = ServerOptionsReader.Read(configuration, given.Texts, Settings.Data);
        int? nodes = given.Texts.ContainsKey(Settings.Nodes.Key)
            ? ServerOptionsReader.Read(configuration, given.Texts, Settings.Nodes)
            : null;
        Founding.Init(data, output, time, nodes);
    }

    public static void Migrate(GivenSettings given, TextWriter output, TimeProvider time)
    {
        var configuration = ConfigurationSources.Load(given.ConfigFile);
        var data = ServerOptionsReader.Read(configuration, given.Texts, Settings.Data);
        var node = ServerOptionsReader.Read(configuration, given.Texts, Settings.Node);
        var region = given.Texts.ContainsKey(Settings.Region.Key)
            ? ServerOptionsReader.Read(configuration, given.Texts, Settings.Region)
            : null;
        Founding.Migrate(data, node, output, time, region);
    }
}
