using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Jobs;

/// <summary>
/// Asks the nodes whether strong ranges have their majorities, for changes that could not end without them. It wakes
/// no range that has one.
/// </summary>
internal sealed class MajorityCheck(
    ICatalog catalog,
    INodes nodes,
    LeaderFinder finder,
    Elections elections,
    ControlOptions options,
    TimeProvider time
)
{
    /// <summary>How long a range that seems to lack a majority gets to elect a leader and correct its row.</summary>
    private static readonly TimeSpan RefuseAfter = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    /// <summary>Returns when the ranges have their majorities.</summary>
    /// <param name="rangesOf">Finds the ranges in a view.</param>
    /// <param name="refusal">What does not happen without them.</param>
    /// <param name="cancellationToken">Ends the wait with the refusal.</param>
    /// <param name="room">If given, a node without this room is no part of a majority.</param>
    /// <exception cref="GrainDbException">A range has none; not applied.</exception>
    public async Task RequireAsync(
        Func<CatalogSnapshot, IEnumerable<RangeDescriptor>> rangesOf,
        string refusal,
        CancellationToken cancellationToken,
        DeletionRoom? room = null
    )
    {
        TimeBudget? budget = null;
        while (
            catalog.Current is { } snapshot
            && await FindLossAsync(snapshot, rangesOf(snapshot), cancellationToken, room) is var (range, loss)
        )
        {
            // A campaign opens broken replicas again, and a leader corrects a row that names former voters.
            elections.Demand(range.Id, ElectionReason.Request);
            budget ??= new TimeBudget(time, RefuseAfter);
            await Task.Delay(Pause, time, cancellationToken).Quietly();
            if (budget.Value.IsOver || cancellationToken.IsCancellationRequested)
                throw new GrainDbException(
                    finder.CheckReachable(range) ?? Failure.NotApplied(ErrorCode.Unavailable, $"{refusal}: {loss}")
                );
        }
    }

    /// <summary>
    /// The first strong range without a majority, and what it lacks; null if there is none. A node that is not needed
    /// for any majority is not waited for.
    /// </summary>
    public async Task<(RangeDescriptor Range, string Loss)?> FindLossAsync(
        CatalogSnapshot snapshot,
        IEnumerable<RangeDescriptor> ranges,
        CancellationToken cancellationToken,
        DeletionRoom? room = null
    )
    {
        var doubtful = ranges
            .Where(range => snapshot.FindKeyspace(range.Keyspace) is { Keyspace.Family: KeyspaceFamily.Strong })
            .ToList();
        var asked = doubtful
            .SelectMany(range => range.Nodes)
            .Distinct(StringComparer.Ordinal)
            .ToDictionary(name => name, name => AskAsync(name, cancellationToken), StringComparer.Ordinal);
        var facts = new Dictionary<string, NodeFacts>(StringComparer.Ordinal);
        while (doubtful.Count > 0 && asked.Count > 0)
        {
            var answered = await Task.WhenAny(asked.Values);
            var name = asked.First(each => each.Value == answered).Key;
            asked.Remove(name);
            facts[name] = await answered;
            doubtful.RemoveAll(range => LossOf(range) is null);
        }

        return doubtful is [var first, ..] ? (first, LossOf(first)!) : null;

        string? LossOf(RangeDescriptor range) =>
            LostMajority.Explain(range, snapshot, FactsOf) ?? room?.Explain(range, FactsOf);

        NodeFacts FactsOf(string node) => facts.GetValueOrDefault(node, NodeFacts.Silent);
    }

    /// <summary>Asks nodes for their reports, all at once.</summary>
    public async Task<IReadOnlyDictionary<string, NodeFacts>> SurveyAsync(
        IEnumerable<string> names,
        CancellationToken cancellationToken
    )
    {
        string[] asked = [.. names.Distinct(StringComparer.Ordinal)];
        var answers = await Task.WhenAll(asked.Select(name => AskAsync(name, cancellationToken)));
        return asked.Zip(answers).ToDictionary(StringComparer.Ordinal);
    }

    private async Task<NodeFacts> AskAsync(string name, CancellationToken cancellationToken)
    {
        if (!nodes.IsUp(name))
            return NodeFacts.Down;
        var asking = nodes
            .UnlessSilentAsync(name, nodes.ReportAsync(name))
            .WaitAsync(options.ReportTimeout, time, cancellationToken);
        await asking.Quietly();
        if (!asking.IsCompletedSuccessfully)
            return NodeFacts.Silent;
        var report = await asking;
        return new(null, report.Replicas.ToDictionary(replica => replica.Range))
        {
            IsDiskFull = report.IsDiskFull,

            // A node that has not measured its disk yet reports zero.
            FreeBytes = report.IsDiskFull || report.Storage?.FreeDiskBytes > 0 ? report.Storage?.FreeDiskBytes : null,
        };
    }
}
