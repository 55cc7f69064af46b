using GrainDb.Engine.Storage;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replicas;

/// <summary>What the node does with its replicas, whichever family they belong to.</summary>
internal interface IFamilyHost
{
    /// <summary>
    /// Ends what the replica does, writes a checkpoint where something changed, and frees the memory.
    /// </summary>
    Task UnloadAsync(RangeId range, CancellationToken cancellationToken);

    /// <summary>
    /// The range is being deleted: this node does not lead it any more; of an eventual one it serves nothing.
    /// </summary>
    Task RetireAsync(RangeId range);

    /// <summary>
    /// Ends what this replica does and deletes it; its id does not come back. Another replica of the range stays.
    /// </summary>
    /// <param name="replica">The replica's id.</param>
    /// <param name="epoch">
    /// Of the leader that wants it. A replica that has promised a higher one has a leader that may need it, also while
    /// it is broken.
    /// </param>
    /// <returns>Why it is still there; null when it is not.</returns>
    Task<Failure?> RemoveReplicaAsync(RangeId range, Guid replica, Epoch epoch);

    /// <summary>Deletes the files of a retired replica, unless somebody is working on it.</summary>
    /// <exception cref="IOException">A file still cannot be deleted.</exception>
    Task FinishRemovalAsync(RangeId range, Guid replica);

    /// <summary>The range is gone for good: deletes everything of it.</summary>
    Task ForgetRangeAsync(RangeId range);

    /// <summary>
    /// Whether a failed or missing disk keeps the replica out of service or may have cost it records, and nobody opens
    /// it now.
    /// </summary>
    bool AwaitsDisk(RangeId range, ReplicaManifest.Entry entry);

    /// <summary>Opens the replica if its life allows that now, as a request for it does.</summary>
    Task OpenAsync(RangeId range, Guid replica);

    /// <summary>What the node has of a replica, without loading anything.</summary>
    ReplicaReport Report(RangeId range, Guid replica);
}
