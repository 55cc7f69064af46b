using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs.Failover;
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
/// Previews and begins recoveries. It replaces the ranges of a plan in one write of the catalog. From there on
/// <see cref="SuccessorFilling"/>, the moves and <see cref="ReplacedReplicas"/> do the rest, whatever becomes of this
/// node. Ranges that do not fit that write, or the time of a request, are left to the next plan. The last plan also
/// lists the damaged replicas of eventual partitions, on which their nodes then act.
/// </summary>
internal sealed class RangeRecovery(
    INodes nodes,
    ICatalog view,
    MetaRequests catalog,
    HybridLogicalClock clock,
    ControlOptions options,
    TimeProvider time,
    ILogger<RangeRecovery> logger
) : IRecovery
{
    private const string LossWarning =
        "Acknowledged writes after the last record of a source are lost, and nobody can count them. "
        + "Writes with an unknown outcome may appear.";

    /// <summary>So many ranges are surveyed between two looks at the time.</summary>
    private const int RangesPerSurvey = 100;

    /// <summary>The replicas that a node opens side by side. An opening mostly waits for the disk.</summary>
    private const int OpenedAtOnce = 16;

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
        var (plan, (digest, stranded, partitions, remaining)) = await PlanAtRestAsync(request, cancellationToken);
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
                .. WarnOfRemaining(remaining),
            ]
        )
        {
            Remaining = remaining,
        };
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
            var (digest, stranded, partitions, remaining) = await ChooseAsync(
                present,
                RecoveryPlan.CountOf(plan),
                budget: null,
                cancellationToken
            );
            List<StrandedRange> all = [.. stranded, .. partitions];
            if (all is [] || digest != plan)
                throw Failed(
                    ErrorCode.PlanOutdated,
                    all is []
                        ? "no range needs a recovery now"
                        : "the ranges or their replicas are not those of this plan. Ask for a new preview"
                );

            var operation = new OperationRow(id, OperationKind.Recovery, Node: null, time.GetUtcNow())
            {
                Keyspace = request.Keyspace,
                Warnings =
                [
                    .. stranded is [] ? [] : Warn(present, stranded),
                    .. StrandedPartitions.Warn(partitions),
                    .. WarnOfRemaining(remaining),
                ],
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
        foreach (var warning in LossWarnings.OfLostRecords.Concat(plan.WarnOfHiddenKeys(stranded)))
            yield return warning;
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
        if (stranded.Exists(plan.MayStillServe))
            yield return "If the lost replicas still run somewhere, they take writes until they reach the catalog.";
        if (stranded.Exists(each => SystemKeyspaces.HasSagas(each.Range.Keyspace)))
            yield return "Sagas that were under way wait for an operator.";
    }

    private static string[] WarnOfUnread(List<StrandedRange> stranded) =>
        stranded.Count(each => each is { Source: not null, Content: null }) is > 0 and var unread
            ? [$"The sources of {unread} ranges were not read in time. Their torn transactions are not listed."]
            : [];

    private static string[] WarnOfRemaining(int remaining) =>
        remaining > 0
            ? [$"About {remaining} more ranges need a further plan. Transactions with them are not listed as torn."]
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
                "the catalog does not respond. If most of its nodes are lost, stop the others, and first run on one: "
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
    private async Task<(RecoveryPlan Plan, Choice Choice)> PlanAtRestAsync(
        RecoveryRequest request,
        CancellationToken cancellationToken
    )
    {
        for (var budget = new TimeBudget(time, StepDownTime); ; )
        {
            var plan = await PlanAsync(await ReadCatalogAsync(cancellationToken), request, cancellationToken);
            var choice = await ChooseAsync(plan, count: null, new(time, options.SurveyTime), cancellationToken);
            if (!choice.Stranded.Exists(plan.IsStillLed) || !await budget.TryPauseAsync(Round, cancellationToken))
                return (plan, choice);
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
                $"node {answering} responds, so it is not lost. Leave it out: it reports missing replicas by itself"
            )
            : new(snapshot, request, up.Zip(reports).ToDictionary());
    }

    /// <summary>Surveys the doubtful ranges in their order, until it has those of one plan.</summary>
    /// <param name="plan">What the nodes report.</param>
    /// <param name="count">Of a confirmation: the number of ranges after which its preview ended.</param>
    /// <param name="budget">Of a preview: its time.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    private async Task<Choice> ChooseAsync(
        RecoveryPlan plan,
        int? count,
        TimeBudget? budget,
        CancellationToken cancellationToken
    )
    {
        var (doubtful, found, surveyed) = (plan.Doubtful.ToList(), new List<StrandedRange>(), 0);
        var most = Math.Min(count ?? int.MaxValue, options.ReplacedAtOnce);
        foreach (var slice in doubtful.Chunk(RangesPerSurvey))
        {
            if (found.Count >= most || (found is not [] && budget?.IsOver == true))
                break;
            found.AddRange(await FindStrandedAsync(plan, slice, found, cancellationToken));
            surveyed += slice.Length;
        }

        var fitting = SuccessionRows.CountFitting(found.Select(each => each.Range), most);
        var (taken, unseen, partitions) = (found[..fitting], doubtful[surveyed..], plan.FindStrandedPartitions());
        var isAll = count is null && fitting == found.Count && unseen is [];
        var rest = found.Count - fitting + unseen.Count(range => !plan.SeemsSound(range)) + partitions.Count;

        var bare = taken.Where(each => each.Source is null);
        var ancestors = bare.SelectMany(each => plan.FindSplitAncestors(each.Range)).ToHashSet();
        var older = unseen.Where(other => ancestors.Contains(other.Id));
        found.AddRange(await FindStrandedAsync(plan, [.. older], found, cancellationToken));
        taken = await InheritAsync(plan, taken, found, cancellationToken);

        // A replica stops when a successor begins from it, so its own range cannot wait for a later plan.
        var holders = taken.Select(each => each.Source?.Holder).ToHashSet();
        taken =
        [
            .. taken
                .Concat(found[fitting..].Where(each => holders.Contains(each.Range.Id)))
                .OrderBy(each => each.Range.Id.Value),
        ];
        return isAll
            ? new(RecoveryPlan.DigestOf([.. taken, .. partitions]), taken, partitions, Remaining: 0)
            : new(RecoveryPlan.DigestOfFirst(fitting, taken), taken, Partitions: [], rest > 0 ? rest : unseen.Count);
    }

    private async Task<List<StrandedRange>> FindStrandedAsync(
        RecoveryPlan plan,
        RangeDescriptor[] ranges,
        List<StrandedRange> earlier,
        CancellationToken cancellationToken
    )
    {
        var own = await SurveyAsync(ranges.SelectMany(range => AskAll(plan, range.Id, [])), cancellationToken);
        return plan.FindStranded(ranges, own.ToLookup(each => each.Survey.Holder, each => each.Answer), earlier);
    }

    private static IEnumerable<(string, RemainsSurvey)> AskAll(
        RecoveryPlan plan,
        RangeId holder,
        RangeDescriptor[] parts
    ) => plan.HoldersOf(holder).Select(node => (node, new RemainsSurvey(holder, parts, Window: null)));

    /// <summary>Gives ranges the replica of another range that has their keys, if they need that.</summary>
    private async Task<List<StrandedRange>> InheritAsync(
        RecoveryPlan plan,
        List<StrandedRange> stranded,
        List<StrandedRange> all,
        CancellationToken cancellationToken
    )
    {
        var ancestors = stranded
            .SelectMany(
                each => each.Source is null ? plan.FindAncestors(each.Range, all) : plan.FindTaker(each.Range, all),
                (each, holder) => (holder, each.Range)
            )
            .GroupBy(pair => pair.holder, pair => pair.Range);
        var inherited = (
            await SurveyAsync(ancestors.SelectMany(parts => AskAll(plan, parts.Key, [.. parts])), cancellationToken)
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

    /// <summary>
    /// A node answers surveys with parts one at a time, because it may read the whole replica into memory for them.
    /// </summary>
    private async Task<List<(RemainsSurvey Survey, ReplicaRemains Answer)>> SurveyAsync(
        IEnumerable<(string Node, RemainsSurvey Survey)> surveys,
        CancellationToken cancellationToken,
        TimeBudget? budget = null
    )
    {
        var answers = await Task.WhenAll(
            surveys.GroupBy(each => each.Node, each => each.Survey).Select(AskOneByOneAsync)
        );
        return [.. answers.SelectMany(ofNode => ofNode)];

        async Task<List<(RemainsSurvey, ReplicaRemains)>> AskOneByOneAsync(IGrouping<string, RemainsSurvey> ofNode)
        {
            var found = new List<(RemainsSurvey, ReplicaRemains)>();
            var atOnce = ofNode.All(survey => survey.Parts is []) ? OpenedAtOnce : 1;
            foreach (var batch in ofNode.Chunk(atOnce).TakeWhile(_ => budget?.IsOver != true))
            {
                var remains = await Task.WhenAll(batch.Select(survey => AskAsync(ofNode.Key, survey)));
                foreach (var (survey, answer) in batch.Zip(remains))
                {
                    if (answer is not null)
                        found.Add((survey, answer));
                }
            }

            return found;
        }

        Task<ReplicaRemains?> AskAsync(string node, RemainsSurvey survey) =>
            SuccessionCalls.AnswerAsync(node, nodes.SurveyRemainsAsync(node, survey), cancellationToken);
    }

    /// <summary>What one plan takes, and about how many ranges it leaves to the next.</summary>
    private sealed record Choice(
        string Digest,
        List<StrandedRange> Stranded,
        List<StrandedRange> Partitions,
        int Remaining
    );
}
