using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Transcripts;

/// <summary>Tells what an event committed in a range, whose replication is left out.</summary>
internal sealed class CommitWatch(SimulatedRange range, Transcript transcript, RangeWords words)
{
    private Lsn _committed;

    public void Look()
    {
        if (range.Director.Serving is not { } leader || leader.Replica.AppliedLsn <= _committed)
            return;
        foreach (
            var record in leader
                .Replica.Log.ReplayFrom(_committed.Next)
                .TakeWhile(record => record.Lsn <= leader.Replica.AppliedLsn)
        )
            transcript.Does(leader.Candidate.Node, $"range {range.Name} commits {words.Of(record)}");
        _committed = leader.Replica.AppliedLsn;
    }
}
