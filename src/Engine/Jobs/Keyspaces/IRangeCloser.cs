using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Jobs.Keyspaces;

internal interface IRangeCloser
{
    /// <summary>
    /// Has a range's leader close it (<see cref="IKeyRange.CloseAsync"/>), and waits for an election.
    /// </summary>
    ValueTask<Failure?> CloseAsync(RangeId range, TimeSpan timeout, CancellationToken cancellationToken);
}
