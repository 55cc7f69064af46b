using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Control;

/// <summary>
/// Kills nodes between and within the steps of jobs, for a while. Each starts again some seconds later.
/// </summary>
internal static class JobCrashes
{
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan LongestAbsence = TimeSpan.FromSeconds(7);

    /// <summary>Returns when the last of them is back.</summary>
    public static void During(SimulatedCluster cluster, Action work)
    {
        var (random, left, down) = (cluster.Random, 2, 0);
        cluster.OnCatalogWrite = writer =>
        {
            if (random.Next(2) == 0)
                cluster.World.Schedule(
                    TimeSpan.FromMilliseconds(Math.Pow(2000, random.NextDouble()) - 1),
                    owner: null,
                    () => Crash(cluster.Any([writer, cluster.Any(cluster.Names)]))
                );
        };
        work();
        cluster.Wait(Duration);
        (cluster.OnCatalogWrite, left) = (null, 0);
        cluster.Until(() => down == 0, LongestAbsence);

        void Crash(string name)
        {
            if (!cluster[name].Process.IsAlive || left-- <= 0)
                return;
            down++;
            cluster.Lose(name, cluster.Kill);
            cluster.World.Schedule(LongestAbsence * random.NextDouble(), owner: null, () =>
            {
                down--;
                cluster.Restart(name);
            });
        }
    }
}
