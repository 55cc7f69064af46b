using GrainDb.Interfaces.Eventual;
using GrainDb.Simulation.Eventual;
using GrainDb.Simulation.Networks;

namespace GrainDb.Simulation.Transcripts;

/// <summary>
/// A scene with a partition of an eventual keyspace: replicas on node1, node2 and node3, and two nodes that may keep
/// hints. It tells what is on disk of one key.
/// </summary>
internal sealed class EventualScene : Scene
{
    private readonly byte[] _key;
    private readonly Dictionary<string, string> _seen = [];

    public EventualScene(byte[] key)
    {
        _key = key;
        Cluster = new EventualCluster(
            World,
            new EventualProfile
            {
                Policy = ConflictPolicy.Siblings,
                Sloppy = false,
                Network = LinkFaults.Good,
                Cuts = false,
                Crashes = false,
                LosesDisks = false,
                Moves = false,
                Rounds = false,
                WallOffset = TimeSpan.Zero,
                CareInterval = TimeSpan.FromHours(1),
            }
        );
        Watch(message => EventualWords.Of(message.Content), Look);
    }

    public EventualCluster Cluster { get; }

    protected override SimulatedNetwork Network => Cluster.Network;

    private void Look()
    {
        foreach (var node in Cluster.Nodes.Where(node => node.IsUp))
        {
            foreach (var replica in node.Replicas)
            {
                var state = replica.Read(new StateRequest(replica.Id, Cluster.Newest.Version, _key)).State;
                Tell(
                    node.Name,
                    "replica",
                    state.IsEmpty ? "has nothing on disk" : $"has {EventualWords.State(_key, state)} on disk"
                );
            }

            Tell(
                node.Name,
                "hints",
                node.Hints!.Targets is [var target, ..]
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
