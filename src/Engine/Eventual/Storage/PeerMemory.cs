using System.Collections.Immutable;
using GrainDb.Interfaces.Nodes;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// The other replicas of a partition whose last answer said that their memory is full. Thread-safe. While there are
/// none, it takes no lock and allocates nothing.
/// </summary>
internal sealed class PeerMemory
{
    private ImmutableDictionary<Guid, long> _full = ImmutableDictionary<Guid, long>.Empty;

    public bool IsAnyFull => !Volatile.Read(ref _full).IsEmpty;

    /// <summary>When a replica said that it is full, as a timestamp of the time provider; null if it is not.</summary>
    public long? SaidFullAt(Guid replica) => Volatile.Read(ref _full).TryGetValue(replica, out var at) ? at : null;

    /// <summary>Notes an answer. Without one (null) nothing is known of the replica any more.</summary>
    public void Note(Guid replica, MemoryLevel? level, TimeProvider time)
    {
        if (level >= MemoryLevel.Full)
            ImmutableInterlocked.Update(
                ref _full,
                static (full, said) => full.SetItem(said.Replica, said.At),
                (Replica: replica, At: time.GetTimestamp())
            );
        else if (IsAnyFull)
            ImmutableInterlocked.TryRemove(ref _full, replica, out _);
    }
}
