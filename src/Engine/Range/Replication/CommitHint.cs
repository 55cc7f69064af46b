using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replication;

/// <summary>
/// What a replica knew of its range at some moment. Both facts stay true for ever, so a hint may be old or get lost.
/// With it, a replica that has restarted serves reads before it hears a leader.
/// </summary>
/// <param name="Lsn">The records up to here are committed.</param>
/// <param name="Epoch">The epoch of that record.</param>
/// <param name="Closed">No later record commits at or below it, except by resolving an intent.</param>
internal readonly record struct CommitHint(Lsn Lsn, Epoch Epoch, Timestamp Closed);
