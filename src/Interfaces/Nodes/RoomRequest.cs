using GrainDb.Interfaces.Ranges;

namespace GrainDb.Interfaces.Nodes;

/// <summary>Asks a node for room on its disk, before a range is copied to it.</summary>
/// <param name="Range">The range of the replica that gets the copy.</param>
/// <param name="Bytes">About how large the copy is.</param>
/// <param name="Waiting">The range that waits if there is no room: the same, or the one that is to be split.</param>
[GenerateSerializer, Immutable, Alias("graindb.room-request")]
public sealed record RoomRequest(
    [property: Id(0)] RangeId Range,
    [property: Id(1)] long Bytes,
    [property: Id(2)] RangeId Waiting
);

/// <summary>A copy for which a node had no room.</summary>
/// <param name="Waiting">See <see cref="RoomRequest.Waiting"/>.</param>
/// <param name="Reason">Names the node, the directory and the sizes.</param>
[GenerateSerializer, Immutable, Alias("graindb.refused-copy")]
public sealed record RefusedCopy([property: Id(0)] RangeId Waiting, [property: Id(1)] string Reason);
