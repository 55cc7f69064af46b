using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Jobs.Splits;

internal interface IRangeProbe
{
    /// <summary>Reads a range's first key at its leader, to see whether it serves. Waits for an election.</summary>
    /// <param name="find">Finds the range anew for each attempt. Null ends the probe with a failure.</param>
    /// <param name="timeout">Of all attempts together.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    ValueTask<ReadResult> ProbeAsync(
        Func<CatalogSnapshot, RangeDescriptor?> find,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );
}
