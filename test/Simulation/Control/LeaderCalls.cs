using GrainDb.Engine.Control;
using GrainDb.Engine.Routing;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Transactions;

namespace GrainDb.Simulation.Control;

/// <summary>Carries calls to one node's leader of a range, as its grain does.</summary>
internal sealed class LeaderCalls(ControlCalls calls, string node, RangeId range) : LeaderOperations
{
    protected override ValueTask<TResult> AskAsync<TRequest, TResult>(
        TRequest request,
        Func<IKeyRange, TRequest, ValueTask<TResult>> ask
    ) => new(calls.CallAsync(node, new RangeMessage(range, request!), async there =>
            {
                if (there.Replicas.FindLeader(range) is null)
                    await there.Replicas.AttemptEndedAsync(range, ControlOptions.Default.LeaderWait);
                return there.Replicas.FindLeader(range) is { } leader
                    ? await ask(leader, request)
                    : TResult.Failed(NotLed.On(range, node, campaign: null));
            }));
}
