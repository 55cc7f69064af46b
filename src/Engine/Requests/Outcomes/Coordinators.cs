using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Outcomes;

/// <summary>
/// Begins interactive transactions on this node, and takes each call to the node that the transaction's id names.
/// <para>
/// Invariant: no two transactions get the same id. A node never draws a timestamp twice, and uses no id that would
/// also name another node that it knows.
/// </para>
/// </summary>
internal sealed class Coordinators(
    CoordinatorContext context,
    OpenTransactions open,
    TransactionRegions regions,
    INodes nodes,
    ICatalog catalog,
    ITransactionFronts? fronts,
    TimeProvider time
)
{
    /// <summary>Waits for the claim, if there is one, and then takes the snapshot.</summary>
    public async Task<TransactionBegun> BeginAsync(
        TransactionOptions options,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, timeout);
        if (await FrozenClock.CatchUpAsync(context, cancellationToken) is { } behind)
            return TransactionBegun.Failed(behind);
        if (TransactionCoordinator.CheckBegin(options, context.Clock.Now()) is { } invalid)
            return TransactionBegun.Failed(invalid);
        if (!context.Clock.TryReceive(options.Seen))
            return TransactionBegun.Failed(SeenInFuture(options.Seen));
        try
        {
            options = await PresentSnapshot.NameAsync(context, options, cancellationToken);
        }
        catch (GrainDbException unconfirmed)
        {
            return TransactionBegun.Failed(unconfirmed.Failure);
        }

        var claim = options is { ReadOnly: false } and ({ Claim: [_, ..] } or { SharedClaim: [_, ..] })
            ? await Claim.TakeAsync(context, ClaimedKeysOf(options), options.LastDuration, budget, cancellationToken)
            : null;
        var begun = open.Begin(DrawId(options.Owner), options, claim);
        if (begun.Failure is not null)
        {
            claim?.Dispose();
            return begun;
        }

        // The client's next begin can go to any other node.
        var takesRead = catalog.Current?.AllNodesKnow(NodeRow.FormatOf080) == true;
        if (!cancellationToken.IsCancellationRequested)
            return begun with { TakesWrites = true, TakesClaimOptions = true, TakesRead = takesRead };
        await open.AnswerAsync(new(begun.Id, CoordinatorVerb.Rollback), budget.Left);
        throw new OperationCanceledException(cancellationToken);
    }

    /// <summary>Returns the id of a transaction that begins here and now, for an API key or for none.</summary>
    public TransactionId DrawId(string? owner)
    {
        while (true)
        {
            var id = TransactionOrigin.WithNode(context.NewId(), nodes.Self);
            if (FindOtherNode(id) is not null)
                continue;
            return owner is null ? id
                : catalog.Current is { } view
                    ? TransactionOwner.Sign(id, view.Catalog.DatabaseId, TransactionOwner.AnyNode, owner)
                : TransactionOwner.Mark(id, owner);
        }
    }

    /// <inheritdoc cref="TransactionRegions.IsCutOff"/>
    public bool IsCutOff(TransactionId transaction) => regions.IsCutOff(transaction);

    /// <summary>Whether no node that answers will decide a transaction. False for one of another region.</summary>
    public async Task<bool> IsOrphanAsync(TransactionId transaction)
    {
        if (!regions.IsCoordinatorInRegion(transaction))
            return false;
        var asked = nodes.Health.Up.Where(name => !nodes.Health[name].IsRemote).Select(CoordinatesAsync).ToList();
        while (asked.Count > 0)
        {
            var answered = await Task.WhenAny(asked);
            if (await answered)
                return false;
            asked.Remove(answered);
        }

        return true;

        async Task<bool> CoordinatesAsync(string name)
        {
            try
            {
                return await nodes.UnlessSilentAsync(name, nodes.CoordinatesAsync(name, transaction));
            }
            catch (Exception exception) when (nodes.IsCallFailure(exception))
            {
                return false;
            }
        }
    }

    /// <summary>
    /// Sends a call once. It can fail as the calls of <see cref="INodes"/> do. If the transaction's node is gone, the
    /// answer is that there is no such transaction.
    /// </summary>
    /// <exception cref="CoordinatorSilentException">Only a silent node may have the transaction.</exception>
    public async Task<T> AskAsync<T>(CoordinatorCall call, TimeBudget budget, CancellationToken cancellationToken)
    {
        // The API leaves the get of a transaction in the thread that serves its socket.
        if (!open.Contains(call.Transaction))
            await nodes.LeaveSocketThreadAsync();
        var asking = NeedsFront(call)
            ? fronts!.AskAsync(call, budget, cancellationToken)
            : AskByIdAsync(call, budget, cancellationToken);
        return (T)(await asking)!;
    }

    /// <summary>The same without the transaction's grain.</summary>
    public Task<object?> AskByIdAsync(CoordinatorCall call, TimeBudget budget, CancellationToken cancellationToken) =>
        open.Contains(call.Transaction) ? open.AnswerAsync(call, budget.LeftForCallee).WaitAsync(cancellationToken)
        : FindOtherNode(call.Transaction) is { } node && nodes.Health[node] is { IsUp: true } or { IsCutOff: true }
            ? AskNodeAsync(node, call, budget, cancellationToken)
        : Task.FromResult(call.NotFound());

    /// <summary>
    /// Only its own region knows whether a node is gone whose link is down. The grain would drop what a commit brings.
    /// </summary>
    private bool NeedsFront(CoordinatorCall call) =>
        fronts is not null
        && call is { Writes: [], Sagas: null, UnchangedSince.IsZero: true }
        && !open.Contains(call.Transaction)
        && !regions.IsCoordinatorInRegion(call.Transaction)
        && !(FindOtherNode(call.Transaction) is { } node && nodes.IsUp(node));

    private string? FindOtherNode(TransactionId id)
    {
        foreach (var (name, _) in nodes.Health.Nodes)
        {
            if (name != nodes.Self && TransactionOrigin.Names(id, name))
                return name;
        }

        return null;
    }

    private async Task<object?> AskNodeAsync(
        string node,
        CoordinatorCall call,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var asking = nodes
            .AskCoordinatorAsync(node, call, budget.LeftForCallee)
            .WaitAsync(budget.Left, time, cancellationToken);

        // The link tells of a cut between regions. A killed node refuses at once.
        if (
            nodes.Health[node].IsRemote
            || (
                await nodes.EndsBeforeSilenceAsync(node, asking)
                && !(asking.IsFaulted && nodes.Health[node].IsSuspected)
            )
        )
            return await asking;
        asking.Abandon();
        throw new CoordinatorSilentException(call.Transaction);
    }

    private static IEnumerable<(ConflictKey, bool IsShared)> ClaimedKeysOf(TransactionOptions options) =>
        (options.Claim ?? [])
            .Select(key => (key, false))
            .Concat((options.SharedClaim ?? []).Select(key => (key, true)));

    private static Failure SeenInFuture(Timestamp seen) =>
        Failure.NotApplied(
            ErrorCode.InvalidRequest,
            $"the session has seen {seen}, which is too far ahead of this node's clock; "
                + "use a token from a response of this database, or leave it out"
        );
}
