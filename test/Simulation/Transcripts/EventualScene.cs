using GrainDb.Interfaces.Eventual;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Eventual;
using GrainDb.Simulation.Networks;

namespace GrainDb.Simulation.Transcripts;

/// <summary>
/// A scene with a partition of an eventual keyspace: replicas on node1, node2 and node3, and node4, which may keep
/// hints. It tells what is on disk of one key.
/// </summary>
internal sealed class EventualScene : Scene
{
    private readonly byte[] _key;
    private readonly EventualKeyspace _keyspace;
    private readonly Dictionary<string, string> _seen = [];

    public EventualScene(byte[] key)
    {
        _key = key;
        var profile = new EventualProfile { Policy = ConflictPolicy.Siblings }.ToCluster();
        Cluster = new(World, profile with { Nodes = 4 });
        _keyspace = new(Cluster);
        _keyspace.Create(firstPlace: 0);
        Network.Drops = message => message.Content is ExchangeRequest; // a comparison could come before the hint
        Watch(message => EventualWords.Of(message.Content), Look);
    }

    public SimulatedCluster Cluster { get; }

    protected override SimulatedNetwork Network => Cluster.Network;

    public override string End()
    {
        Cluster.Dispose();
        return base.End();
    }

    private void Look()
    {
        var row = _keyspace.Partitions[0];
        foreach (var node in Cluster.Running)
        {
            if (node.Node.Replicas.Eventual.FindOpen(row.Id) is { } replica)
            {
                var state = replica.Read(new StateRequest(replica.Id, row.Generation, _key)).State;
                Tell(
                    node.Name,
                    "replica",
                    state.IsEmpty ? "has nothing on disk" : $"has {EventualWords.State(_key, state)} on disk"
                );
            }

            Tell(
                node.Name,
                "hints",
                node.Node.Partitions.Hints.Store?.Targets is [var target, ..]
                    ? $"has a hint for {target.Node} on disk"
                    : "has no hint any more"
            );
        }
    }

    private void Tell(string node, string what, string now)
    {
        if (_seen.TryGetValue($"{node} {what}", out var before) && before != now)
            Transcript.Does(node, now);
        _seen[$"{node} {what}"] = now;
    }
}
