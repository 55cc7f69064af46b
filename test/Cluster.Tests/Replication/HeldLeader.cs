using GrainDb.Engine.Ranges;

namespace GrainDb.Cluster.Tests.Replication;

/// <summary>
/// A leader that stays until this is disposed, however late its heartbeats are. To campaign, to hand over and to step
/// down, a node needs the turn of its replica's slot, and this holds those turns. Requests and replication go on
/// without them. Dispose it before a node stops.
/// </summary>
internal sealed class HeldLeader(RangeLeader leader, List<IDisposable> turns) : HeldTurns(turns)
{
    public RangeLeader Leader => leader;
}

/// <summary>The turns of the slots of a range's replicas. Dispose it before a node stops.</summary>
internal class HeldTurns(List<IDisposable> turns) : IDisposable
{
    public void Dispose()
    {
        turns.ForEach(turn => turn.Dispose());
        turns.Clear();
    }
}
