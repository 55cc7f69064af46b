using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Grains.Replicas;

/// <summary>
/// Calls the leader of one range on the node that the <see cref="LeaderFinder"/> names. If that node does not lead, a
/// call waits a moment for a search, and is sent once more.
/// </summary>
internal sealed class RemoteLeader(
    RangeId range,
    LeaderFinder finder,
    LiveNodes live,
    ControlOptions options,
    IGrainFactory grains,
    TimeProvider time
) : LeaderOperations
{
    /// <summary>Not synchronized: a race makes a second route, and each watches its own calls.</summary>
    private LeaderRoute? _last;

    /// <summary>The range as the last caller knew it; null if it did not.</summary>
    public RangeDescriptor? Descriptor { get; set; }

    /// <summary>The way to a node, which may not lead.</summary>
    public LeaderRoute To(string node) => _last is { } last && last.Node == node ? last : _last = NewRoute(node);

    /// <summary>The leader, or a node that can tell why there is none.</summary>
    /// <exception cref="GrainDbException">An election is under way.</exception>
    /// <exception cref="PlacementUnavailableException">No node can be asked.</exception>
    public async Task<string> SearchAsync(LeaderNeed need)
    {
        var known = Descriptor ?? throw new PlacementUnavailableException($"range {range} does not exist");
        if (!CatalogRange.IsFormed(known))
            throw new PlacementUnavailableException("this node does not know yet where the catalog is");
        if (!known.Nodes.Any(live.IsUp))
            throw new PlacementUnavailableException(
                $"no node of range {range} is up ({string.Join(", ", known.Nodes)})"
            );
        return await finder.SearchAsync(known, need)
            ?? throw new GrainDbException(
                Failure.NotApplied(ErrorCode.Unavailable, $"range {range} is electing its leader")
            );
    }

    protected override async ValueTask<TResult> AskAsync<TRequest, TResult>(
        TRequest request,
        Func<IKeyRange, TRequest, ValueTask<TResult>> ask
    )
    {
        var began = time.GetTimestamp();
        var guess = finder.Guess(range, Descriptor);
        var route = To(guess ?? await SearchAsync(LeaderNeed.OfRequest).ConfigureAwait(false));
        for (var hasSearched = guess is null; ; hasSearched = true)
        {
            var spent = time.GetElapsedTime(began) + live.LeastRoundTripTo(route.Node).GetValueOrDefault();
            var call = ask(route.Grain, Deduct(request, spent)).AsTask();
            var isWatched = !call.IsCompleted && MayBeAbandoned(request);
            var replaced = isWatched ? route.Enter() : CancellationToken.None;
            try
            {
                var result = await call.WaitAsync(replaced).ConfigureAwait(false);
                if (hasSearched || !NotLed.IsAnswer(result?.Failure, range, route.Node))
                    return result;

                // That node has waited for its own campaign. A second wait could cost a write its outcome.
                if (time.GetElapsedTime(began) >= options.LeaderWait)
                {
                    SearchAsync(LeaderNeed.OfRequest with { Refusing = route.Node }).Ignore();
                    return result;
                }
            }
            catch (OperationCanceledException) when (replaced.IsCancellationRequested)
            {
                call.Ignore();
                throw new LeaderReplacedException(range);
            }
            catch (Exception exception) when (GrainCalls.IsCallFailure(exception))
            {
                finder.NoteSilence(Descriptor, route.Node);
                throw;
            }
            finally
            {
                if (isWatched)
                    route.Leave(isAnswered: call.IsCompletedSuccessfully);
            }

            route = To(await SearchAsync(LeaderNeed.OfRequest with { Refusing = route.Node }).ConfigureAwait(false));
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
            grains.GetGrain<IRangeLeaderGrain>(new ReplicaKey(range, node).ToString()),
            silence => finder.IsReplaced(range, Descriptor, node, silence),
            options,
            time
        );
}
