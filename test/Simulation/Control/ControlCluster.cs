using System.Collections.Frozen;
using System.Collections.Immutable;
using GrainDb.Engine.Control;
using GrainDb.Engine.Replication;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Networks;

namespace GrainDb.Simulation.Control;

/// <summary>
/// One range on nodes that run the real control plane, with the default times. This class plays what lies outside the
/// machines: the membership table, the comparison of clocks, the range's row, and a client.
/// </summary>
internal sealed class ControlCluster
{
    private static readonly TimeSpan WriteInterval = TimeSpan.FromMilliseconds(100);

    private readonly SimulatedCluster _cluster;
    private readonly Random _random;
    private readonly Dictionary<string, ControlNode> _nodes = [];
    private ImmutableDictionary<string, string> _members = [];
    private string[] _wrongClocks = [];
    private int _starts;

    public ControlCluster(World world, int nodes)
    {
        _random = world.NewRandom("control");
        _cluster = new SimulatedCluster(
            world,
            new Profile
            {
                Nodes = nodes,
                Voters = nodes,
                HasDirector = false,
                HasSupervisors = true,
                Replication = ReplicationOptions.Default,
            }
        );
        Names = [.. _cluster.Nodes.Select(node => node.Name)];
        var first = _cluster.Node(Names[0]);
        first.Process!.Run(() => first.Use(Range));
        Order = first.NewestOf(Range)!.Configuration.Voters;
        Array.ForEach(Names, Join);
    }

    public World World => _cluster.World;

    public SimulatedNetwork Network => _cluster.Network;

    public SimulatedRange Range => _cluster.Ranges[0];

    public string[] Names { get; }

    /// <summary>The voters in the catalog, best first. Nodes have older copies.</summary>
    public ReplicaDescriptor[] Order { get; set; }

    public List<(string Node, ElectionReason Reason)> Campaigns { get; } = [];

    public List<(string From, string To, TimeSpan At)> Handovers { get; } = [];

    /// <summary>The only node that has a lease; null if none has.</summary>
    public string? Leading => Range.Director.Serving?.Candidate.Node;

    public ControlNode this[string name] => _nodes[name];

    public void Kill(string name) => _cluster.Node(name).Crash(disk => disk.AfterProcessKill());

    public void Restart(string name)
    {
        Kill(name);
        _cluster.Node(name).Start();
        Join(name);
    }

    public void DeclareDead(string name)
    {
        _members = _members.Remove(name);
        Announce();
    }

    public void SetWrongClocks(params string[] nodes)
    {
        _wrongClocks = nodes;
        Announce();
    }

    public void Wait(TimeSpan time) => World.RunUntil(() => false, time);

    /// <summary>Sends writes to every leader until one of them is committed; false if none is in time.</summary>
    public bool Commits(TimeSpan within)
    {
        var write = new RangeWrite(
            [new KeyWrite("k"u8.ToArray(), WriteKind.Put, default, "", default, null)],
            Range.Descriptor.Generation
        );
        var isCommitted = false;
        for (var waited = TimeSpan.Zero; waited < within && !isCommitted; waited += WriteInterval)
        {
            foreach (var node in _nodes.Values)
                World.Schedule(TimeSpan.Zero, node.Process, () => node.Process.Start(() => WriteAsync(node)));
            Wait(WriteInterval);
        }

        return isCommitted;

        async Task WriteAsync(ControlNode node)
        {
            if (node.Leader is { } leader && (await leader.WriteAsync(write)).Failure is null)
                isCommitted = true;
        }
    }

    private void Join(string name)
    {
        _nodes[name] = new ControlNode(this, _cluster.Node(name), TimeSpan.FromMilliseconds(_random.Next(1, 500)));
        _members = _members.SetItem(name, $"{++_starts}");
        Announce();
    }

    /// <summary>Each node hears of a change at its own time.</summary>
    private void Announce()
    {
        foreach (var node in _nodes.Values)
        {
            World.Schedule(TimeSpan.FromMilliseconds(_random.Next(300)), node.Process, () =>
            {
                node.Observe(new HealthInput.Membership(_members, FrozenSet<string>.Empty, FrozenSet<string>.Empty));
                node.Observe(new HealthInput.WrongClocks(_wrongClocks));
            });
        }
    }
}
