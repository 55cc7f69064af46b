using GrainDb.Engine.Control;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Jobs.Colocation;

/// <summary>Answers the balancer's question for this node's <see cref="CommitLoad"/>. Thread-safe.</summary>
internal sealed class CommitLoadMeter(
    JointCommits commits,
    ILeaderHost host,
    HostProcessors processors,
    TimeProvider time
)
{
    private const int MaxLeaders = 64;

    /// <summary>Two nodes may both take themselves for the balancer. A rate over a moment would be chance.</summary>
    private static readonly TimeSpan ShortestInterval = ColocationRules.Round / 2;

    private readonly Lock _gate = new();
    private long _measuredAt = time.GetTimestamp();
    private TimeSpan _usedTime = processors.UsedTime();
    private CommitLoad _last = new(processors.Machine, processors.Count, Cores: 0, [], []);

    public CommitLoad Measure()
    {
        var leaders = FindBusiestLeaders();
        lock (_gate)
        {
            var now = time.GetTimestamp();
            var elapsed = time.GetElapsedTime(_measuredAt, now);
            if (elapsed < ShortestInterval)
                return _last;
            var used = processors.UsedTime();
            _last = _last with
            {
                Cores = (used - _usedTime) / elapsed,
                Pairs = commits.Take(elapsed),
                Leaders = leaders,
            };
            _measuredAt = now;
            _usedTime = used;
            return _last;
        }
    }

    /// <summary>The catalog does not count: all nodes ask it for its version, which costs next to nothing.</summary>
    private LeaderShare[] FindBusiestLeaders()
    {
        var rates = host
            .Leaders.Where(leader => leader is { IsStopped: false, HasLease: true } && leader.Range != RangeId.Meta)
            .Select(leader => (leader.Range, Rate: leader.RequestsPerSecond))
            .Where(leader => leader.Rate > 0)
            .ToList();
        var total = rates.Sum(leader => leader.Rate);
        return
        [
            .. rates
                .OrderByDescending(leader => leader.Rate)
                .Take(MaxLeaders)
                .Select(leader => new LeaderShare(leader.Range, leader.Rate / total)),
        ];
    }
}
