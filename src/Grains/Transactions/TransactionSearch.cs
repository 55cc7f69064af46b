using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Grains.Meta;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Grains.Transactions;

/// <summary>
/// The outcome of a transaction, by its id alone: its coordinator knows, while it is there; else the range that
/// committed it, or one that was told of the decision. The search rules out a commit only when every range
/// was asked and nothing can be decided any more: after the deadline, while ranges still remember; or, where the
/// coordinator is lost, once every range was made to take nothing of the transaction any more
/// (docs/protocols/transactions.md, "Giving up"). "Every range" means those within the caller's
/// <see cref="SearchReach"/>.
/// </summary>
internal sealed class TransactionSearch(
    CatalogCache meta,
    LiveNodes live,
    HealthMonitor health,
    CoordinatorRoutes coordinators,
    Elections elections,
    HybridLogicalClock clock,
    IGrainFactory grains,
    TimeProvider time
) : IDisposable
{
    private static readonly TimeSpan CoordinatorTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// Idle ranges that are woken to be asked. Of a database with more nobody can tell before the deadline.
    /// </summary>
    private const int MaxWakes = 1024;

    /// <summary>Of these at a time.</summary>
    private const int MaxWakesAtOnce = 64;

    /// <summary>
    /// Transactions that this node gives up at a time: each is a record in every range. The others wait.
    /// </summary>
    private const int MaxFences = 16;

    private readonly SemaphoreSlim _fences = new(MaxFences);

    public void Dispose() => _fences.Dispose();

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
        if (SearchReach.Of(meta.Current, transaction, apiKeyId) is not { } reach)
            return known;
        var found = await FindDecisionAsync(transaction, reach, budget.Left, cancellationToken);
        var isLost =
            hasAnswered && known is null && clock.Now() > transaction.Began.Add(TransactionLimits.PrepareTimeout);
        return isLost && reach.IsOwner && found?.Status == TransactionStatus.Unknown
            ? await GiveUpAsync(transaction, reach, budget.Left, cancellationToken)
            : found;
    }

    /// <summary>
    /// The outcome of one whose client uses it, and whose coordinator is lost: an activation answered that it did not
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
        if (SearchReach.Of(meta.Current, transaction, apiKeyId) is not { IsOwner: true } reach)
            return null;
        var budget = new TimeBudget(time, timeout);
        while (true)
        {
            var found = await FindDecisionAsync(transaction, reach, budget.Left, cancellationToken);
            if (found?.Status == TransactionStatus.Unknown && clock.Now() <= TransactionDeadline.Of(transaction))
                found = await GiveUpAsync(transaction, reach, budget.Left, cancellationToken);
            if (
                found?.Status != TransactionStatus.Unknown
                || live.UnreachableRegions.Count > 0
                || !await budget.TryPauseAsync(Pause, cancellationToken)
            )
                return found;
        }
    }

    /// <summary>
    /// Whether the coordinator is lost with its node. A node that died is declared dead after some seconds; until then
    /// nobody answers for it. False as soon as it is silent: it may still return.
    /// </summary>
    /// <param name="transaction">The transaction.</param>
    /// <param name="isCutOff">Whether the coordinator's region is unreachable, which ends the asking.</param>
    /// <param name="timeout">The time for the answer.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    public async Task<bool> IsLostAsync(
        TransactionId transaction,
        Func<TransactionId, bool> isCutOff,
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
        } while (!isCutOff(transaction) && await budget.TryPauseAsync(Pause, cancellationToken));

        return false;
    }

    /// <summary>The transaction's outcome, as the ranges know it.</summary>
    public async Task<TransactionView?> FindDecisionAsync(
        TransactionId transaction,
        string? apiKeyId,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        SearchReach.Of(meta.Current, transaction, apiKeyId) is { } reach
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
            ? new TransactionView(
                transaction,
                TransactionStatus.Aborted,
                Timestamp.Zero,
                "its deadline is over and it was never committed"
            )
            : Unknown(transaction, "not every range could be asked now");
    }

    /// <summary>
    /// Has every range tell, or take nothing of it any more. The anchor is among them, so what is decided is told, and
    /// what is not decided never will be.
    /// </summary>
    private async Task<TransactionView> GiveUpAsync(
        TransactionId transaction,
        SearchReach reach,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, timeout);
        if (timeout <= TimeSpan.Zero || !await _fences.WaitAsync(timeout, cancellationToken))
            return Unknown(transaction, "its coordinator is lost, and there was no time to ask the ranges");
        try
        {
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
            return answer.HasAskedAll
                ? new TransactionView(
                    transaction,
                    TransactionStatus.Aborted,
                    Timestamp.Zero,
                    "its coordinator was lost before the commit"
                )
                : Unknown(transaction, "its coordinator is lost, and not every range could be asked now");
        }
        finally
        {
            _fences.Release();
        }
    }

    private const string Aborted = "it was aborted: a conflict, or its coordinator was lost before the commit";

    private static TransactionView Unknown(TransactionId transaction, string why) =>
        new(transaction, TransactionStatus.Unknown, Timestamp.Zero, why);

    /// <returns>
    /// Whether an activation answered; what it said, which is nothing if it did not begin the transaction; and whether
    /// only a silent node may have it.
    /// </returns>
    private async Task<(bool HasAnswered, TransactionView? View, bool IsSilent)> AskCoordinatorAsync(
        TransactionId transaction,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return (
                true,
                await coordinators.CallAsync(
                    transaction,
                    grain => grain.FindAsync(),
                    new TimeBudget(time, timeout),
                    cancellationToken
                ),
                false
            );
        }
        catch (Exception exception) when (GrainCalls.IsCallFailure(exception))
        {
            // Its node is gone, or busy: others know what is decided.
            return (false, null, exception is CoordinatorSilentException);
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
        var snapshot = !all || await meta.TryRefreshAsync(timeout / 2, cancellationToken) ? meta.Current : null;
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
            missing.IntersectWith(RangesOf(meta.Current, reach));

            // A range may have been split before it was asked, and the transaction be committed in the new one.
            if (missing.Count == 0 && all && snapshot is not null)
            {
                snapshot = await meta.TryRefreshAsync(budget.Left, cancellationToken) ? meta.Current : null;
                missing = RangesOf(snapshot, reach);
                missing.ExceptWith(asked);
            }

            var reachable = missing
                .Where(range => snapshot?.FindRange(range) is not { } found || live.FindCutOff(found) is null)
                .ToList();
            if (reachable.Count == 0 || !all || missing.Count > MaxWakes || budget.Left <= Pause)
                return new(Timestamp.Zero, false, isPrepared, snapshot is not null && missing.Count == 0);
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
        RangeId[]? ranges = reach.Scopes is null ? null : [.. RangesOf(meta.Current, reach)];
        if (timeout <= TimeSpan.Zero || ranges is [])
            return [];
        var asked = live.Names().Where(name => !health.View[name].IsSilent).Select(AskAsync).ToList();
        await ((Task)Task.WhenAll(asked))
            .WaitAsync(timeout, time, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        cancellationToken.ThrowIfCancellationRequested();
        foreach (var late in asked.Where(one => !one.IsCompleted))
            late.Ignore();
        return [.. asked.Where(one => one.IsCompletedSuccessfully).Select(one => one.Result)];

        Task<TransactionMemories> AskAsync(string name)
        {
            var node = grains.GetGrain<INodeGrain>(name);
            if (ranges is not null)
                return health.UnlessSilentAsync(name, node.SearchTransactionAsync(transaction, ranges, fences));
            return health.UnlessSilentAsync(
                name,
                fences ? node.FenceTransactionAsync(transaction) : node.FindTransactionAsync(transaction)
            );
        }
    }

    private readonly record struct RangeAnswers(Timestamp Commit, bool IsAborted, bool IsPrepared, bool HasAskedAll);
}
