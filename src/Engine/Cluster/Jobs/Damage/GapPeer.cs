using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Jobs.Damage;

/// <summary>Another replica of a range, which may have the versions of a gap.</summary>
/// <param name="ReadAsync">Asks it. May throw anything.</param>
internal sealed record GapPeer(ReplicaDescriptor Replica, Func<GapRequest, Task<GapPage>> ReadAsync);
