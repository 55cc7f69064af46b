using GrainDb.Engine.Records;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Queries;

/// <summary>Compares the answers of deletions with the versions that the database has in the end.</summary>
/// <param name="cluster">Is told what is wrong.</param>
/// <param name="versions">Of each of <see cref="QueriedKeys.Keys"/>, oldest first.</param>
internal sealed class DeletionJudge(SimulatedCluster cluster, List<HeldVersion>[] versions)
{
    public void Judge(AnsweredDeletion deletion)
    {
        // A step that continues runs at a leader, whose number is exact.
        foreach (var (step, writer, _) in deletion.Steps.Where(each => each.Continues))
            JudgeStep(deletion.Interval, step, writer);
        if (deletion.Steps is not [.., { Step.ResumeKey: null }])
            return;

        var ended = deletion.Steps.Max(each => each.Step.Timestamp);
        foreach (var (place, _) in QueriedKeys.Keys.Index().Where(each => deletion.Interval.Contains(each.Item)))
        {
            var left = versions[place].FindLast(version => version.Commit <= ended);
            cluster.Expect(
                left is null || !left.Stored.IsLiveAt(ended) || left.Commit > deletion.Acknowledged[place],
                $"a deletion that ended at {ended} has left key {place}, which was acknowledged before it began"
            );
        }
    }

    private void JudgeStep(KeyInterval interval, DeletionStep step, ulong writer)
    {
        var deleted = 0;
        foreach (var (key, own) in QueriedKeys.Keys.Zip(versions))
        {
            var place = own.FindLastIndex(version => StoredValue.ReadWriter(version.Stored.Value.Span) == writer);
            if (place < 0)
                continue;
            cluster.Expect(
                interval.Contains(key) && own[place].Commit == step.Timestamp,
                $"the step at {step.Timestamp} has deleted outside its interval, or at {own[place].Commit}"
            );
            deleted += place > 0 && own[place - 1].Stored.IsLiveAt(step.Timestamp.Previous) ? 1 : 0;
        }

        // A step whose answer was lost may learn only of its commit. It then tells no keys, and has a next step.
        cluster.Expect(
            step.Deleted == deleted || step is { Deleted: 0, ResumeKey: not null },
            $"the step at {step.Timestamp} has counted {step.Deleted} keys, and deleted {deleted}"
        );
    }
}
