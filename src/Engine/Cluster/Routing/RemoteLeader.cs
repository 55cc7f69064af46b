using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Routing;

/// <summary>
/// Sends one attempt to the leader of a range, on the node that the <see cref="LeaderFinder"/> names. If that was a
/// guess and the node does not lead, the attempt waits a moment for a search, and goes to the node that it finds.
/// </summary>
internal sealed class RemoteLeader(
    RangeId range,
    INodes nodes,
    LeaderFinder finder,
    Mailbox mail,
    ControlOptions options,
    TimeProvider time
) : LeaderOperations
{
    /// <summary>Not synchronized: a race makes a second route, and each watches its own calls.</summary>
    private LeaderRoute? _last;

    /// <summary>The range as the last caller knew it; null if it did not.</summary>
    public RangeDescriptor? Descriptor { get; set; }

    /// <summary>The leader, or a node that can tell why there is none.</summary>
    /// <exception cref="GrainDbException">An election is under way.</exception>
    /// <exception cref="NoNodeException">No node can be asked.</exception>
    public async Task<string> SearchAsync(LeaderNeed need)
    {
        var known = Descriptor ?? throw new NoNodeException($"range {range} does not exist");
        if (!CatalogRange.IsFormed(known))
            throw new NoNodeException("this node does not know yet where the catalog is");
        if (!known.Nodes.Any(nodes.IsUp))
            throw new NoNodeException($"no node of range {range} is up ({string.Join(", ", known.Nodes)})");
        return await finder.SearchAsync(known, need)
            ?? throw new GrainDbException(
                Failure.NotApplied(ErrorCode.Unavailable, $"range {range} is electing its leader")
            );
    }

    protected override ValueTask<TResult> AskAsync<TRequest, TResult>(
        TRequest request,
        Func<IKeyRange, TRequest, ValueTask<TResult>> ask,
        string method = ""
    ) =>
        AskNodeAsync((Own: this, request, ask), static (node, call, began) =>
            call.Own.SendAsync(node, call.request, call.ask, began)
        );

    /// <param name="call">What is sent.</param>
    /// <param name="send">Calls a node, and gets when the attempt began. It may answer <see cref="NotLed"/>.</param>
    public async ValueTask<TResult> AskNodeAsync<TCall, TResult>(
        TCall call,
        Func<string, TCall, long, ValueTask<TResult>> send
    )
        where TResult : IFailable<TResult>?
    {
        var began = time.GetTimestamp();
        if (finder.Guess(range, Descriptor) is not { } guess)
            return await send(await SearchAsync(LeaderNeed.OfRequest), call, began);
        var result = await send(guess, call, began);
        if (!NotLed.IsAnswer(result?.Failure, range, guess))
            return result;
        var search = SearchAsync(LeaderNeed.OfRequest with { Refusing = guess });
        if (time.GetElapsedTime(began) < options.LeaderWait)
            return await send(await search, call, began);

        // That node has waited for its own campaign. A second wait could cost a write its outcome.
        search.Abandon();
        return result;
    }

    /// <exception cref="LeaderReplacedException">The node is silent, and another one leads.</exception>
    private async ValueTask<TResult> SendAsync<TRequest, TResult>(
        string node,
        TRequest request,
        Func<IKeyRange, TRequest, ValueTask<TResult>> ask,
        long began
    )
    {
        var route = _last is { } last && last.Node == node ? last : _last = NewRoute(node);
        var spent = time.GetElapsedTime(began) + nodes.LeastRoundTripTo(node);
        var call = mail.To(node).AskLeaderAsync(range, Deduct(request, spent), route.Leader, ask).AsTask();
        var isWatched = !call.IsCompleted && MayBeAbandoned(request);
        var replaced = isWatched ? route.Enter() : CancellationToken.None;
        try
        {
            return await call.WaitAsync(replaced);
        }
        catch (OperationCanceledException) when (replaced.IsCancellationRequested)
        {
            call.Abandon();
            throw new LeaderReplacedException(range);
        }
        catch (Exception exception) when (nodes.IsCallFailure(exception))
        {
            finder.NoteSilence(Descriptor, node);
            throw;
        }
        finally
        {
            if (isWatched)
                route.Leave(isAnswered: call.IsCompletedSuccessfully);
        }
    }

    /// <summary>
    /// A write without an id or a key cannot be repeated. A leader that waits for changes is silent on purpose.
    /// </summary>
    private static bool MayBeAbandoned<TRequest>(TRequest request) =>
        request is not (RangeWrite { Id.IsNone: true, Idempotency: null } or RangeChanges { Wait.Ticks: not 0 });

    private LeaderRoute NewRoute(string node) =>
        new(
            node,
            nodes.LeaderOn(node, range),
            silence => finder.IsReplaced(range, Descriptor, node, silence),
            nodes,
            options,
            time
        );
}
