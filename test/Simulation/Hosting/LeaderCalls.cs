using GrainDb.Engine.Routing;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Simulation.Hosting;

/// <summary>Carries calls to one node's leader of a range, as its grain does.</summary>
internal sealed class LeaderCalls(SimulatedCalls calls, string node, RangeId range) : LeaderOperations
{
    private static readonly Failure Collected = Failure.NotApplied(ErrorCode.CursorCompacted, "they are collected");

    protected override ValueTask<TResult> AskAsync<TRequest, TResult>(
        TRequest request,
        Func<IKeyRange, TRequest, ValueTask<TResult>> ask,
        string method = ""
    ) =>
        new(
            calls.CallAsync(node, new RangeMessage(range, request!), there =>
                IsCollected(request)
                    ? Task.FromResult(TResult.Failed(Collected))
                    : ask(there.LeaderOf(range), Shrink(request)).AsTask()
            )
        );

    /// <summary>A run has too few changes to fill a page of the usual size.</summary>
    private TRequest Shrink<TRequest>(TRequest request) =>
        request is RangeChanges changes && (range != RangeId.Meta || calls.Random.Next(4) == 0)
            ? (TRequest)
                (object)(changes with { MaxChanges = 1 + calls.Random.Next(calls.Random.Next(3) == 0 ? 2 : 20) })
            : request;

    /// <summary>No run lasts until the catalog's old versions are collected, so some count as that.</summary>
    private bool IsCollected<TRequest>(TRequest request) =>
        calls.Profile.CollectsCatalog
        && range == RangeId.Meta
        && request is RangeChanges { After.Value: var after }
        && after % 29 == 0;
}
