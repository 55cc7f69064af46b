using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// Walks once over the deleted and expired keys of a replica, in steps. The replica's writes wait during a step. So a
/// step is bounded in keys and in bytes, keeps no value, and begins where the last one ended.
/// </summary>
internal sealed class DeadKeyWalk
{
    private const int MaxKeys = 4096;

    /// <summary>The keys of a step become one record.</summary>
    private const int MaxKeyBytes = 256 << 10;

    private ReadOnlyMemory<byte>? _after;

    /// <summary>Takes one step.</summary>
    /// <param name="batch">Learns the state of each key that <paramref name="take"/> gets.</param>
    /// <param name="notAfter">Keys that were deleted or expired later stay.</param>
    /// <param name="inRuns">False for only the keys whose states are in memory.</param>
    /// <param name="take">Gets each dead key that the batch has not changed.</param>
    /// <returns>Whether the walk has ended. A further step begins another one.</returns>
    public bool Step(ReplicaBatch batch, Timestamp notAfter, bool inRuns, Action<ReadOnlyMemory<byte>, StoredKey> take)
    {
        var (keys, keyBytes) = (0, 0);
        foreach (var (key, stored) in batch.Store.Dead(notAfter, _after, inRuns))
        {
            if (keys == MaxKeys || keyBytes >= MaxKeyBytes || (keys > 0 && batch.IsFull))
                return false;
            (keys, keyBytes, _after) = (keys + 1, keyBytes + key.Length, key);
            if (stored.IsForgotten || batch.Changes(key))
                continue;
            batch.NoteRead(key, stored);
            take(key, stored);
        }

        _after = null;
        return true;
    }
}
