using GrainDb.Engine.Control;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Routing;

/// <summary>A leader on this node, while somebody watches the requests that it serves.</summary>
internal sealed class ProfiledLeader(IKeyRange leader, RequestProfiler profiler) : LeaderOperations
{
    protected override ValueTask<TResult> AskAsync<TRequest, TResult>(
        TRequest request,
        Func<IKeyRange, TRequest, ValueTask<TResult>> ask,
        string method = ""
    ) => profiler.Begin(RangeRole.Leader, method).EndAfterAsync(ask(leader, request));
}
