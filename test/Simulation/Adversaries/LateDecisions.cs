using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Hosting;
using GrainDb.Simulation.Networks;

namespace GrainDb.Simulation.Adversaries;

/// <summary>
/// The scenario <see cref="Scenario.LateDecision"/>. The first attempt of some decisions is on its way for longer than
/// anybody waits for it, or remembers what it is about. Later attempts are lost. Of other transactions, the
/// participants hear nothing for a while, neither from the coordinator nor from the anchor.
/// </summary>
internal sealed class LateDecisions(SimulatedCluster cluster)
{
    /// <summary>What is held up until it is forgotten arrives so long before the end.</summary>
    private static readonly TimeSpan Margin = TimeSpan.FromMilliseconds(300);

    /// <summary>What is held up until it is aborted arrives within.</summary>
    private static readonly TimeSpan LongestHoldUp = TimeSpan.FromSeconds(15);

    private readonly Random _random = cluster.World.NewRandom("late decisions");
    private readonly Dictionary<TransactionId, bool> _isHeldUp = [];
    private readonly Dictionary<TransactionId, TimeSpan> _lostUntil = [];

    public bool Drops(Message message)
    {
        if (message.Content is RangeMessage { Content: Resolution[] resolutions })
            return Array.Exists(resolutions, IsLost);
        if (message.Content is RangeMessage { Content: RangeDecide question })
            return cluster.World.Elapsed < _lostUntil.GetValueOrDefault(question.Transaction);
        if (
            message.Content is not RangeMessage { Content: RangeCommit { Others.Length: > 0 } commit, Range: var range }
        )
            return false;
        if (_isHeldUp.TryGetValue(commit.Work.Transaction, out var isHeldUp))
            return isHeldUp;
        if (!(_isHeldUp[commit.Work.Transaction] = _random.Next(3) == 0))
            return false;

        var hold = cluster.Profile.OutlivesMemory
            ? cluster.TroublesBegan + cluster.Profile.Duration - Margin - cluster.World.Elapsed
            : LongestHoldUp * _random.NextDouble();
        cluster.World.Schedule(hold, owner: null, () =>
        {
            if (cluster.Leading(range) is { } name)
                cluster.Begin(cluster[name], node => node.LeaderOf(range).CommitAsync(commit).AsTask());
        });

        // Without its coordinator, nobody is left who would abort.
        if (_random.Next(4) == 0)
            cluster.MachineOf(message.From).KillAndRestart();
        return true;
    }

    private bool IsLost(Resolution resolution)
    {
        var now = cluster.World.Elapsed;
        _lostUntil.TryAdd(resolution.Transaction, now + (LongestHoldUp * Math.Pow(_random.NextDouble(), 8)));
        return now < _lostUntil[resolution.Transaction];
    }
}
