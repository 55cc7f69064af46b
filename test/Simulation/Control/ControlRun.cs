using GrainDb.Engine.Control;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Control;

/// <summary>The control plane from one seed: some scenarios of one kind, and then a quiet minute.</summary>
internal static class ControlRun
{
    /// <summary>Seeds that differ by a multiple of this are of one kind.</summary>
    public const int Kinds = 8;

    private const int MaxScenarios = 3;

    private static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(60);

    /// <summary>
    /// A move that was given up can leave a replica. <c>StrayReplicas</c> waits ten minutes for its row.
    /// </summary>
    private static readonly TimeSpan StraysGoWithin = TimeSpan.FromMinutes(11);

    /// <summary>Whether a seed of jobs or regions runs <see cref="OperatorScenarios"/> instead.</summary>
    public static bool IsOfOperator(int seed) => seed % Kinds >= 3 && seed / Kinds % 4 == 3;

    /// <summary>Returns the first broken property; null if all hold.</summary>
    public static string? One(int seed, Trace trace) =>
        One(seed, trace, only: null) ?? (seed % Kinds == 0 ? FullDisksRun.One(seed / Kinds, trace) : null);

    /// <summary>
    /// The same with only the scenario of that name, and no quiet minute. Other kinds of seeds do nothing.
    /// </summary>
    public static string? One(int seed, Trace trace, string? only)
    {
        var world = new World(seed, trace);
        var kind = seed % Kinds;
        using var cluster = new SimulatedCluster(
            world,
            Profile.WithUsualTimes(kind < 2 ? 3 : 5) with
            {
                // A drain needs a node that can take over the catalog's replica.
                CatalogVoters = kind < 2 || (kind < 7 && IsOfOperator(seed)) ? 3 : 5,
                Regions = kind == 7 ? FailoverScenario.Regions : [],
            }
        );
        cluster.BeginTroubles();
        var scenarios = cluster.HasFailed
            ? []
            : kind switch
            {
                < 3 => new LeaderScenarios(cluster).Prepare(),
                _ when IsOfOperator(seed) => new OperatorScenarios(cluster).Prepare(),
                < 7 => new JobScenarios(cluster).Prepare(),
                _ => [new FailoverScenario(cluster).Run],
            };
        var count = Math.Min(MaxScenarios, scenarios.Length);
        scenarios = Array.FindAll(scenarios, scenario => scenario.Method.Name == (only ?? scenario.Method.Name));
        for (; count > 0 && scenarios is not [] && !cluster.HasFailed; count--)
        {
            var scenario = cluster.Any(scenarios);
            trace.Write(world, null, $"scenario {scenario.Method.Name}");
            scenario();
        }

        if (only is not null)
            return world.Failures.FirstOrDefault();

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
            cluster.HasFailed || Loaded().All(each => cluster.Catalog.FindRange(each.Range)?.On(each.Node) is null),
            "an idle range stays loaded"
        );
        cluster.Expect(
            cluster.HasFailed || cluster.Until(() => !Loaded().Any(), StraysGoWithin),
            "a replica that no row names stays loaded"
        );
        return world.Failures.FirstOrDefault();

        IEnumerable<(string Node, RangeId Range)> Loaded() =>
            cluster.Running.SelectMany(
                node => node.Replicas.OpenRanges.Where(range => !MayStay(range)),
                (node, range) => (node.Name, range)
            );

        bool MayStay(RangeId range) =>
            range == RangeId.Meta
            || cluster.Names.Any(name => AlwaysLedRanges.On(cluster.Catalog, name).Contains(range));
    }
}
