using GrainDb.Engine.Control;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Control;

/// <summary>The control plane from one seed: some scenarios of one kind, and then a quiet minute.</summary>
internal static class ControlRun
{
    private const int MaxScenarios = 3;

    private static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(60);

    /// <summary>Returns the first broken property; null if all hold.</summary>
    public static string? One(int seed, Trace trace)
    {
        var world = new World(seed, trace);
        var kind = seed & 7;
        var cluster = new ControlCluster(
            world,
            kind == 7 ? FailoverScenario.Regions : [.. Enumerable.Repeat("local", kind < 2 ? 3 : 5)]
        );
        var scenarios = cluster.HasFailed
            ? []
            : kind switch
            {
                < 3 => new LeaderScenarios(cluster).Prepare(),
                < 7 => new JobScenarios(cluster).Prepare(),
                _ => [new FailoverScenario(cluster).Run],
            };
        for (var count = Math.Min(MaxScenarios, scenarios.Length); count > 0 && !cluster.HasFailed; count--)
        {
            var scenario = cluster.Any(scenarios);
            trace.Write(world, null, $"scenario {scenario.Method.Name}");
            scenario();
        }

        cluster.Until(
            () =>
                cluster.Catalog.Ranges.All(range =>
                    (cluster.Leading(range.Id) ?? range.Replicas[0].Node) == range.Replicas[0].Node
                ),
            LeaderScenarios.BalancedWithin
        );
        cluster.Wait(ControlOptions.Default.SearchTime);
        cluster.Campaigns.Clear();
        cluster.Wait(QuietTime);
        cluster.Expect(
            cluster.Campaigns is [],
            $"a healed, balanced cluster holds an election: {cluster.Campaigns.FirstOrDefault()}"
        );
        cluster.Expect(
            cluster.HasFailed || cluster.Running.SelectMany(node => node.Replicas.OpenRanges).All(MayStay),
            "an idle range stays loaded"
        );
        return world.Failures.FirstOrDefault();

        bool MayStay(RangeId range) =>
            range == RangeId.Meta
            || cluster.Names.Any(name => AlwaysLedRanges.On(cluster.Catalog, name).Contains(range));
    }
}
