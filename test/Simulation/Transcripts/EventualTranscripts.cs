using System.Text;
using GrainDb.Interfaces.Eventual;
using GrainDb.Simulation.Disks;

namespace GrainDb.Simulation.Transcripts;

/// <summary>The scenarios to which docs/protocols/eventual.md links.</summary>
internal static class EventualTranscripts
{
    public static Scene Hint()
    {
        var key = Encoding.UTF8.GetBytes("kiwis");
        var scene = new EventualScene(key);
        scene.Wait(TimeSpan.FromMilliseconds(100));
        scene.Transcript.Begin();
        scene.Transcript.Note("node3 is killed");
        scene.Cluster.Node("node3").Crash(CrashOutcome.KeepUnsynced);
        var write = new EventualWrite
        {
            Key = key,
            Kind = EventualWriteKind.Put,
            Value = Encoding.UTF8.GetBytes("3"),
        };
        scene.Until(
            scene.Ask("node1", write, () =>
                new ValueTask<EventualWriteResult>(scene.Cluster.Node("node1").WriteAsync(write, EventualLevel.Quorum))
            )
        );
        scene.Wait(TimeSpan.FromSeconds(1));
        scene.Transcript.Note("node3 starts again");
        scene.Cluster.Node("node3").Start();
        scene.Wait(TimeSpan.FromSeconds(2));
        return scene;
    }
}
