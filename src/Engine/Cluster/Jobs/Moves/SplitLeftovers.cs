using GrainDb.Engine.Catalog;
using GrainDb.Engine.State;

namespace GrainDb.Engine.Jobs.Moves;

/// <summary>
/// After a split, the files of the lower range still have the keys of the upper one, and a new replica is copied from
/// these files. Under rules by prefix, that could bring keys into a region in which they must not be. So such a replica
/// writes a checkpoint at once, and as the leader it adds no replica before.
/// </summary>
internal static class SplitLeftovers
{
    /// <summary>Whether a copy of the replica could have keys of another rule.</summary>
    public static bool WouldBeCopied(CatalogSnapshot? snapshot, RangeReplica replica) =>
        snapshot is { Regions.Count: > 1 }
        && snapshot.FindRange(replica.Range) is { } range
        && snapshot.FindKeyspace(range.Keyspace) is { Keyspace.Regions.Rules.Count: > 0 }
        && replica.HasSplitKeysInFiles;
}
