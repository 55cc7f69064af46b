using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Interfaces.Changes;

/// <summary>
/// The change feeds of a node. A feed delivers every commit of a keyspace once and in order, also when leaders and
/// nodes change.
/// </summary>
public interface IChangeFeed
{
    /// <summary>
    /// Opens a feed. Returns after every range of it has answered once, so that a feed that cannot be served fails
    /// here. Failures: <c>KeyspaceNotFound</c>; <c>UnsupportedForFamily</c>; <c>CursorCompacted</c>: versions above the
    /// position were collected, or the position belongs to an earlier keyspace of the same name; <c>InvalidRequest</c>:
    /// the position is in the future; <c>Overloaded</c>: too many feeds wait at a range; <c>Unavailable</c>: a range
    /// has no leader.
    /// </summary>
    /// <param name="query">What to follow, and from where.</param>
    /// <param name="timeout">Limit for opening the feed.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    ValueTask<ChangeFeedOpening> OpenAsync(
        ChangeFeedQuery query,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );
}

/// <summary>What a feed follows.</summary>
/// <param name="Keyspace">Name of the keyspace.</param>
/// <param name="Prefix">Of the user's keys; empty for all.</param>
/// <param name="From">The feed begins after this position; null for now.</param>
/// <param name="IsConnected">
/// Whether the reader stays connected. The ranges then keep, within a bound, the versions that it has not read yet.
/// </param>
public sealed record ChangeFeedQuery(
    string Keyspace,
    ReadOnlyMemory<byte> Prefix,
    FeedPosition? From,
    bool IsConnected
);

/// <summary>An open feed, or a failure.</summary>
/// <param name="Failure">Null on success.</param>
/// <param name="Stream">The feed; null after a failure.</param>
public readonly record struct ChangeFeedOpening(Failure? Failure, IChangeStream? Stream);

/// <summary>One open feed, for one reader.</summary>
public interface IChangeStream : IAsyncDisposable
{
    /// <summary>The current position: the stream has returned all changes up to it.</summary>
    FeedPosition Position { get; }

    /// <summary>
    /// Returns the next changes. If there are none within <paramref name="wait"/>, returns the progress of the feed.
    /// The stream buffers a bounded number of changes; a slow reader slows down the reading from the ranges.
    /// </summary>
    /// <param name="wait">How long to wait for a change.</param>
    /// <param name="cancellationToken">The reader gave up.</param>
    ValueTask<ChangeBatch> NextAsync(TimeSpan wait, CancellationToken cancellationToken);
}

/// <summary>The next part of a feed: changes, progress or the end.</summary>
/// <param name="Changes">The changes in order; empty in a report of progress.</param>
/// <param name="Position">
/// The position after the last change; without changes, the position up to which the feed is complete.
/// </param>
/// <param name="End">Why the feed ended, without changes; null while it continues.</param>
public readonly record struct ChangeBatch(IReadOnlyList<FeedChange> Changes, FeedPosition Position, Failure? End);

/// <summary>One committed version in a feed, or the expiry of one.</summary>
/// <param name="Position">The position after this change.</param>
/// <param name="Key">The user's key.</param>
/// <param name="Version">Its commit timestamp.</param>
/// <param name="Deleted">Whether the key was deleted.</param>
/// <param name="Previous">The live version that it replaced; zero when the key did not exist.</param>
/// <param name="ExpiresAt">When it expires; zero for never.</param>
/// <param name="ContentType">Its media type; empty for none.</param>
/// <param name="Value">Its bytes; empty for a deletion.</param>
/// <param name="Transaction">The transaction that wrote it; none for a write outside a transaction.</param>
public readonly record struct FeedChange(
    FeedPosition Position,
    ReadOnlyMemory<byte> Key,
    Timestamp Version,
    bool Deleted,
    Timestamp Previous,
    Timestamp ExpiresAt,
    string ContentType,
    ReadOnlyMemory<byte> Value,
    TransactionId Transaction
)
{
    /// <summary>
    /// Whether the version <see cref="Previous"/> expired. Such a change is a deletion whose version is the expiry.
    /// </summary>
    public bool IsExpiry { get; init; }

    /// <summary>The digest of the lease with which it was put; null for none.</summary>
    public string? LeaseDigest { get; init; }
}
