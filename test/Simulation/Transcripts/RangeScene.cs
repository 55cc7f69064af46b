using System.Text;
using GrainDb.Engine.Control;
using GrainDb.Engine.Replication;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Hosting;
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
                Leaders = LeaderChoice.Script,
                Control = ControlOptions.Default,
                Replication = ReplicationOptions.Default with { MaxWindowBytes = windowBytes },
            }
        );
        Cluster.Data.Create();
        Cluster.BeginTroubles();
        var words = new RangeWords(Cluster, Transcript);
        if (ranges == 1)
        {
            Watch(message => Tell(words, message), new ReplicaWatch(Cluster, Range, Transcript, words).Look);
        }
        else
        {
            var commits = Cluster.Data.Ranges.Select(range => new CommitWatch(range, Transcript, words)).ToList();
            Watch(
                message => IsReplication(message) ? null : Tell(words, message),
                () => commits.ForEach(watch => watch.Look())
            );
        }
    }

    public SimulatedCluster Cluster { get; }

    /// <summary>The first range.</summary>
    public SimulatedRange Range => Cluster.Data.Ranges[0];

    protected override SimulatedNetwork Network => Cluster.Network;

    /// <summary>A node campaigns for leadership of a range, and serves.</summary>
    public void Lead(string node, SimulatedRange range)
    {
        var epochs = Cluster.Checks.Epochs;
        Transcript.Does(node, "campaigns for leadership");
        range.Director.Place(node);
        Until(() => Cluster.Checks.Epochs > epochs);
    }

    /// <summary>The client writes a key of the first range.</summary>
    public Task<WriteResult?> Write(string node, string key, string value)
    {
        var request = new RangeWrite([Put(key, value)], Range.Descriptor.Generation);
        return Ask(node, request, () => Cluster[node].LeaderOf(Range.Id).WriteAsync(request));
    }

    public static KeyWrite Put(string key, string value) =>
        new(Encoding.UTF8.GetBytes(key), WriteKind.Put, Encoding.UTF8.GetBytes(value), "", default, null);

    /// <summary>No other node hears of this one any more, nor it of them. Clients do.</summary>
    public void CutOff(string name)
    {
        Transcript.Note($"{name} is cut off from the other nodes");
        Cluster.Cut(name);
    }

    public override string End()
    {
        Cluster.Dispose();
        return base.End();
    }

    public void Heal()
    {
        Transcript.Note("the network is whole again");
        Network.Heal();
    }

    private static bool IsReplication(Message message) =>
        (message.Request ?? message.Content)
            is RangeHeartbeat[]
                or PromiseRequest
                or AppendRequest
                or FetchRequest
                or SnapshotChunk
                or ReleaseNotice;

    /// <summary>Leaves out the catalog, and all calls of the control plane.</summary>
    private string? Tell(RangeWords words, Message message)
    {
        var request = message.Request ?? message.Content;
        if (request is RangeHeartbeat[] beats)
            return
                message.Content is AppendAnswer[] answers
                && Array.FindIndex(beats, beat => beat.Range == Range.Id) is >= 0 and var index
                ? words.Of(answers[index], beats[index].Append)
                : null;
        var replica = request switch
        {
            PromiseRequest promise => promise.Replica,
            AppendRequest append => append.Replica,
            FetchRequest fetch => fetch.Replica,
            SnapshotChunk chunk => chunk.Replica,
            ReleaseNotice notice => notice.Replica,
            _ => Guid.Empty,
        };
        var isOfCatalog =
            (request as RangeMessage)?.Range == RangeId.Meta
            || Cluster.Catalog.FindRange(RangeId.Meta)!.Replicas.Any(voter => voter.Id == replica);
        return isOfCatalog || request is string or ReplicaScan ? null : words.Of(message.Content, message.Request);
    }
}
