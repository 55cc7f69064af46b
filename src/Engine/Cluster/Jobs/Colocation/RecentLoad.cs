using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Jobs.Colocation;

/// <summary>What the nodes have reported in the last rounds. Not thread-safe.</summary>
internal sealed class RecentLoad
{
    private Dictionary<string, CommitLoad[]> _reports = new(StringComparer.Ordinal);
    private Dictionary<(RangeId Low, RangeId High), int> _busyRounds = [];

    /// <summary>The joint commits of the last round, summed over all coordinators.</summary>
    public IReadOnlyList<PairRate> Pairs { get; private set; } = [];

    /// <summary>The pairs that have been busy for <see cref="ColocationRules.SteadyRounds"/>.</summary>
    public IEnumerable<PairRate> SteadyPairs =>
        Pairs.Where(pair => _busyRounds.GetValueOrDefault((pair.Low, pair.High)) >= ColocationRules.SteadyRounds);

    /// <summary>Takes the reports of one round. The load of a node without one is unknown from now on.</summary>
    public void Add(IReadOnlyDictionary<string, CommitLoad> round)
    {
        _reports = round.ToDictionary(
            report => report.Key,
            CommitLoad[] (report) =>
                [
                    .. _reports.GetValueOrDefault(report.Key, []).TakeLast(ColocationRules.SteadyRounds - 1),
                    report.Value,
                ],
            StringComparer.Ordinal
        );
        Pairs =
        [
            .. round
                .Values.SelectMany(report => report.Pairs)
                .GroupBy(pair => (pair.Low, pair.High), pair => pair.PerSecond)
                .Select(rates => new PairRate(rates.Key.Low, rates.Key.High, rates.Sum())),
        ];
        _busyRounds = Pairs
            .Where(pair => pair.PerSecond >= ColocationRules.BusyRate)
            .Select(pair => (pair.Low, pair.High))
            .ToDictionary(pair => pair, pair => _busyRounds.GetValueOrDefault(pair) + 1);
    }

    /// <summary>A node's report of the last round; null if it gave none.</summary>
    public CommitLoad? Of(string node) => _reports.GetValueOrDefault(node)?[^1];

    /// <summary>
    /// The processors that a node has used; null if that is unknown. It is the median of the last rounds, so that
    /// neither a spike counts nor the round in which a load began.
    /// </summary>
    public double? CoresOf(string node) =>
        _reports.GetValueOrDefault(node) is { } reports
            ? reports.Select(report => report.Cores).Order().ElementAt(reports.Length / 2)
            : null;

    /// <summary>The same as a share of the node's processors.</summary>
    public double? ShareOf(string node) => CoresOf(node) / Of(node)?.Processors;

    /// <summary>The processors that a node has used for those of these ranges that it leads.</summary>
    public double CoresFor(string node, IReadOnlySet<RangeId> ranges) =>
        CoresOf(node) * Of(node)?.Leaders.Where(leader => ranges.Contains(leader.Range)).Sum(leader => leader.Share)
        ?? 0;
}
