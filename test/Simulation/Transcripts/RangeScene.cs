using System.Text;
using GrainDb.Engine.Replication;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Networks;

namespace GrainDb.Simulation.Transcripts;

/// <summary>A scene with strong ranges.</summary>
internal sealed class RangeScene : Scene
{
    /// <param name="nodes">Nodes. The first three vote in the first range.</param>
    /// <param name="ranges">
    /// Ranges. Where there are several their replication is left out, and what they commit is told.
    /// </param>
    /// <param name="windowBytes">Newest records that a leader keeps in memory.</param>
    public RangeScene(int nodes, int ranges = 1, int windowBytes = 8 << 20)
    {
        Cluster = new SimulatedCluster(
            World,
            new Profile
            {
                Nodes = nodes,
                Ranges = ranges,
                TransactionClients = ranges > 1 ? 1 : 0,
                HasDirector = false,
                Replication = ReplicationOptions.Default with { MaxWindowBytes = windowBytes },
            }
        );
        var words = new RangeWords(Cluster, Transcript);
        if (ranges == 1)
        {
            Watch(
                message => words.Of(message.Content, message.Request),
                new ReplicaWatch(Cluster, Range, Transcript, words).Look
            );
        }
        else
        {
            var commits = Cluster.Ranges.Select(range => new CommitWatch(range, Transcript, words)).ToList();
            Watch(
                message => IsReplication(message) ? null : words.Of(message.Content, message.Request),
                () => commits.ForEach(watch => watch.Look())
            );
        }
    }

    public SimulatedCluster Cluster { get; }

    /// <summary>The first range.</summary>
    public SimulatedRange Range => Cluster.Ranges[0];

    protected override SimulatedNetwork Network => Cluster.Network;

    /// <summary>A node campaigns for leadership of a range, and serves.</summary>
    public void Lead(string node, SimulatedRange range)
    {
        var epochs = range.Checks.Epochs;
        Transcript.Does(node, "campaigns for leadership");
        range.Director.Place(node);
        Until(() => range.Checks.Epochs > epochs);
    }

    /// <summary>The client writes a key of the first range.</summary>
    public Task<WriteResult?> Write(string node, string key, string value)
    {
        var request = new RangeWrite([Put(key, value)], Range.Descriptor.Generation);
        return Ask(node, request, () => Cluster.Node(node).LeadersOf(Range)[^1].WriteAsync(request));
    }

    public static KeyWrite Put(string key, string value) =>
        new(Encoding.UTF8.GetBytes(key), WriteKind.Put, Encoding.UTF8.GetBytes(value), "", default, null);

    /// <summary>No other node hears of this one any more, nor it of them. Clients do.</summary>
    public void CutOff(string name)
    {
        Transcript.Note($"{name} is cut off from the other nodes");
        foreach (var other in Cluster.Nodes.Where(node => node.Name != name))
        {
            Network.Cut(name, other.Name);
            Network.Cut(other.Name, name);
        }
    }

    public void Heal()
    {
        Transcript.Note("the network is whole again");
        Network.Heal();
    }

    private static bool IsReplication(Message message) =>
        (message.Request ?? message.Content)
            is PromiseRequest
                or AppendRequest
                or FetchRequest
                or SnapshotChunk
                or ReleaseNotice;
}
