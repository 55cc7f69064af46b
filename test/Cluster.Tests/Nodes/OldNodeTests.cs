using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Storage;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Nodes;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cluster.Tests.Nodes;

/// <summary>
/// A running node that answers as one of 0.4.0 to 0.6.0 does, or as an earlier one: without a format.
/// </summary>
public sealed class OldNodeTests
{
    private const int Old = 2;

    [LongTheory]
    [InlineData(NodeRow.FormatOf060, "0.6.0")]
    [InlineData(NodeRow.FormatOf050, "0.5.0")]
    [InlineData(NodeRow.FormatOf040, "0.4.0")]
    [InlineData(0, "0.3.0 or earlier")]
    public async Task It_counts_as_down_and_keeps_only_a_first_start_from_succeeding(int format, string release)
    {
        using var directory = new TestDirectory();
        var answers = new OldAnswers(format);
        await using var cluster = await GrainDbCluster.StartAsync(
            directory,
            [1, 1, 1],
            new StorageOptions(),
            new Network(),
            buriesFast: true,
            (_, services) => services.AddSingleton<IIncomingGrainCallFilter>(answers)
        );
        Assert.Equal(NodeRow.CurrentRecordFormat, cluster.Service<CatalogCache>(0).Current!.UsedFormat);

        await cluster.StopAsync(Old);
        var name = answers.Node = cluster.Nodes[Old].Name;
        await cluster.RestartAsync(Old);
        var (live, silo) = (cluster.Service<LiveNodes>(0), cluster.Service<ILocalSiloDetails>(Old).SiloAddress);
        await cluster.UntilAsync(() => Task.FromResult(live.IsActive(silo) && !live.IsUp(name)));

        await cluster.StopAsync(1);
        await cluster.RestartAsync(1);

        var manifest = Path.Combine(cluster.Service<NodeOptions>(1).DataDirectory, "manifest.json");
        await cluster.StopAsync(1);
        var ofLastRelease = File.ReadAllText(manifest)
            .Replace("\"format\":8", "\"format\":7", StringComparison.Ordinal);
        File.WriteAllText(manifest, ofLastRelease);

        var refusal = await Assert.ThrowsAsync<NodeStartException>(() => cluster.RestartAsync(1));

        Assert.Contains($"node {name} runs release {release},", refusal.Message, StringComparison.Ordinal);
        Assert.Contains("0.7.0 first, or stop all nodes", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(ofLastRelease, File.ReadAllText(manifest));
    }

    private sealed class OldAnswers(int format) : IIncomingGrainCallFilter
    {
        public string? Node { get; set; }

        public async Task Invoke(IIncomingGrainCallContext context)
        {
            await context.Invoke();
            if (context.TargetId.Key.ToString() == Node && context.Result is MetaKnowledge knowledge)
                context.Result = knowledge with { RecordFormat = format };
        }
    }
}
