using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replication;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Simulation.Cluster;

/// <summary>
/// Gives each range a reader in every region without a voter, and replaces readers that are lost. Its lists stand for
/// the rows of the catalog: leaders hear of them late, also leaders that were deposed. Nodes save their commit hints
/// now and then.
/// </summary>
internal sealed class ReaderKeeper
{
    private readonly SimulatedCluster _cluster;
    private readonly Random _random;
    private readonly Dictionary<SimulatedRange, List<ReplicaDescriptor>> _readers = [];

    // Readers that a change is giving a vote, or has given one.
    private readonly HashSet<Guid> _promoted = [];

    public ReaderKeeper(SimulatedCluster cluster)
    {
        _cluster = cluster;
        _random = cluster.World.NewRandom("readers");
        Look();
    }

    public IReadOnlyList<ReplicaDescriptor> Of(SimulatedRange range) => _readers.GetValueOrDefault(range) ?? [];

    /// <summary>The reader on a node that is to get a voter; null if there is none.</summary>
    public ReplicaDescriptor? Promote(SimulatedRange range, SimulatedNode node) =>
        Of(range).FirstOrDefault(reader => reader.Node == node.Name && _promoted.Add(reader.Id));

    /// <summary>Makes a voter that has left the reader of its region, if that has no other replica.</summary>
    public bool TryDemote(SimulatedRange range, ReplicaDescriptor left, IEnumerable<ReplicaDescriptor> voters)
    {
        var others = Of(range).Where(reader => reader != left).ToList();
        if (voters.Concat(others).Any(other => RegionLayout.RegionOf(other.Node) == RegionLayout.RegionOf(left.Node)))
            return false;
        _readers[range] = [.. others, left];
        _promoted.Remove(left.Id);
        _cluster.Trace(_cluster.Node(left.Node), $"keeps its voter of range {range.Descriptor.Id} as a reader");
        return true;
    }

    /// <summary>Whether every region has a replica, and every reader has applied all that the leader has.</summary>
    public bool AreResting(SimulatedRange range, RangeLeader leader) =>
        !Lacking(range, leader).Any()
        && Of(range)
            .All(reader =>
                _cluster.Node(reader.Node).Find(reader.Id)
                    is {
                        IsRecovering: false,
                        Replica: { IsLoaded: true, UnfinishedSplit: null, HasDamagedRun: false } replica
                    }
                && replica.AppliedLsn == leader.Replica.AppliedLsn
            );

    private void Look()
    {
        _cluster.World.Schedule(TimeSpan.FromMilliseconds(20 + _random.Next(100)), owner: null, Look);
        foreach (var range in _cluster.Ranges)
        {
            if (range.Director.Serving is { HasSettledVoters: true } leader)
                Change(range, leader);
        }

        foreach (var node in _cluster.Nodes.Where(node => node.IsUp && _random.Next(2) == 0))
            node.Process!.Run(() => Tell(node));
    }

    private void Tell(SimulatedNode node)
    {
        foreach (var range in _cluster.Ranges)
        {
            foreach (var leader in node.LeadersOf(range))
                leader.SetReaders([.. Of(range)]);
        }

        if (_random.Next(3) == 0)
            node.SaveHints();
    }

    private void Change(SimulatedRange range, RangeLeader leader)
    {
        var readers = _readers[range] = [.. Of(range).Where(reader => !leader.Configuration.Contains(reader.Id))];
        foreach (var lost in readers.FindAll(reader => leader.StateOf(reader.Id) == ReaderState.Lost))
        {
            readers.Remove(lost);
            _cluster.Node(lost.Node).Remove(lost.Id);
        }

        foreach (var region in Lacking(range, leader).ToList())
        {
            var node = _cluster.Nodes.ElementAt(
                (region * RegionLayout.NodesPerRegion) + _random.Next(RegionLayout.NodesPerRegion)
            );
            readers.Add(new ReplicaDescriptor(node.Name, _cluster.NewId()));
            _cluster.Trace(node, $"gets a reader of range {range.Descriptor.Id}");
            node.Plan(range, readers[^1].Id, RangeConfiguration.Unknown);
        }
    }

    private IEnumerable<int> Lacking(SimulatedRange range, RangeLeader leader) =>
        Enumerable
            .Range(0, RegionLayout.Regions)
            .Except(
                leader
                    .Configuration.Voters.Concat(Of(range))
                    .Select(replica => RegionLayout.RegionOf(replica.Node)!.Value)
            );
}
