using GrainDb.Engine.Control;
using GrainDb.Engine.Routing;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Transactions;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Wiring;

/// <summary>Hands the requests of envelopes to the node's replicas and leaders.</summary>
internal sealed partial class EnvelopeDispatcher(
    Node own,
    INodes nodes,
    RequestProfiler profiler,
    ILogger<EnvelopeDispatcher> logger
) : IEnvelopeDispatcher
{
    /// <summary>Orleans drops the calls to a node that stops, and an answer in an envelope is a call.</summary>
    public bool MayPost(string node) => !own.Replicas.Leaders.IsLeaving && nodes.Health.CanLead(node);

    public bool TryAnswer(RangeId range, object? request, Reply reply) =>
        request switch
        {
            AppendRequest append => reply.With(
                profiler
                    .Begin(RangeRole.Replica, nameof(own.Acceptors.AppendAsync))
                    .EndAfterAsync(own.Acceptors.QueueAsync(range, append))
            ),
            MergeRequest merge => reply.With(
                profiler
                    .Begin(RangeRole.EventualReplica, nameof(own.Replicas.Eventual.MergeAsync))
                    .EndAfterAsync(own.Replicas.Eventual.MergeAsync(range, merge))
            ),
            _ => own.Control.Routes.FindLocal(range) is { } leader && TryAsk(leader, request, reply),
        };

    public void ReportFailure(Exception exception)
    {
        if (OutOfMemory.IsCause(exception))
            OutOfMemory.CountSwallowed();
        else
            Failed(logger, exception);
    }

    private static bool TryAsk(IKeyRange leader, object? request, Reply reply) =>
        request switch
        {
            RangeWrite write => reply.With(leader.WriteAsync(write)),
            RangeRead read => reply.With(leader.ReadAsync(read)),
            RangePrepare prepare => reply.With(leader.PrepareAsync(prepare)),
            RangeCommit commit => reply.With(leader.CommitAsync(commit)),
            RangeTransact transact => reply.With(leader.TransactAsync(transact)),
            RangeClaim claim => reply.With(leader.ClaimAsync(claim)),
            RangeDecide decide => reply.With(leader.DecideAsync(decide)),
            Resolution[] resolutions => reply.With(leader.ResolveAsync(resolutions)),
            _ => false,
        };

    [LoggerMessage(1360, LogLevel.Error, "a request of another node failed unexpectedly. Report it")]
    private static partial void Failed(ILogger logger, Exception exception);
}
