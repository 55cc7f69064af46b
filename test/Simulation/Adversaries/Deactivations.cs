using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Adversaries;

/// <summary>Ends leaderships and unloads replicas at random, as Orleans does when it deactivates a grain.</summary>
internal sealed class Deactivations(SimulatedCluster cluster)
{
    private readonly Random _random = cluster.World.NewRandom("deactivated grains");

    public void Next() => cluster.World.Schedule(TimeSpan.FromMilliseconds(_random.Next(600)), owner: null, () =>
        {
            if (!cluster.AreThingsBreaking)
                return;
            if (cluster.Machines[_random.Next(cluster.Machines.Length)] is { IsUp: true } machine)
                cluster.Begin(machine.Program, node =>
                {
                    var roles = node.Node.Maintenance.Roles;
                    if (roles.Held.ToList() is not [_, ..] held)
                        return Task.CompletedTask;
                    var (role, range) = held[_random.Next(held.Count)];
                    node.Trace($"ends its role {role} of range {range}");
                    return roles.EndAsync(role, range, CancellationToken.None);
                });
            Next();
        });
}
