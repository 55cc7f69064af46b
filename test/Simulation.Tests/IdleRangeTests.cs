using GrainDb.Engine.Control;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Control;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Tests;

/// <summary>A node wakes a range that nobody uses, so that it collects its garbage.</summary>
public sealed class IdleRangeTests
{
    [Fact]
    public void On_a_full_disk_a_wake_that_elects_no_leader_is_soon_repeated()
    {
        var profile = Profile.WithFixedRanges(3) with { CatalogVoters = 1 };
        profile = profile with { Wal = profile.Wal with { MinShrunkBytes = 0 } }; // so every range is worth a wake
        using var cluster = new SimulatedCluster(new World(1, Trace.None), profile);
        cluster.Create(new() { Name = ControlKeys.Keyspace });
        var keys = new ControlKeys(cluster);
        keys.Write(5);
        cluster.Wait(TimeSpan.FromSeconds(1));
        var (range, full) = (keys.Ranges[0].Id, cluster.Machines[0]);
        Array.ForEach(cluster.Machines, machine => machine.Kill());
        full.Start();
        (full.Disk.CapacityBytes, full.HadDiskError) = (full.Disk.UsedBytes + 2048, true);

        // The only node that runs cannot win an election.
        Assert.True(cluster.Until(IsWoken, TimeSpan.FromSeconds(30)));
        cluster.Wait(TimeSpan.FromSeconds(15));
        Array.ForEach(cluster.Machines[1..], machine => machine.Start());

        Assert.True(cluster.Until(() => cluster.Serving(range) is not null, TimeSpan.FromSeconds(90)));
        Assert.NotNull(full.Program.Storage.Room.FullReason);
        Assert.Empty(cluster.World.Failures);

        bool IsWoken() => cluster.Campaigns.Contains((range, full.Name, ElectionReason.Collection));
    }
}
