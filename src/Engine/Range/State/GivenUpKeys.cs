using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Recovery;

namespace GrainDb.Engine.State;

/// <summary>
/// Gaps that an operator has given up, and whose versions a replica has not erased yet. Until it has, it writes no
/// checkpoint. So after a crash it applies the record again.
/// </summary>
/// <param name="At">The timestamp of the record.</param>
internal sealed record GivenUpKeys(Timestamp At, KeyGap[] Gaps);
