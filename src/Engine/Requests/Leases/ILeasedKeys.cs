using GrainDb.Engine.Time;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Leases;

/// <summary>Finds the keys whose newest versions name a lease.</summary>
internal interface ILeasedKeys
{
    /// <summary>
    /// Reads one page of an interval of routing keys. Its rows have the user's keys, and it can have none. Its
    /// <see cref="ScanResult.ResumeKey"/> is the start of the rest, also if the interval has been split.
    /// </summary>
    ValueTask<ScanResult> ScanAsync(
        string keyspace,
        byte[] start,
        byte[]? end,
        TimeBudget budget,
        CancellationToken cancellationToken
    );
}
