using System.Text;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Transcripts;

/// <summary>
/// The scenarios to which docs/protocols/transactions.md links. Range k is led by node1, range l by node2; node3
/// coordinates.
/// </summary>
internal static class TransactionTranscripts
{
    public static Scene Commit()
    {
        var scene = TwoRanges();
        scene.Until(WriteBoth(scene));
        scene.Wait(TimeSpan.FromSeconds(1));
        return scene;
    }

    public static Scene LostCoordinator()
    {
        var scene = TwoRanges();
        var anchor = scene.Range.Director.Serving!.Replica;
        var before = anchor.AppliedLsn;
        _ = WriteBoth(scene);
        scene.Until(() => anchor.AppliedLsn > before);
        scene.Transcript.Note("node3 is killed");
        scene.Cluster.MachineOf("node3").Kill();
        var range = scene.Cluster.Data.Ranges[1];
        var read = new RangeRead(Encoding.UTF8.GetBytes("lemons"), Timestamp.Zero, range.Descriptor.Generation);
        scene.Until(scene.Ask("node2", read, () => range.Director.Serving!.ReadAsync(read)));
        scene.Wait(TimeSpan.FromSeconds(7));
        return scene;
    }

    private static RangeScene TwoRanges()
    {
        var scene = new RangeScene(nodes: 3, ranges: 2);
        scene.Lead("node1", scene.Cluster.Data.Ranges[0]);
        scene.Lead("node2", scene.Cluster.Data.Ranges[1]);
        scene.Wait(TimeSpan.FromMilliseconds(300));
        scene.Transcript.Begin();
        return scene;
    }

    private static Task<TransactResult?> WriteBoth(RangeScene scene)
    {
        var request = new TransactRequest { Writes = [Put("kiwis", "3"), Put("lemons", "5")] };
        return scene.Ask("node3", request, () =>
            scene
                .Cluster["node3"]
                .Requests.OneRequest.RunAsync(request, TimeSpan.FromSeconds(2), CancellationToken.None)
        );
    }

    private static TransactWrite Put(string key, string value) =>
        new(DataKeyspace.Name, RangeScene.Put(key, value), null);
}
