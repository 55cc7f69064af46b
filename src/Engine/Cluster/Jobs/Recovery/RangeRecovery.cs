using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Failover;
using GrainDb.Engine.Jobs.Successions;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Regions;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Transactions;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Jobs.Recovery;

/// <summary>
/// Previews and begins recoveries. It replaces all ranges in one write of the catalog. From there on
/// <see cref="SuccessorFilling"/>, the moves and <see cref="ReplacedReplicas"/> do the rest, whatever becomes of this
/// node. The same write lists the damaged replicas of eventual partitions, on which their nodes then act.
/// </summary>
internal sealed class RangeRecovery(
    INodes nodes,
    ICatalog view,
    MetaRequests catalog,
    HybridLogicalClock clock,
    TimeProvider time,
    ILogger<RangeRecovery> logger
) : IRecovery
{
    private const string LossWarning =
        "Acknowledged writes after the last record of a source are lost, and nobody can count them. "
        + "Writes with an unknown outcome may appear.";

    /// <summary>
    /// The preview compares the transactions that committed so near to the newest record of all sources.
    /// </summary>
    private static readonly TimeSpan TornWindow = TimeSpan.FromSeconds(10);

    /// <summary>After this time the preview reads no more sources. The plan does not depend on them.</summary>
    private static readonly TimeSpan CountingTime = TimeSpan.FromSeconds(20);

    /// <summary>Longer than an election, and shorter than a client waits.</summary>
    private static readonly TimeSpan CatalogTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Longer than a leader keeps a range without a majority.</summary>
    private static readonly TimeSpan StepDownTime = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan Round = TimeSpan.FromMilliseconds(500);

    public async Task<RecoveryPreview> PreviewAsync(RecoveryRequest request, CancellationToken cancellationToken)
    {
        var (plan, stranded) = await PlanAtRestAsync(request, cancellationToken);
        var partitions = plan.FindStrandedPartitions();
        var digest = RecoveryPlan.DigestOf([.. stranded, .. partitions]);
        if (stranded is [])
            return new(digest, partitions, MayStillServe: false, [], [.. StrandedPartitions.Warn(partitions)]);

        var last = Timestamp.Later(LastOf(stranded), Timestamp.Zero.Add(TornWindow));
        var window = new LossSurvey(
            [.. stranded.Select(each => each.Range.Id)],
            [],
            last.Add(-TornWindow),
            last.Add(TornWindow)
        );
        var read = await SurveyAsync(
            stranded
                .Where(each => each.Source is not null)
                .Select(each =>
                    (each.Source!.Replica.Node, new RemainsSurvey(each.Source.Holder, [each.Range], window))
                ),
            cancellationToken,
            new TimeBudget(time, CountingTime)
        );
        var contents = read.ToDictionary(each => each.Survey.Parts[0].Id, each => each.Answer.Parts[0]);
        stranded = stranded.ConvertAll(each => each with { Content = contents.GetValueOrDefault(each.Range.Id) });
        var losses = await Task.WhenAll(
            plan.LiveNodes.Select(node =>
                SuccessionCalls.AnswerAsync(node, nodes.SurveyLossAsync(node, window), cancellationToken)
            )
        );
        return new(
            digest,
            [.. stranded, .. partitions],
            stranded.Exists(plan.MayStillServe),
            [.. FindTorn(stranded, losses).Take(FailoverSurveys.MaxTorn)],
            [
                .. Warn(plan, stranded),
                .. StrandedPartitions.Warn(partitions),
                .. WarnOfUnread(stranded),
                .. ForcedFailover.WarnOfCutAnswers(losses),
            ]
        );
    }

    public async Task<OperationView> RecoverAsync(
        RecoveryRequest request,
        string plan,
        CancellationToken cancellationToken
    )
    {
        var id = $"recovery-{plan}";
        while (true)
        {
            var snapshot = await ReadCatalogAsync(cancellationToken);
            if (snapshot.Operations.FirstOrDefault(operation => operation.Id == id) is { } done)
                return OperationRows.View(snapshot, done, waitingFor: null);
            var present = await PlanAsync(snapshot, request, cancellationToken);
            var stranded = await FindStrandedAsync(present, cancellationToken);
            var partitions = present.FindStrandedPartitions();
            List<StrandedRange> all = [.. stranded, .. partitions];
            if (all is [] || RecoveryPlan.DigestOf(all) != plan)
                throw Failed(
                    ErrorCode.PlanOutdated,
                    all is []
                        ? "no range needs a recovery now"
                        : "the ranges or their replicas are not those of this plan. Ask for a new preview"
                );

            var operation = new OperationRow(id, OperationKind.Recovery, Node: null, time.GetUtcNow())
            {
                Keyspace = request.Keyspace,
                Warnings = [.. stranded is [] ? [] : Warn(present, stranded), .. StrandedPartitions.Warn(partitions)],
                GivenUp = partitions is []
                    ? null
                    :
                    [
                        .. partitions.SelectMany(
                            each => each.Lost,
                            (each, replica) => new GivenUpReplica(each.Range.Id, replica)
                        ),
                    ],
            };
            var (catalogRow, rows) = stranded is []
                ? (snapshot.Catalog, [MetaChange.Put(MetaRows.OperationKey(id), operation)])
                : present.Switch(
                    operation,
                    stranded,
                    SuccessionRows.SwitchTime(snapshot, clock, LastOf(stranded)),
                    nodes.NewId
                );
            if (!await catalog.TryChangeAsync(snapshot, catalogRow, rows, cancellationToken))
                continue;
            FailoverLog.Recovered(logger, id, all.Count, all.Count(each => each.Source is null));
            await SuccessionCalls.AnnounceAsync(nodes, time);
            return OperationRows.View(view.Current!, operation, waitingFor: null);
        }
    }

    /// <summary>
    /// A part that an anchor misses is not lost if the source has prepared it: the anchor will decide it.
    /// </summary>
    internal static IEnumerable<TornTransaction> FindTorn(List<StrandedRange> stranded, KnownLoss[] losses)
    {
        var parts = stranded
            .SelectMany(each => each.Content?.Committed ?? [])
            .Concat(losses.SelectMany(loss => loss.Parts))
            .ToList();
        var known = AsLost(content => content.Prepared.Concat(content.Resolved)).ToHashSet();

        // An anchor that has gone on forgets a settled commit, and then aborts an intent that is left.
        var settled = losses
            .SelectMany(loss => loss.Parts)
            .Where(part => part.IsAnchor)
            .Select(part => part.Transaction)
            .Except(parts.Where(part => part.IsLost).Select(part => part.Transaction))
            .ToHashSet();
        return LaterWrites.FindTorn(
            parts
                .Except(known)
                .Concat(AsLost(content => content.Prepared).Where(part => settled.Contains(part.Transaction)))
        );

        IEnumerable<TransactionPart> AsLost(Func<RangeRemains, IEnumerable<TransactionId>> choose) =>
            stranded.SelectMany(
                each => each.Content is { } content ? choose(content) : [],
                (each, id) => new TransactionPart(id, each.Range.Keyspace, IsLost: true, IsAnchor: false)
            );
    }

    private static IEnumerable<string> Warn(RecoveryPlan plan, List<StrandedRange> stranded)
    {
        yield return LossWarning;
        if (plan.StarvesPartitions)
            yield return "Eventual keyspaces serve only the level one until empty nodes take the lost names.";
        yield return "Transactions among the lost writes can be torn. The list names only those that left a trace.";
        if (stranded.Exists(each => each.Source is null))
            yield return "Ranges of which nothing remains begin empty.";
        foreach (var range in stranded.Where(each => each.Source is null).Select(each => each.Range))
        {
            if (
                plan.HoldersOf(range.Id)
                    .Concat((range.EarlierCopies ?? []).Select(copy => copy.Replica.Node))
                    .FirstOrDefault() is
                { } node
            )
                yield return $"Node {node} has an unusable copy of range {range.Id}. Save its data directory first.";
        }

        foreach (var damaged in stranded.Where(each => each.Content is { IsDamaged: true }))
            yield return SuccessionCalls.WarnOfDamage(damaged.Source!.Holder, damaged.Source.Replica.Node);
        if (stranded.Exists(each => SystemKeyspaces.HasLeases(each.Range.Keyspace)))
            yield return "A lock whose grant is lost can get a second holder.";
        if (stranded.Exists(plan.MayStillServe))
            yield return "If the lost replicas still run somewhere, they take writes until they reach the catalog.";
        if (stranded.Exists(each => SystemKeyspaces.HasSagas(each.Range.Keyspace)))
            yield return "Sagas that were under way wait for an operator.";
    }

    private static string[] WarnOfUnread(List<StrandedRange> stranded) =>
        stranded.Count(each => each is { Source: not null, Content: null }) is > 0 and var unread
            ? [$"The sources of {unread} ranges were not read in time. Their torn transactions are not listed."]
            : [];

    private static Timestamp LastOf(List<StrandedRange> stranded) => stranded.Max(each => each.Source?.Last ?? default);

    private static GrainDbException Failed(ErrorCode code, string detail) => new(Failure.NotApplied(code, detail));

    /// <summary>
    /// First records the splits that have happened, as a leader would. Only its upper range may have the keys.
    /// </summary>
    private async Task<CatalogSnapshot> ReadCatalogAsync(CancellationToken cancellationToken)
    {
        if (!await catalog.TryRefreshAsync(CatalogTimeout, cancellationToken))
            throw Failed(
                ErrorCode.Unavailable,
                "the catalog does not answer. If most of its nodes are lost, stop the others, and first run on one: "
                    + "graindb recover --data DIR --node NAME --lost NODES"
            );
        var unrecorded = view.Current!.Splits.Where(split => !split.IsDivided);
        var uppers = await SurveyAsync(
            unrecorded.SelectMany(
                split => split.New.Nodes.Where(nodes.IsUp),
                (split, node) => (node, new RemainsSurvey(split.New.Id, [], Window: null))
            ),
            cancellationToken
        );
        foreach (var (_, upper) in uppers.Where(each => each.Answer.Lsn > Lsn.Zero))
            await view.UpdateAsync(
                now =>
                    now.FindSplitInto(upper.Holder) is { IsDivided: false } split
                        ? split.Divide(now, now.FindRange(split.Range)!, time.GetUtcNow())
                        : [],
                cancellationToken
            );
        return view.Current!;
    }

    /// <summary>A leader appends until its lease ends, and each record would outdate the plan.</summary>
    private async Task<(RecoveryPlan Plan, List<StrandedRange> Stranded)> PlanAtRestAsync(
        RecoveryRequest request,
        CancellationToken cancellationToken
    )
    {
        for (var budget = new TimeBudget(time, StepDownTime); ; )
        {
            var plan = await PlanAsync(await ReadCatalogAsync(cancellationToken), request, cancellationToken);
            var stranded = await FindStrandedAsync(plan, cancellationToken);
            if (!stranded.Exists(plan.IsStillLed) || !await budget.TryPauseAsync(Round, cancellationToken))
                return (plan, stranded);
        }
    }

    /// <summary>Every node that is up must answer, so that no replica is overlooked.</summary>
    private async Task<RecoveryPlan> PlanAsync(
        CatalogSnapshot snapshot,
        RecoveryRequest request,
        CancellationToken cancellationToken
    )
    {
        if (request.LostNodes.FirstOrDefault(node => snapshot.FindNode(node) is null) is { } unknown)
            throw Failed(ErrorCode.NodeNotFound, $"there is no node '{unknown}'");
        if (request.Keyspace is { } keyspace && snapshot.FindKeyspace(keyspace) is null)
            throw Failed(ErrorCode.KeyspaceNotFound, $"there is no keyspace '{keyspace}'");

        if (
            snapshot
                .Nodes.Except(snapshot.Members)
                .FirstOrDefault(node => nodes.IsUp(node.Name) && OperationRows.Holds(snapshot, node.Name)) is
            { } removed
        )
            throw Failed(ErrorCode.WouldLoseReplicas, $"node {removed.Name} was removed, but runs; stop it first");

        string[] up = [.. snapshot.Members.Select(node => node.Name).Union(request.LostNodes).Where(nodes.IsUp)];
        var reports = await Task.WhenAll(
            up.Select(node =>
                SuccessionCalls.AnswerAsync(
                    node,
                    nodes.UnlessSilentAsync(node, nodes.ReportAsync(node)),
                    cancellationToken
                )
            )
        );
        return up.Intersect(request.LostNodes).FirstOrDefault() is { } answering
            ? throw Failed(
                ErrorCode.WouldLoseReplicas,
                $"node {answering} answers, so it is not lost. Leave it out: it reports missing replicas by itself"
            )
            : new(snapshot, request, up.Zip(reports).ToDictionary());
    }

    private async Task<List<StrandedRange>> FindStrandedAsync(RecoveryPlan plan, CancellationToken cancellationToken)
    {
        IEnumerable<(string, RemainsSurvey)> AskAll(RangeId holder, RangeDescriptor[] parts) =>
            plan.HoldersOf(holder).Select(node => (node, new RemainsSurvey(holder, parts, Window: null)));

        var own = await SurveyAsync(plan.Doubtful.SelectMany(range => AskAll(range.Id, [])), cancellationToken);
        var stranded = plan.FindStranded(own.ToLookup(each => each.Survey.Holder, each => each.Answer));
        if (stranded.Count > SuccessionRows.MaxRanges)
            throw Failed(
                ErrorCode.InvalidRequest,
                $"{stranded.Count} ranges have no majority, and one recovery takes {SuccessionRows.MaxRanges}; "
                    + "name one keyspace at a time"
            );

        var ancestors = stranded
            .Where(each => each.Source is null)
            .SelectMany(each => plan.FindAncestors(each.Range, stranded), (each, holder) => (holder, each.Range))
            .GroupBy(pair => pair.holder, pair => pair.Range);
        var inherited = (
            await SurveyAsync(ancestors.SelectMany(parts => AskAll(parts.Key, [.. parts])), cancellationToken)
        )
            .SelectMany(each =>
                each.Survey.Parts.Zip(each.Answer.Parts, (part, content) => (part.Id, each.Answer, Content: content))
            )
            .Where(each => each.Content.Keys > 0)
            .OrderByDescending(each => each.Content.UpTo)
            .DistinctBy(each => each.Id)
            .ToDictionary(each => each.Id);
        return stranded.ConvertAll(each =>
            inherited.TryGetValue(each.Range.Id, out var found)
                ? each with
                {
                    Source = found.Answer,
                    Content = found.Content,
                }
                : each
        );
    }

    /// <summary>Each node answers for one replica at a time, because it may read all of it into memory.</summary>
    private async Task<List<(RemainsSurvey Survey, ReplicaRemains Answer)>> SurveyAsync(
        IEnumerable<(string Node, RemainsSurvey Survey)> surveys,
        CancellationToken cancellationToken,
        TimeBudget? budget = null
    )
    {
        var answers = await Task.WhenAll(surveys.GroupBy(each => each.Node).Select(AskInTurnAsync));
        return [.. answers.SelectMany(ofNode => ofNode)];

        async Task<List<(RemainsSurvey, ReplicaRemains)>> AskInTurnAsync(IEnumerable<(string, RemainsSurvey)> ofNode)
        {
            var found = new List<(RemainsSurvey, ReplicaRemains)>();
            foreach (var (node, survey) in ofNode.TakeWhile(_ => budget?.IsOver != true))
            {
                if (
                    await SuccessionCalls.AnswerAsync(
                        node,
                        nodes.SurveyRemainsAsync(node, survey),
                        cancellationToken
                    ) is
                    { } answer
                )
                    found.Add((survey, answer));
            }

            return found;
        }
    }
}
