using GrainDb.Engine.Control;
using GrainDb.Engine.Ranges;

namespace GrainDb.Engine.Jobs;

/// <summary>
/// A job that the leader of each range runs, when its <see cref="RangeSupervisor"/> says so. After a crash the next
/// leader continues from the catalog and the range's log.
/// </summary>
internal interface ILeaderJob
{
    /// <summary>The step that is due; null for none. It neither waits nor calls a node.</summary>
    JobStep? Next(RangeLeader leader);
}
