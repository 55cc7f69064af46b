using GrainDb.Simulation.Adversaries;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Control;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Disks;

namespace GrainDb.Simulation.Tests;

/// <summary>A node's disk fails just when it should fill its replica of a range that was split off.</summary>
public sealed class SplitFillingTests : IDisposable
{
    private readonly SimulatedCluster _cluster = new(new World(1, Trace.None), Profile.WithFixedRanges(3));
    private readonly ControlKeys _keys;
    private readonly Machine _late;

    public SplitFillingTests()
    {
        _cluster.Create(new() { Name = ControlKeys.Keyspace });
        _keys = new ControlKeys(_cluster);
        _keys.Write(20);
        var old = _keys.Ranges[0].Id;
        _late = _cluster.Machines.First(machine => machine.Name != _cluster.Leading(old));
        var directory = _late.Program.Storage.DirectoryOf(new(_cluster.Catalog.Catalog.NextRangeId)) + "/";
        _late.HadDiskError = true;
        _late.Disk.Faults = call =>
            call.Path.StartsWith(directory, StringComparison.Ordinal) ? DiskFault.InputOutput : DiskFault.None;
        Splitter.Split(_cluster, old, key: null);
        Assert.True(_cluster.Until(IsSplit, SimulatedCluster.EndsWithin));

        bool IsSplit() => _keys.Ranges.Count == 2 && !_cluster.Catalog.Splits.Any();
    }

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void After_a_short_failure_the_new_range_survives_the_loss_of_another_node()
    {
        var leader = _cluster.Leading(_keys.Ranges[1].Id);
        _cluster.Wait(TimeSpan.FromSeconds(2)); // the node learns that the new range is led

        _cluster.Kill(_cluster.Names.Single(name => name != leader && name != _late.Name));
        _cluster.Wait(TimeSpan.FromSeconds(3)); // without a majority, the leader ends
        _late.Disk.Faults = _ => DiskFault.None;

        Assert.True(
            _cluster.Until(() => _cluster.Serving(_keys.Ranges[1].Id) is not null, SimulatedCluster.EndsWithin)
        );
        Assert.Empty(_keys.FindMissing());
        Assert.Empty(_cluster.World.Failures);
    }

    [Fact]
    public void A_lasting_failure_does_not_keep_the_old_replica_from_ending_the_split()
    {
        _cluster.Wait(TimeSpan.FromSeconds(2));
        Assert.False(HasEnded());

        Assert.True(_cluster.Until(HasEnded, _cluster.Profile.Replication.FillTimeout));

        bool HasEnded() => _late.ReplicaOf(_keys.Ranges[0].Id) is { Replica.UnfinishedSplit: null };
    }
}
