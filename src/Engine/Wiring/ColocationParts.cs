using GrainDb.Engine.Jobs;
using GrainDb.Engine.Jobs.Colocation;

namespace GrainDb.Engine.Wiring;

/// <summary>What moves the leaders of ranges that commit together to one node.</summary>
internal sealed class ColocationParts
{
    public ColocationParts(NodeEnvironment host, ReplicaParts replicas, ControlParts control, RequestParts requests)
    {
        Meter = new(requests.Context.JointCommits, replicas.Leaders, host.Processors, host.Time);
        var job = new LeaderColocation(
            host.Nodes,
            control.Catalog,
            host.AgreedNow,
            host.Time,
            host.Log<LeaderColocation>()
        );
        Loop = new JobDriver(job, host.Nodes, control.Catalog, host.Control, host.Time, host.Logs);
    }

    public CommitLoadMeter Meter { get; }

    public BackgroundLoop Loop { get; }
}
