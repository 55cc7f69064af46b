using GrainDb.Engine.Ranges;

namespace GrainDb.Cluster.Tests.Replication;

/// <summary>
/// A leader that stays until this is disposed, however late its heartbeats are. To campaign, to hand over and to step down, a node needs the turn of its replica's slot,
/// and this holds those turns. Requests and replication go on without them. Dispose it before a node stops.
/// </summary>
internal sealed class HeldLeader(RangeLeader leader, List<IDisposable> turns) : IDisposable
{
    public RangeLeader Leader => leader;

    public void Dispose()
    {
        turns.ForEach(turn => turn.Dispose());
        turns.Clear();
    }
}
