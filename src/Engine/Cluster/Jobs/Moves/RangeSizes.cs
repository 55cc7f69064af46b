using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Jobs.Moves;

/// <summary>How large the ranges are, as far as their nodes tell, and how long it takes to move them.</summary>
internal sealed class RangeSizes(ICatalog catalog, INodes nodes, ReplicationOptions options, TimeProvider time)
{
    /// <summary>
    /// What a move adds to an operation besides its bytes: rows of the catalog, the change of voters, a hand-over.
    /// Several run at a time.
    /// </summary>
    private const double SecondsPerMove = 0.25;

    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(2);

    /// <returns>
    /// The size of each range at the first of its nodes that answers. If none does, the range has no size: a move does
    /// not wait for a forecast.
    /// </returns>
    public async Task<Func<RangeId, RangeSize>> AskAsync(CancellationToken cancellationToken)
    {
        var answers = await Task.WhenAll(nodes.Health.Up.Select(name => AskAsync(name, cancellationToken)));
        var replicas = answers.SelectMany(sizes => sizes).ToLookup(size => size.Replica);
        return range =>
            catalog.Find(range)?.Replicas.SelectMany(replica => replicas[replica.Id]).MinBy(size => size.Keys is null)
                is { } found
                ? new RangeSize(found.Keys, found.Bytes)
                : default;
    }

    /// <summary>
    /// About how long it takes to move replicas of these sizes, if clients do not slow the moves down.
    /// </summary>
    public double ForecastSeconds(IEnumerable<long?> bytes) =>
        Math.Ceiling(bytes.Sum(each => SecondsPerMove + ((double)(each ?? 0) / options.MaxSnapshotBytesPerSecond)));

    private async Task<ReplicaSize[]> AskAsync(string name, CancellationToken cancellationToken) =>
        await nodes
            .UnlessSilentAsync(name, nodes.MeasureAsync(name))
            .OrDefaultAsync(AnswerTimeout, time, cancellationToken)
        ?? [];
}
