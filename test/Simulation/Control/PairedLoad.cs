using System.Text;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Control;

/// <summary>Commits new keys in two ranges at a time, and charges the processors of their leaders for it.</summary>
internal sealed class PairedLoad(SimulatedCluster cluster)
{
    private const int PerSecond = 20;

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1.0 / PerSecond);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private int _count;

    /// <summary>The share of a processor that each of the two ranges costs its leader.</summary>
    public double Cost { get; set; } = 0.1;

    /// <summary>Why commits have failed.</summary>
    public List<string> Failures { get; } = [];

    /// <param name="seconds">For how long.</param>
    /// <param name="keyspace">The keyspace of both keys.</param>
    /// <param name="prefixes">The first letter of each key.</param>
    public void Run(double seconds, string keyspace, string prefixes)
    {
        for (var left = seconds * PerSecond; left > 0 && !cluster.HasFailed; left--)
        {
            var keys = prefixes.Select(prefix => Encoding.UTF8.GetBytes($"{prefix}{++_count}")).ToList();
            var map = cluster.Catalog.FindKeyspace(keyspace)!;
            foreach (var leader in keys.Select(key => cluster.Leading(map.Find(map.RoutingKeyOf(key).Span).Id)))
            {
                if (leader is not null)
                    cluster.MachineOf(leader).ProcessorTime += Cost * Pause;
            }

            var request = new TransactRequest
            {
                Writes = [.. keys.Select(key => new TransactWrite(keyspace, ControlKeys.Put(key), Increment: null))],
            };
            cluster.Begin(cluster.Any(cluster.Running), async node =>
            {
                if ((await node.Requests.OneRequest.RunAsync(request, Timeout, default)).Failure is { } failure)
                    Failures.Add(failure.Detail);
            });
            cluster.Wait(Pause);
        }
    }
}
