using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Keys;

/// <summary>Takes a scan to a replica that can serve its level.</summary>
internal interface IRangeScans
{
    /// <param name="range">The range to read.</param>
    /// <param name="request">What to scan.</param>
    /// <param name="present">
    /// At which snapshot a leader reads where the request names none; zero leaves that to it.
    /// </param>
    ValueTask<ScanResult> ScanAsync(RangeDescriptor range, RangeScan request, Timestamp present);
}
