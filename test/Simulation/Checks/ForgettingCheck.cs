using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Checks;

/// <summary>
/// A replica that opens with a shorter log than it had before a crash must know that. A strong one has no vote, and an
/// eventual one has a new actor. The other judges notice such a loss only if the other copies go too.
/// </summary>
internal sealed class ForgettingCheck
{
    private readonly SimulatedCluster _cluster;
    private readonly List<(Machine Node, RangeId Range, SeenLog Log)> _before = [];

    public ForgettingCheck(SimulatedCluster cluster)
    {
        _cluster = cluster;
        cluster.World.AfterEvent += _ => _before.RemoveAll(IsJudged);
    }

    /// <summary>Must precede the crash at once.</summary>
    public void NoteLogs(Machine node)
    {
        foreach (var range in node.Program.Storage.Replicas.Keys.Select(id => new RangeId(id)))
        {
            if (Find(node, range) is { } log)
                _before.Add((node, range, log));
        }
    }

    private static SeenLog? Find(Machine node, RangeId range) =>
        node.ReplicaOf(range) is { Replica.BrokenReason: null } strong
            ? new(strong.Id, strong.Replica.Log.LastLsn, Voice: strong.IsRecovering ? null : strong.Id)
        : node.IsUp && node.Program.Node.Replicas.Eventual.FindOpen(range) is { BrokenReason: null } eventual
            ? new(eventual.Id, eventual.GetFigures().LastLsn, Voice: eventual.Options.Actor)
        : null;

    private bool IsJudged((Machine Node, RangeId Range, SeenLog Log) before)
    {
        var (node, range, was) = before;
        if (Find(node, range) is not { } now)
            return node.IsUp && (node.ReplicaOf(range) is not null || !node.Holds(range)); // it is broken or gone
        _cluster.Expect(
            now.Replica != was.Replica || now.Last >= was.Last || now.Voice is null || now.Voice != was.Voice,
            $"{node.Name} has silently lost records of range {range}: "
                + $"its log ended at {was.Last}, and now at {now.Last}"
        );
        return true;
    }

    /// <param name="Replica">Whose log it is.</param>
    /// <param name="Last">Its last record.</param>
    /// <param name="Voice">Under which id the replica votes or makes dots; null if it does not.</param>
    private sealed record SeenLog(Guid Replica, Lsn Last, Guid? Voice);
}
