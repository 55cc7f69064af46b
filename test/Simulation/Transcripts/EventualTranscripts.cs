using System.Text;
using GrainDb.Interfaces.Eventual;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Eventual;

namespace GrainDb.Simulation.Transcripts;

/// <summary>The scenarios to which docs/protocols/eventual.md links.</summary>
internal static class EventualTranscripts
{
    public static Scene Hint()
    {
        var key = Encoding.UTF8.GetBytes("kiwis");
        var scene = new EventualScene(key);
        scene.Cluster.Kill("node3");
        scene.Wait(MemberTable.DeclaredDeadAfter + MemberTable.AnnouncedWithin);
        scene.Transcript.Begin();
        scene.Transcript.Note("node3 is down");
        var (router, timeout) = (scene.Cluster["node1"].Node.Partitions.Router, TimeSpan.FromSeconds(1));
        var write = new EventualWrite
        {
            Key = key,
            Kind = EventualWriteKind.Put,
            Value = Encoding.UTF8.GetBytes("3"),
        };
        scene.Until(
            scene.Ask("node1", write, () =>
                router.WriteAsync(EventualKeyspace.Name, write, EventualLevel.Quorum, null, timeout, default)
            )
        );
        scene.Wait(TimeSpan.FromSeconds(1));
        scene.Transcript.Note("node3 starts again");
        scene.Cluster.Restart("node3");
        scene.Wait(TimeSpan.FromSeconds(2));
        return scene;
    }
}
