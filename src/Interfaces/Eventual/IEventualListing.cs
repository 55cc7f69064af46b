using GrainDb.Interfaces.Keys;

namespace GrainDb.Interfaces.Eventual;

/// <summary>
/// Lists the keys of an eventual keyspace, in no useful order and without a snapshot. All pages together have each key
/// at most once, and have every key that a read of the same level finds throughout the listing.
/// </summary>
internal interface IEventualListing
{
    /// <param name="query">Which page.</param>
    /// <param name="level">How many replicas of each partition must answer.</param>
    /// <param name="timeout">Limit for the whole page.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    /// <exception cref="Errors.GrainDbException">The keyspace is not eventual, or too few replicas answer.</exception>
    Task<ListedPage> ListAsync(
        ListQuery query,
        EventualLevel level,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );
}

/// <summary>A page of a listing, with at most <paramref name="Limit"/> keys.</summary>
internal sealed record ListQuery(string Keyspace, ReadOnlyMemory<byte> Prefix, ListPosition From, int Limit);

/// <summary>Where a page begins. It means the same on every replica. The default is the first page.</summary>
/// <param name="Partition">An index into the partitions of the keyspace, which never change.</param>
/// <param name="After">The last key that was examined there, whatever its prefix; empty for none.</param>
internal readonly record struct ListPosition(int Partition, ReadOnlyMemory<byte> After);

/// <param name="Keys">The keys that exist. A page can be empty although others follow.</param>
/// <param name="Next">Null on the last page.</param>
/// <param name="Now">The time by which values have expired.</param>
internal sealed record ListedPage(IReadOnlyList<ListedKey> Keys, ListPosition? Next, Timestamp Now);

/// <param name="Key">The user's key.</param>
/// <param name="State">Its merged state, which <see cref="IEventualStates"/> decodes.</param>
/// <param name="Context">The context for a write that replaces or deletes that state.</param>
internal readonly record struct ListedKey(
    ReadOnlyMemory<byte> Key,
    ReadOnlyMemory<byte> State,
    ReadOnlyMemory<byte> Context
);
