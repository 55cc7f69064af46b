using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs.Failover;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Regions;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Jobs.Successions;

/// <summary>
/// Previews and begins forced failovers. It asks the readers how far they have come, and replaces the ranges in one
/// write of the catalog. Each node does the rest from those rows (<see cref="SuccessorFilling"/>), whatever becomes of
/// this one. Ranges that do not fit follow in further writes with the same timestamp, so no transaction among them is
/// torn. After a crash between two writes, a repetition of the request goes on.
/// </summary>
internal sealed class ForcedFailover(
    ICatalog view,
    MetaRequests catalog,
    INodes nodes,
    HybridLogicalClock clock,
    ControlOptions options,
    TimeProvider time,
    ILogger<ForcedFailover> logger
)
{
    /// <summary>
    /// The old home may have sent a decision to another range a little later than its last record to a reader.
    /// </summary>
    private static readonly TimeSpan DecisionLead = TimeSpan.FromSeconds(2);

    /// <summary>
    /// The switch is written only this soon after the readers were stopped. The rest of their pause is for the write,
    /// and for their nodes to see it.
    /// </summary>
    private static readonly TimeSpan MaxSurveyAge = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How far the timestamp must be above the GC thresholds while the old home can raise them. It covers a switch that
    /// outlasts the pause of the readers.
    /// </summary>
    private static readonly TimeSpan GcMargin = TimeSpan.FromSeconds(20);

    public async Task<FailoverPreview> PreviewAsync(FailoverRequest request, CancellationToken cancellationToken)
    {
        var (snapshot, plan) = await PlanAsync(request, cancellationToken);
        var choice = await SurveyAsync(plan, freezes: false, cancellationToken);
        var sources = FindSources(plan, choice, choice.Newest, request);
        var surveys = nodes
            .Health.Up.Where(name => !plan.IsInOldHome(name))
            .Union(sources.Select(source => source.Reader.Node), StringComparer.Ordinal)
            .Select(name =>
                (
                    Node: name,
                    Survey: new LossSurvey(
                        [.. sources.Select(source => source.Range)],
                        [
                            .. sources
                                .Where(source => source.Reader.Node == name)
                                .Select(source => snapshot.FindRange(source.Range)!),
                        ],
                        choice.Newest,
                        choice.Known.Add(DecisionLead)
                    )
                    {
                        Holders = [.. sources.Where(source => source.Reader.Node == name).Select(plan.HolderOf)],
                    }
                )
            )
            .ToList();
        var losses = await Task.WhenAll(
            surveys.Select(asked =>
                SuccessionCalls.AnswerAsync(
                    asked.Node,
                    nodes.SurveyLossAsync(asked.Node, asked.Survey),
                    cancellationToken
                )
            )
        );
        var torn = LaterWrites.FindTorn(losses.SelectMany(loss => loss.Parts)).ToList();
        var keyspaces = surveys
            .Zip(losses)
            .SelectMany(answered => answered.First.Survey.Readers.Zip(answered.Second.Counts))
            .GroupBy(range => range.First.Keyspace, range => range.Second, StringComparer.Ordinal)
            .Select(counts => new FailoverKeyspace(counts.Key, counts.Count(), counts.Sum()));
        return new FailoverPreview(
            choice.Newest,
            plan.MayStillServe,
            [.. keyspaces.OrderBy(keyspace => keyspace.Name, StringComparer.Ordinal)],
            [.. losses.SelectMany(loss => loss.First).OrderBy(lost => lost.Version).Take(FailoverSurveys.MaxNamed)],
            [.. torn.Take(FailoverSurveys.MaxTorn)],
            plan.FindLeft(sources),
            [
                .. WarnOfOldHome(plan, request),
                "A write with regions=2 is on a reader's disk, but is lost too if it lies after the timestamp.",
                .. LossWarnings.OfLostRecords,
                .. plan.FindWarnings(sources),
                .. sources
                    .Where(source => source.IsDamaged)
                    .Select(source => SuccessionCalls.WarnOfDamage(source.Range, source.Reader.Node)),
                .. surveys
                    .Zip(losses)
                    .Where(answered => answered.Second.NoRoom is not null)
                    .Select(answered =>
                        $"Successors on node {answered.First.Node} will not serve until it has free space: "
                        + $"{answered.Second.NoRoom}."
                    ),
                .. torn.Count > FailoverSurveys.MaxTorn
                    ? [$"{torn.Count} transactions would be torn."]
                    : Array.Empty<string>(),
                .. WarnOfCutAnswers(losses),
            ]
        );
    }

    /// <summary>A node does not say that it has left parts of transactions out. A full answer counts as cut.</summary>
    internal static IEnumerable<string> WarnOfCutAnswers(IEnumerable<KnownLoss> losses) =>
        losses.Any(loss => loss.Parts.Length >= FailoverSurveys.MaxParts)
            ? ["Too many transactions lie after the timestamp to compare all. The list of torn ones may be wrong."]
            : [];

    public async Task<OperationView> SwitchAsync(
        FailoverRequest request,
        Timestamp upTo,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await SwitchAllAsync(request, upTo, cancellationToken);
        }
        catch (GrainDbException refusal) when (view.Current is { } known && FindDone(known, request, upTo) is not null)
        {
            throw new GrainDbException(
                Failure.Unknown(
                    ErrorCode.OutcomeUnknown,
                    $"some ranges are failed over at {upTo}. Repeat the request with that timestamp, because another "
                        + $"one tears transactions. It stopped for this reason: {refusal.Failure.Detail}"
                )
            );
        }
    }

    private async Task<OperationView> SwitchAllAsync(
        FailoverRequest request,
        Timestamp upTo,
        CancellationToken cancellationToken
    )
    {
        while (true)
        {
            var (snapshot, plan) = await PlanAsync(request, cancellationToken);
            var done = FindDone(snapshot, request, upTo);
            if (done is not null && !(WasFull(snapshot, done) && plan.Readers.Any()))
                return OperationRows.View(snapshot, done, waitingFor: null); // the same request again
            if (plan.FindFailedOverSince(upTo, continues: done is not null) is { } keyspace)
                throw Failed(
                    ErrorCode.PlanOutdated,
                    $"keyspace '{keyspace}' was failed over since {upTo}. Ask for a new preview"
                );

            // Only a request that can succeed stops the readers. They stop so that no new GC threshold passes the
            // timestamp.
            FindConfirmedSources(plan, await SurveyAsync(plan, freezes: false, cancellationToken), upTo, request);
            var frozenAt = time.GetTimestamp();
            var choice = await SurveyAsync(plan, freezes: true, cancellationToken);
            var sources = FindConfirmedSources(plan, choice, upTo, request);
            var operation = new OperationRow(
                nodes.NewId().ToString("N"),
                OperationKind.Failover,
                Node: null,
                time.GetUtcNow()
            )
            {
                Keyspace = request.Keyspace,
                Warnings = [.. plan.FindWarnings(sources)],
            };
            var switchedAt = SuccessionRows.SwitchTime(snapshot, clock, choice.Known);
            var first = plan.TakeFirst(sources, options.ReplacedAtOnce);
            var (catalogRow, rows) = plan.Switch(operation, first, upTo, switchedAt, nodes.IsUp, nodes.NewId);
            if (
                time.GetElapsedTime(frozenAt) > MaxSurveyAge
                || !await catalog.TryChangeAsync(snapshot, catalogRow, rows, cancellationToken)
            )
                continue;
            FailoverLog.Switched(logger, operation.Id, first.Count, request.Region, request.To, upTo);
            await SuccessionCalls.AnnounceAsync(nodes, time);
            if (first.Count == sources.Count)
                return OperationRows.View(view.Current!, operation, waitingFor: null);
        }
    }

    /// <summary>Whether the operation filled its write, so that its request may have further ranges.</summary>
    private bool WasFull(CatalogSnapshot snapshot, OperationRow done) =>
        snapshot.Successions.Count(row => row.Failover == done.Id) >= options.ReplacedAtOnce
        || snapshot.FindFailover(done.Id).Keyspaces.Length >= SuccessionRows.MaxKeyspaces;

    private static OperationRow? FindDone(CatalogSnapshot snapshot, FailoverRequest request, Timestamp upTo) =>
        snapshot
            .Failovers.Where(failover =>
                (failover.Region, failover.To, failover.UpTo) == (request.Region, request.To, upTo)
            )
            .SelectMany(failover =>
                snapshot.Operations.Where(operation =>
                    operation.Id == failover.Id && operation.Keyspace == request.Keyspace
                )
            )
            .LastOrDefault();

    /// <exception cref="GrainDbException">No range has a reader, or one of them cannot serve the timestamp.</exception>
    private static IReadOnlyList<ReaderSnapshots> FindSources(
        ForcedPlan plan,
        CutChoice choice,
        Timestamp upTo,
        FailoverRequest request
    )
    {
        if (plan.Ranges.Count == 0)
        {
            var of = request.Keyspace is null ? "" : $" of keyspace '{request.Keyspace}'";
            throw Failed(
                ErrorCode.InvalidRequest,
                $"no strong range{of} depends on region {request.Region}, so there is nothing to fail over"
            );
        }

        if (choice.Newest.IsZero)
        {
            throw Failed(
                plan.Readers.Any() ? ErrorCode.Unavailable : ErrorCode.InvalidRequest,
                $"none of the {plan.Ranges.Count} ranges in region {request.Region} has a reader that "
                    + "responds with a complete snapshot, so nothing can be failed over"
            );
        }

        return choice.FindSources(upTo, plan.IsInNewHome)
            ?? throw Failed(
                ErrorCode.PlanOutdated,
                $"the readers cannot serve {upTo}; they have the snapshots from {choice.Oldest} to {choice.Newest}. "
                    + "Ask for a new preview"
            );
    }

    private static GrainDbException Failed(ErrorCode code, string detail) => new(Failure.NotApplied(code, detail));

    /// <exception cref="GrainDbException">The failover would not be the one that the operator confirmed.</exception>
    private IReadOnlyList<ReaderSnapshots> FindConfirmedSources(
        ForcedPlan plan,
        CutChoice choice,
        Timestamp upTo,
        FailoverRequest request
    )
    {
        if (choice.FindSources(upTo, plan.IsInNewHome) is { } found && plan.FindMissed(found) is [var first, ..] missed)
        {
            var detail =
                $"{missed.Count} ranges have no reader that can serve {upTo}, "
                + $"such as range {first.Id} of keyspace '{first.Keyspace}'";
            throw Failed(
                ErrorCode.PlanOutdated,
                $"{detail}. Ask for a new preview, and pass the ranges of its withoutReader in leaveOut"
            );
        }

        var sources = FindSources(plan, choice, upTo, request);
        if (!nodes.Health.Up.Any(plan.IsInOldHome))
            return sources;
        if (plan.TakeFirst(sources, options.ReplacedAtOnce).Count < sources.Count)
            throw Failed(
                ErrorCode.InvalidRequest,
                $"{sources.Count} ranges take several steps, and region {request.Region} could commit transactions "
                    + "between them that would be torn. Stop its nodes first, or use a planned failover"
            );
        return sources.Any(source => source.Oldest.Add(GcMargin) > upTo)
            ? throw Failed(
                ErrorCode.PlanOutdated,
                $"region {request.Region} responds, and may soon collect the versions at {upTo}. "
                    + "Ask for a new preview, or stop its nodes"
            )
            : sources;
    }

    private IEnumerable<string> WarnOfOldHome(ForcedPlan plan, FailoverRequest request) =>
        nodes.Health.Up.Any(plan.IsInOldHome)
            ?
            [
                $"Region {request.Region} responds, and its writes after the timestamp would be lost. "
                    + "A planned failover loses nothing.",
                $"Until you confirm, {request.Region} goes on committing transactions with other homes. "
                    + "They would be torn, and this preview cannot name them.",
            ]
        : plan.MayStillServe
            ?
            [
                $"If region {request.Region} is only cut off, it goes on taking writes until it learns of "
                    + "the failover. They are lost too, and listed when it is back.",
            ]
        : [];

    private async Task<(CatalogSnapshot Snapshot, ForcedPlan Plan)> PlanAsync(
        FailoverRequest request,
        CancellationToken cancellationToken
    )
    {
        try
        {
            var snapshot = await catalog.RefreshAsync(cancellationToken);
            return (snapshot, new ForcedPlan(snapshot, request));
        }
        catch (GrainDbException exception) when (exception.Failure.Retryable && view.Current is { } known)
        {
            _ = new ForcedPlan(known, request); // the last view may tell why the catalog does not answer
            throw;
        }
    }

    /// <summary>
    /// A node that is down has no readers. One that is up must answer, so that no range is left out by chance.
    /// </summary>
    private async Task<CutChoice> SurveyAsync(ForcedPlan plan, bool freezes, CancellationToken cancellationToken)
    {
        var readers = plan.Readers.Where(found => nodes.IsUp(found.Reader.Node)).ToHashSet();
        var parts = plan.PartReaders.ToLookup(found => found.Reader.Node, StringComparer.Ordinal);
        var answers = await Task.WhenAll(
            readers
                .GroupBy(found => found.Reader.Node, found => found.Range, StringComparer.Ordinal)
                .Select(ranges =>
                    SuccessionCalls.AnswerAsync(
                        ranges.Key,
                        nodes.SurveyReadersAsync(
                            ranges.Key,
                            new ReaderSurvey([.. ranges], freezes)
                            {
                                Parts = [.. parts[ranges.Key].Select(found => found.Part)],
                            }
                        ),
                        cancellationToken
                    )
                )
        );
        readers.UnionWith(parts.SelectMany(node => node, (_, found) => (found.Part.Id, found.Reader)));
        return new CutChoice([
            .. answers.SelectMany(answer => answer).Where(found => readers.Contains((found.Range, found.Reader))),
        ]);
    }
}
