using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Outcomes;

/// <summary>
/// Finds the outcome of a transaction by its id. Its coordinator knows it, or else the range that committed it, or one
/// that was told of the decision.
/// <para>
/// Invariant: the search rules a commit out only if it has asked every range within the caller's
/// <see cref="SearchReach"/>, and none can decide any more. That is so after the deadline, while ranges still remember.
/// It is also so once every range has fenced the transaction (docs/protocols/transactions.md, "Giving up").
/// The catalog answers for the ranges that are deleted, and for those that are still to come.
/// </para>
/// </summary>
/// <remarks>
/// A question for the status gives a transaction up only when it is some seconds old, because nodes list only their
/// interactive transactions, and a one-request transaction may still run.
/// </remarks>
internal sealed class TransactionSearch(
    ICatalog catalog,
    INodes nodes,
    Coordinators coordinators,
    Elections elections,
    HybridLogicalClock clock,
    TimeProvider time
)
{
    private static readonly TimeSpan CoordinatorTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// Idle ranges that are woken at a time, to be asked. They stay awake, so a search that runs out of time leaves
    /// fewer to the next.
    /// </summary>
    private const int MaxWakesAtOnce = 64;

    /// <summary>
    /// Transactions that this node gives up at a time: each is a record in every range. The others wait.
    /// </summary>
    private const int MaxFences = 16;

    private readonly FairSemaphore _fences = new(MaxFences, time);

    /// <summary>Whether a transaction of this id can have begun, not too long ago.</summary>
    public bool MayHaveBegun(TransactionId transaction)
    {
        var now = clock.Now();
        return transaction.Began <= now.Add(clock.MaxOffset) && !IsForgotten(transaction);
    }

    /// <summary>Whether a transaction of this id is so old that its outcome is no longer stored.</summary>
    public bool IsForgotten(TransactionId transaction) =>
        clock.Now() > TransactionDeadline.RememberedUntil(transaction);

    public async Task<TransactionView?> FindAsync(
        TransactionId transaction,
        string? apiKeyId,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, timeout);
        if (!MayHaveBegun(transaction))
            return await FindDecisionAsync(transaction, apiKeyId, timeout, cancellationToken);
        var (hasAnswered, known, _) = await AskCoordinatorAsync(
            transaction,
            timeout / 2 < CoordinatorTimeout ? timeout / 2 : CoordinatorTimeout,
            cancellationToken
        );
        if (known is not null && known.Status != TransactionStatus.Unknown)
            return known;
        if (SearchReach.Of(catalog.Current, transaction, apiKeyId) is not { } reach)
            return known;
        var found = await FindDecisionAsync(transaction, reach, budget.Left, cancellationToken);
        var isLost =
            hasAnswered && known is null && clock.Now() > transaction.Began.Add(TransactionLimits.PrepareTimeout);
        return isLost && reach.IsOwner && found?.Status == TransactionStatus.Unknown
            ? await GiveUpAsync(transaction, reach, budget.Left, cancellationToken)
            : found;
    }

    /// <summary>
    /// The outcome of one whose client uses it, and whose coordinator is lost: no node that is up did
    /// begin the transaction, or only a silent node may have it. It is given up at once, whatever its age, and a
    /// coordinator that returns cannot commit it. What stands prepared is being decided, and is waited for.
    /// </summary>
    public async Task<TransactionView?> FindLostAsync(
        TransactionId transaction,
        string? apiKeyId,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        if (SearchReach.Of(catalog.Current, transaction, apiKeyId) is not { IsOwner: true } reach)
            return null;
        var budget = new TimeBudget(time, timeout);
        while (true)
        {
            var found = await FindDecisionAsync(transaction, reach, budget.Left, cancellationToken);
            if (found?.Status == TransactionStatus.Unknown && clock.Now() <= TransactionDeadline.Of(transaction))
                found = await GiveUpAsync(transaction, reach, budget.Left, cancellationToken);
            if (
                found?.Status != TransactionStatus.Unknown
                || nodes.Health.IsAnyCutOff
                || !await budget.TryPauseAsync(Pause, cancellationToken)
            )
                return found;
        }
    }

    /// <summary>
    /// Whether the coordinator is lost with its node. A node that died is declared dead after some seconds; until then
    /// nobody answers for it. False as soon as it is silent: it may still return.
    /// </summary>
    public async Task<bool> IsLostAsync(
        TransactionId transaction,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, timeout);
        do
        {
            var (hasAnswered, known, isSilent) = await AskCoordinatorAsync(
                transaction,
                budget.AtMost(CoordinatorTimeout),
                cancellationToken
            );
            if (hasAnswered || isSilent)
                return hasAnswered && known is null;
        } while (!coordinators.IsCutOff(transaction) && await budget.TryPauseAsync(Pause, cancellationToken));

        return false;
    }

    /// <summary>The transaction's outcome, as the ranges know it.</summary>
    public async Task<TransactionView?> FindDecisionAsync(
        TransactionId transaction,
        string? apiKeyId,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        SearchReach.Of(catalog.Current, transaction, apiKeyId) is { } reach
            ? await FindDecisionAsync(transaction, reach, timeout, cancellationToken)
            : null;

    private async Task<TransactionView?> FindDecisionAsync(
        TransactionId transaction,
        SearchReach reach,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var now = clock.Now();
        if (transaction.Began > now.Add(clock.MaxOffset))
            return null;
        var isPastDeadline = now > TransactionDeadline.Of(transaction);
        var isForgotten = IsForgotten(transaction);

        // Ranges that have forgotten it cannot say that it was not theirs: waiting for all of them would take all the
        // time there is.
        var answer = await AskRangesAsync(
            transaction,
            reach,
            fences: false,
            all: isPastDeadline && !isForgotten,
            timeout,
            cancellationToken
        );
        if (!answer.Commit.IsZero)
            return new TransactionView(transaction, TransactionStatus.Committed, answer.Commit, null);
        if (answer.IsAborted)
            return new TransactionView(transaction, TransactionStatus.Aborted, Timestamp.Zero, Aborted);
        if (!isPastDeadline)
            return Unknown(transaction, "it has not been decided yet");
        if (isForgotten)
            return null;
        if (!reach.IsConclusive)
            return Unknown(transaction, "it may have committed outside the scopes of this API key");
        return answer.HasAskedAll
            ? RuleOut(transaction, reach, "its deadline is over and it was never committed")
            : Unknown(transaction, "not every range could be asked now");
    }

    /// <summary>
    /// Asks each range for the outcome, and fences the transaction where there is none. The anchor is among them, so a
    /// transaction that is not decided now never will be.
    /// </summary>
    private async Task<TransactionView> GiveUpAsync(
        TransactionId transaction,
        SearchReach reach,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, timeout);
        if (!await _fences.TryEnterAsync(timeout, cancellationToken))
            return Unknown(transaction, "its coordinator is lost, and there was no time to ask the ranges");
        try
        {
            var excludesLater =
                reach.Scopes is []
                || await TryExcludeLaterKeyspacesAsync(transaction, new(time, budget.Left / 2), cancellationToken);
            var answer = await AskRangesAsync(
                transaction,
                reach,
                fences: true,
                all: true,
                budget.Left,
                cancellationToken
            );
            if (!answer.Commit.IsZero)
                return new TransactionView(transaction, TransactionStatus.Committed, answer.Commit, null);
            if (answer.IsAborted)
                return new TransactionView(transaction, TransactionStatus.Aborted, Timestamp.Zero, Aborted);
            if (answer.IsPrepared)
                return Unknown(transaction, "its coordinator is lost; it is being decided");
            return answer.HasAskedAll && excludesLater
                ? RuleOut(transaction, reach, "its coordinator was lost before the commit")
                : Unknown(transaction, "its coordinator is lost, and not every range could be asked now");
        }
        finally
        {
            _fences.Leave();
        }
    }

    /// <summary>
    /// Raises the catalog's version above <see cref="TransactionDeadline.ForKeyspaces"/>. A keyspace that cannot be
    /// fenced yet then cannot commit the transaction alone. One write serves all transactions of a lost node.
    /// </summary>
    private async Task<bool> TryExcludeLaterKeyspacesAsync(
        TransactionId transaction,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var bound = TransactionDeadline.ForKeyspaces(transaction);
        do
        {
            if (
                !IsAbove()
                && clock.Now() > bound
                && !await CatalogCalls.TryAsync(WriteAsync, budget.Left, time, cancellationToken)
            )
                return false;
        } while (!IsAbove() && await budget.TryPauseAsync(Pause, cancellationToken));

        return IsAbove();

        bool IsAbove() => catalog.Current?.Version > bound;

        async Task WriteAsync(CancellationToken token)
        {
            var view = await catalog.RefreshAsync(token);
            if (view.Version <= bound)
                await catalog.TryWriteAsync(view, [], token);
        }
    }

    /// <summary>The answer when no range that is left has committed the transaction, or ever will.</summary>
    private TransactionView RuleOut(TransactionId transaction, SearchReach reach, string why) =>
        catalog.Current?.DeletedCommits.MayInclude(transaction.Began, reach.Includes) == true
            ? Unknown(transaction, "it may have committed in a keyspace that has been deleted since")
        : catalog.Current is { } snapshot && TransactionRanges.MayBeForgotten(snapshot, transaction)
            ? Unknown(transaction, "its outcome is no longer stored")
        : new(transaction, TransactionStatus.Aborted, Timestamp.Zero, why);

    private const string Aborted = "it was aborted: a conflict, or its coordinator was lost before the commit";

    private static TransactionView Unknown(TransactionId transaction, string why) =>
        new(transaction, TransactionStatus.Unknown, Timestamp.Zero, why);

    private async Task<CoordinatorAnswer> AskCoordinatorAsync(
        TransactionId transaction,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        try
        {
            var view = await coordinators.AskAsync<TransactionView?>(
                new(transaction, CoordinatorVerb.Find),
                new TimeBudget(time, timeout),
                cancellationToken
            );
            return new(HasAnswered: true, view, IsSilent: false);
        }
        catch (Exception exception) when (nodes.IsCallFailure(exception))
        {
            // Its node is gone, or busy: others know what is decided.
            return new(HasAnswered: false, View: null, IsSilent: exception is CoordinatorSilentException);
        }
    }

    /// <summary>
    /// Asks the ranges that are led; when every one has to be asked, also those that are not, which have to be woken
    /// first.
    /// </summary>
    private async Task<RangeAnswers> AskRangesAsync(
        TransactionId transaction,
        SearchReach reach,
        bool fences,
        bool all,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, timeout);
        var isPrepared = false;

        // When all ranges are asked, the view must be new: a keyspace may be younger than it, and a node that has just
        // started has none.
        var snapshot =
            !all || await catalog.TryRefreshAsync(timeout / 2, time, cancellationToken) ? catalog.Current : null;
        var missing = RangesOf(snapshot, reach);
        var asked = new HashSet<RangeId>();
        while (true)
        {
            var answers = await AskNodesAsync(transaction, reach, fences, budget.Left, cancellationToken);
            foreach (var answer in answers)
            {
                if (!answer.Commit.IsZero || answer.IsAborted)
                    return new(answer.Commit, answer.IsAborted, isPrepared, true);
                isPrepared |= answer.IsPrepared;
                asked.UnionWith(answer.Asked);
            }

            missing.ExceptWith(asked);

            // A range whose keyspace was deleted meanwhile never answers.
            missing.IntersectWith(RangesOf(catalog.Current, reach));

            // A range may have been split before it was asked, and the transaction be committed in the new one.
            if (missing.Count == 0 && all && snapshot is not null && !RoutingFaults.SearchOldRanges)
            {
                snapshot = await catalog.TryRefreshAsync(budget.Left, time, cancellationToken) ? catalog.Current : null;
                missing = RangesOf(snapshot, reach);
                missing.ExceptWith(asked);
            }

            var reachable = missing
                .Where(range => snapshot?.FindRange(range) is not { } found || nodes.FindCutOff(found) is null)
                .ToList();
            if (reachable.Count == 0 || !all || budget.Left <= Pause)
            {
                var knowsRanges = snapshot is not null || RoutingFaults.AssumeAllAsked;
                return new(Timestamp.Zero, IsAborted: false, isPrepared, knowsRanges && missing.Count == 0);
            }

            foreach (var range in reachable.Take(MaxWakesAtOnce))
                elections.Demand(range, ElectionReason.TransactionSearch);
            await Task.Delay(Pause, time, cancellationToken);
        }
    }

    /// <summary>
    /// The ranges that may have a part of a transaction. One that is being split off may be there before the answers
    /// are.
    /// </summary>
    private static HashSet<RangeId> RangesOf(CatalogSnapshot? snapshot, SearchReach reach) =>
        snapshot is null
            ? []
            :
            [
                .. snapshot
                    .Ranges.Concat(snapshot.Splits.Where(split => !split.IsDivided).Select(split => split.New))
                    .Where(range => MayTakePart(snapshot, reach, range))
                    .Select(range => range.Id),
            ];

    /// <summary>
    /// A keyspace that is still being created has served nobody, and a closed one commits nothing any more. Neither
    /// gets a leader that could answer.
    /// </summary>
    private static bool MayTakePart(CatalogSnapshot snapshot, SearchReach reach, RangeDescriptor range) =>
        range.Keyspace != SystemKeyspaces.Meta
        && snapshot.FindKeyspace(range.Keyspace) is { Keyspace.Family: KeyspaceFamily.Strong, MayBeLed: true } map
        && reach.Includes(map.Keyspace, range);

    private async Task<IReadOnlyList<TransactionMemories>> AskNodesAsync(
        TransactionId transaction,
        SearchReach reach,
        bool fences,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        RangeId[]? ranges = reach.Scopes is null ? null : [.. RangesOf(catalog.Current, reach)];
        if (timeout <= TimeSpan.Zero || ranges is [])
            return [];
        var asked = nodes.Health.Up.Where(name => !nodes.Health[name].IsSilent).Select(AskAsync).ToList();
        await ((Task)Task.WhenAll(asked)).WaitAsync(timeout, time, cancellationToken).Quietly();
        cancellationToken.ThrowIfCancellationRequested();
        foreach (var late in asked.Where(one => !one.IsCompleted))
            late.Abandon();
        return [.. asked.Where(one => one.IsCompletedSuccessfully).Select(one => one.Result)];

        Task<TransactionMemories> AskAsync(string name) =>
            nodes.UnlessSilentAsync(name, nodes.SearchTransactionAsync(name, transaction, ranges, fences));
    }

    /// <param name="HasAnswered">Whether a node has answered for the transaction.</param>
    /// <param name="View">Its answer; null if it did not begin the transaction.</param>
    /// <param name="IsSilent">Whether only a silent node may have the transaction.</param>
    private readonly record struct CoordinatorAnswer(bool HasAnswered, TransactionView? View, bool IsSilent);

    private readonly record struct RangeAnswers(Timestamp Commit, bool IsAborted, bool IsPrepared, bool HasAskedAll);
}
