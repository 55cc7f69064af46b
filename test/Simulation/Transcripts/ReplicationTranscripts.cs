using GrainDb.Engine.Replication;

namespace GrainDb.Simulation.Transcripts;

/// <summary>The scenarios to which docs/protocols/replication.md links.</summary>
internal static class ReplicationTranscripts
{
    private static readonly TimeSpan Heartbeat = ReplicationOptions.Default.HeartbeatInterval * 1.5;

    public static Scene Election()
    {
        var scene = new RangeScene(nodes: 3);
        scene.Transcript.Begin();
        scene.Lead("node1", scene.Range);
        scene.Wait(Heartbeat);
        return scene;
    }

    public static Scene Write()
    {
        var scene = Led(new RangeScene(nodes: 3));
        scene.Transcript.Begin();
        scene.CutOff("node3");
        var first = scene.Write("node1", "kiwis", "3");
        scene.Wait(TimeSpan.FromMilliseconds(0.3));
        var second = scene.Write("node1", "lemons", "5");
        scene.Until(Task.WhenAll(first, second, scene.Write("node1", "melons", "1")));
        scene.Wait(Heartbeat);
        scene.Heal();
        scene.Wait(Heartbeat * 2);
        return scene;
    }

    public static Scene Successor()
    {
        var scene = Led(new RangeScene(nodes: 3));
        scene.Transcript.Begin();
        scene.CutOff("node1");
        var unknown = scene.Write("node1", "kiwis", "3");
        var successor = scene.Cluster.MachineOf("node2").ReplicaOf(scene.Range.Id)!;
        scene.Until(() => successor.LeaseOverFor > TimeSpan.Zero);
        scene.Lead("node2", scene.Range);
        scene.Until(scene.Write("node2", "kiwis", "4"));
        scene.Heal();
        scene.Until(unknown);
        scene.Wait(ReplicationOptions.Default.LeaseDuration);
        return scene;
    }

    public static Scene Snapshot()
    {
        var scene = Led(new RangeScene(nodes: 3, windowBytes: 1024));
        var (leader, late) = (scene.Cluster.MachineOf("node1"), scene.Cluster.MachineOf("node3"));
        late.Kill();

        // So long does the log wait for a follower that fell silent.
        scene.Wait(ReplicationOptions.Default.RetainFor);
        for (var write = 1; write <= 302; write++)
        {
            scene.Until(scene.Write("node1", $"kiwis{write % 10}", $"{write}"));
            if (write % 100 == 0)
                leader.Checkpoint();
        }

        scene.Wait(Heartbeat);
        scene.Transcript.Begin();
        scene.Transcript.Note("node3 starts again");
        late.Start();
        scene.Wait(TimeSpan.FromSeconds(1));
        return scene;
    }

    public static Scene Voters()
    {
        var scene = Led(new RangeScene(nodes: 4));
        scene.Until(scene.Write("node1", "kiwis", "3"));
        scene.Wait(Heartbeat);
        scene.Transcript.Begin();
        scene.Transcript.Note("node4 is to take the place of node3");
        scene.Cluster.Begin(scene.Cluster["node1"], node => scene.Range.Director.MoveAsync(node, "node3", "node4"));
        scene.Wait(TimeSpan.FromSeconds(2));
        return scene;
    }

    private static RangeScene Led(RangeScene scene)
    {
        scene.Lead("node1", scene.Range);
        scene.Wait(Heartbeat);
        return scene;
    }
}
