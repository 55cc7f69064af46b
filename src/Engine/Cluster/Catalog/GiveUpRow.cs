using GrainDb.Engine.Time;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Catalog;

/// <summary>
/// Says that an operator has given up damaged keys of a keyspace. No version records that loss, so neither a change
/// feed nor an incremental backup can carry it. Cursors and backups name the row that they have seen, and cannot be
/// continued under a later one. It is no member of the <see cref="KeyspaceRow"/>, which nodes of 0.5.0 write without
/// the members that they do not know.
/// <para>
/// Comparing the row's time with that of a cursor or a backup would not do. A node learns of the row a moment after its
/// time, so a feed of that moment would be later than the row, and yet not know of the loss. The row of a failover
/// cannot serve either, because it aborts the open transactions of the whole cluster.
/// </para>
/// </summary>
/// <param name="Keyspace">The keyspace's name. The row is deleted with it.</param>
/// <param name="At">When the last such command began.</param>
internal sealed record GiveUpRow(string Keyspace, Timestamp At)
{
    /// <summary>Returns the next row of a keyspace, and its unique rules as unverified; none if it is gone.</summary>
    public static MetaChange[] Next(CatalogSnapshot snapshot, string keyspace, HybridLogicalClock clock)
    {
        if (snapshot.FindKeyspace(keyspace) is not { } map)
            return [];

        // The id of the keyspace's history must grow, also if this node's clock is behind.
        var known = Timestamp.Later(snapshot.Version, new((ulong)map.HistoryId));
        var at = Timestamp.Later(clock.Now(), known.Next);
        var row = MetaChange.Put(MetaRows.GiveUpKey(keyspace), new GiveUpRow(keyspace, at));
        return UniqueRows.AfterLoss(snapshot, map.Keyspace) is { } rules
            ? [row, MetaChange.Put(map.Keyspace with { UniqueRules = rules }, map.State, map.DeletedAt)]
            : [row];
    }
}
