using GrainDb.Engine.State;
using GrainDb.Engine.Storage;
using GrainDb.Grains.Node;
using GrainDb.Silo.Clustering;
using GrainDb.Silo.Configuration;
using Microsoft.Extensions.Configuration;

namespace GrainDb.Silo.Tests.Configuration;

/// <summary>The settings of the program reach the options of its node, in the units of those.</summary>
public sealed class NodeSettingsTests
{
    [Fact]
    public void A_node_gets_the_limits_and_times()
    {
        var node = NodeWith(
            ("MaxValueBytes", "77"),
            ("ClocksMayFreeze", "true"),
            ("MaxRangeMegabytes", "4096"),
            ("SplitAboveCores", "0.5"),
            ("IdempotencySeconds", "9"),
            ("IdempotencyMegabytes", "2048"),
            ("DeadNodeMinutes", "11")
        );

        Assert.Equal((77, true), (node.MaxValueBytes, node.ClocksMayFreeze));
        Assert.Equal((4L << 30, 0.5), (node.MaxRangeBytes, node.SplitAboveCores));
        Assert.Equal(new IdempotencyBounds(TimeSpan.FromSeconds(9), 2L << 30), node.Idempotency);
        Assert.Equal(TimeSpan.FromMinutes(11), node.DeadNodeTimeout);
    }

    [Fact]
    public void A_node_gets_the_settings_of_backups()
    {
        var node = NodeWith(
            ("Backups", "s3://bucket/prefix"),
            ("BackupEvery", "5m"),
            ("BackupFullEvery", "2h"),
            ("BackupKeep", "3h"),
            ("BackupMegabytesPerSecond", "4096"),
            ("S3Endpoint", "http://127.0.0.1:9000"),
            ("S3Region", "north"),
            ("S3Encryption", "AES256")
        );

        Assert.Equal(("s3://bucket/prefix", 4L << 30), (node.BackupDirectory, node.BackupBytesPerSecond));
        Assert.Equal(TimeSpan.FromMinutes(5), node.BackupEvery);
        Assert.Equal((TimeSpan.FromHours(2), TimeSpan.FromHours(3)), (node.BackupFullEvery, node.BackupKeep));
        Assert.Equal(("http://127.0.0.1:9000", "north", "AES256"), (node.S3Endpoint, node.S3Region, node.S3Encryption));
    }

    /// <summary>A misspelt property would compile, and the engine would read the default body in its place.</summary>
    [Fact]
    public void The_options_of_a_node_leave_no_setting_of_the_engine_to_its_default_body()
    {
        var getters = typeof(NodeOptions).GetInterfaceMap(typeof(INodeSettings)).TargetMethods;

        Assert.All(getters, getter => Assert.Equal(typeof(NodeOptions), getter.DeclaringType));
    }

    /// <summary>The options of the node that the program would start.</summary>
    internal static NodeOptions NodeWith(params (string Key, string? Value)[] settings)
    {
        var configuration = new ConfigurationBuilder()
            .AddInMemoryCollection(settings.Select(pair => KeyValuePair.Create($"GrainDb:{pair.Key}", pair.Value)))
            .Build();
        var options = ServerOptionsReader.Read(configuration, new Dictionary<string, string> { ["Node"] = "a" });
        return Assert.Single(NodePlan.For(options, size: null)).Node;
    }
}
