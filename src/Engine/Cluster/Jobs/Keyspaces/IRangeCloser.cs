using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Jobs.Keyspaces;

internal interface IRangeCloser
{
    /// <summary>
    /// Has a range's leader close it (<see cref="IKeyRange.CloseAsync"/>), and waits for an election.
    /// </summary>
    ValueTask<Failure?> CloseAsync(RangeId range, TimeSpan timeout, CancellationToken cancellationToken);

    /// <summary>The same for <see cref="IKeyRange.FindLastCommitAsync"/>.</summary>
    ValueTask<RangeDecision> FindLastCommitAsync(RangeId range, TimeSpan timeout, CancellationToken cancellationToken);
}
