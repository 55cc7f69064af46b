using GrainDb.Interfaces.Keys;

namespace GrainDb.Interfaces.Ranges;

/// <summary>
/// The leader of one range on one node, addressed by <c>range@node</c>. If that node does not lead the range, every
/// operation fails with outcome <c>NotApplied</c>. Callers that know the leader's node use this grain: Orleans need not
/// look up where it is, and a node that does not answer delays no calls to other nodes.
/// </summary>
[Alias("graindb.range-leader")]
public interface IRangeLeaderGrain : IGrainWithStringKey, IKeyRange
{
    /// <summary>Asks the node to campaign for leadership; returns when the campaign has ended.</summary>
    /// <returns>Whether it leads. False if it is stopping, has no usable replica, or another node leads.</returns>
    [Alias("stand"), ResponseTimeout("00:00:10")]
    Task<bool> StandAsync();

    /// <summary>
    /// Hands over to a node once its replica has caught up and accepted requests are finished. Does nothing if this
    /// node does not lead.
    /// </summary>
    /// <param name="heir">The next leader: the node of a voter.</param>
    /// <exception cref="Errors.GrainDbException">
    /// The transferee did not catch up within ten seconds; this node still leads.
    /// </exception>
    [Alias("hand-over"), ResponseTimeout("00:00:15")]
    Task HandOverAsync(string heir);

    /// <summary>
    /// Splits the range. Returns when both ranges are in the catalog; they are led a moment later.
    /// </summary>
    /// <param name="key">The first routing key of the new range; null for the middle.</param>
    /// <returns>The new range.</returns>
    /// <exception cref="Errors.GrainDbException">
    /// The range is not split; or the outcome is unknown, and the next leader finishes what was begun.
    /// </exception>
    [Alias("split"), ResponseTimeout("00:00:30")]
    Task<RangeDescriptor> SplitAsync(byte[]? key);

    /// <inheritdoc cref="IKeyRangeGrain.CheckpointAsync"/>
    /// <remarks>Nodes before 0.3.0 lack it.</remarks>
    [Alias("checkpoint-here")]
    Task<Replicas.Lsn> CheckpointAsync();

    /// <inheritdoc cref="IKeyRangeGrain.CollectGarbageAsync"/>
    /// <remarks>Nodes before 0.3.0 lack it.</remarks>
    [Alias("collect-here")]
    Task<Timestamp> CollectGarbageAsync();
}
