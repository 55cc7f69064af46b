using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Routing;

/// <summary>
/// A call was given up, because its leader is silent and another node leads. As after every timeout, the call may have
/// had an effect.
/// </summary>
internal sealed class LeaderReplacedException(RangeId range)
    : TimeoutException($"the leader of range {range} did not respond, and another node leads now");
