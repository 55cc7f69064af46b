using GrainDb.Interfaces.Errors;

namespace GrainDb.Engine.Transactions;

/// <summary>
/// Keeps a node whose clocks may freeze from taking an old snapshot. After a freeze its time is behind by more than the
/// maximum offset, until it next compares its clock. A transaction would then miss writes that were acknowledged before
/// it began. So such a node asks other nodes for their time before it draws a snapshot.
/// </summary>
internal static class FrozenClock
{
    /// <summary>Raises this node's clock to the present of other nodes, if its clocks may freeze.</summary>
    /// <returns>Why no snapshot may be drawn now; null if one may.</returns>
    public static ValueTask<Failure?> CatchUpAsync(CoordinatorContext context, CancellationToken cancellationToken) =>
        context.ReadPresent is null || CoordinatorFaults.BeginByFrozenClock
            ? default
            : AskAsync(context, cancellationToken);

    private static async ValueTask<Failure?> AskAsync(CoordinatorContext context, CancellationToken cancellationToken)
    {
        if (await context.ReadPresent!().WaitAsync(cancellationToken) is not { } present)
            return Unavailable("too few other nodes have responded");
        var budget = context.Budget(PresentSnapshot.FollowTimeout);
        while (!context.Clock.TryReceive(present))
        {
            if (!await budget.TryPauseAsync(context.Clock.MaxOffset, cancellationToken))
                return Unavailable($"it is still behind {present}");
        }

        return null;

        Failure Unavailable(string why) =>
            Failure.NotApplied(
                ErrorCode.Unavailable,
                $"node {context.Node} cannot confirm its clock: {why}; try again"
            );
    }
}
