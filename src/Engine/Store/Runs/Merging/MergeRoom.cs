namespace GrainDb.Engine.Runs;

/// <summary>What one <see cref="RunMerge"/> may take of the disk.</summary>
/// <param name="Bytes">The room for its result. Without any result, it needs none.</param>
/// <param name="UsesReserve">If not, it also stops when others have taken its room.</param>
/// <param name="Refused">Gets the room that it needs, if that was not free.</param>
internal sealed record MergeRoom(long Bytes, bool UsesReserve, Action<long> Refused);
