using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Catalog;

/// <summary>
/// A deleted keyspace takes its idempotency keys with it. While they would still be guaranteed, a request that follows
/// an unanswered attempt may have taken effect, although no range knows its key. It must then neither be carried out
/// nor be called not applied.
/// </summary>
internal static class LostIdempotencyKeys
{
    /// <summary>Returns the row that notes a deletion; none if no client can have keys there.</summary>
    public static IEnumerable<MetaChange> RowsOfDeletion(
        CatalogSnapshot view,
        KeyspaceDescriptor gone,
        Timestamp now
    ) =>
        gone.Name.StartsWith("system.", StringComparison.Ordinal)
            ? []
            : [view.DeletedKeyspaces.Note(view, gone.Name, now)];

    /// <summary>Returns the answer to a repetition whose key was not found; null if no key can be lost.</summary>
    /// <param name="view">The catalog.</param>
    /// <param name="name">The keyspace that would store the key.</param>
    /// <param name="since">Keys that were stored before this time are no longer guaranteed.</param>
    public static Failure? Find(CatalogSnapshot view, string name, Timestamp since)
    {
        var map = view.FindKeyspace(name);
        var mayBeNew = map is null || map.Keyspace.CreatedAt >= since;
        var wasDeleted =
            map is { IsGoing: true } || (mayBeNew && view.DeletedKeyspaces.MayInclude(since, other => other == name));
        if (!wasDeleted || AttemptFaults.ForgetDeletedKeyspace)
            return null;
        return Failure.Undecidable(
            "an earlier attempt may have taken effect, and its idempotency key may have been deleted with keyspace "
                + $"'{name}'. This attempt did nothing. Read the data before you send the request with a new key"
        );
    }

    /// <summary>
    /// Returns the stamp with which an attempt goes to a range of a keyspace. Call it after the range is chosen: a view
    /// that has the range of a new keyspace also has the deletion of the old one.
    /// </summary>
    public static IdempotencyStamp? GuardRepetition(this ICatalog catalog, IdempotencyStamp? stamp, string keyspace) =>
        stamp is { FollowsUnanswered: true } && catalog.FindLostKeys(keyspace) is not null
            ? NotAfter.OnlyLookUp(stamp)
            : stamp;
}
