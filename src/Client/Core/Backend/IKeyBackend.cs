using GrainDb.Client.Core.Queries;

namespace GrainDb.Client.Core.Backend;

/// <summary>The keys of strong keyspaces, outside transactions.</summary>
internal interface IKeyBackend
{
    /// <summary>Reads a key now, or as of a timestamp or a time.</summary>
    ValueTask<KeyRead> GetAsync(ReadView view, Key key, string? asOf, CancellationToken cancellationToken);

    Task<bool> ExistsAsync(ReadView view, Key key, CancellationToken cancellationToken);

    /// <summary>Puts or deletes a key. A condition that does not hold is a result, and no exception.</summary>
    Task<WriteReply> WriteAsync(
        KeyChange change,
        KeyCondition condition,
        Session? session,
        CancellationToken cancellationToken
    );

    Task<StoredPage> ScanAsync(ReadView view, PageRequest request, CancellationToken cancellationToken);

    /// <summary>Counts the next keys of an interval.</summary>
    Task<IntervalStep> CountAsync(
        ReadView view,
        KeyRange range,
        string? asOf,
        string? cursor,
        CancellationToken cancellationToken
    );

    /// <summary>Deletes the next keys of an interval in one transaction.</summary>
    Task<IntervalStep> DeleteAsync(ReadView view, KeyRange range, string? cursor, CancellationToken cancellationToken);

    /// <summary>Reads a page of a query that has the JSON of the HTTP API. Its prefix tells whom to ask.</summary>
    Task<FoundPage<StoredRow>> QueryAsync(ReadView view, byte[] query, Key prefix, CancellationToken cancellationToken);

    /// <summary>Reads a page of a key's versions, the newest first. The last page has no cursor.</summary>
    Task<(IEnumerable<HistoricVersion<Blob>> Versions, string? Cursor)> HistoryAsync(
        ReadView view,
        Key key,
        string? cursor,
        CancellationToken cancellationToken
    );

    /// <summary>Follows the changes after a position, and outlasts outages once it has begun.</summary>
    IAsyncEnumerable<WatchEvent<Blob>> WatchAsync(
        ReadView view,
        Key prefix,
        string? from,
        CancellationToken cancellationToken
    );
}

/// <summary>A keyspace, and how its caller reads it.</summary>
/// <param name="Keyspace">Its name.</param>
/// <param name="KeepsBytes">
/// Whether the caller keeps the values. They must then be its own memory, and exactly as stored, with the white space
/// of their JSON. Otherwise the caller only parses them, so a backend may lend its memory.
/// </param>
/// <param name="Level">What a read may see.</param>
/// <param name="Session">Null for none.</param>
internal sealed record ReadView(string Keyspace, bool KeepsBytes, ReadLevel Level, Session? Session);

/// <summary>An <see cref="Entry{T}"/> whose value is not parsed yet. Its key is the caller's own memory.</summary>
internal readonly record struct StoredRow(
    Key Key,
    Blob Value,
    string Version,
    DateTimeOffset? ExpiresAt,
    string? LeaseDigest
);

/// <param name="Row">Null if the key does not exist.</param>
/// <param name="Snapshot">The timestamp that was read, as a number; zero in an eventual keyspace.</param>
internal readonly record struct KeyRead(StoredRow? Row, long Snapshot);

/// <summary>A put, an increment, or with neither a value nor an amount a deletion.</summary>
internal sealed record KeyChange(QualifiedKey Key, Blob? Value, TimeSpan? Ttl)
{
    /// <summary>A copy, because the caller may fill its buffer again before the change is sent.</summary>
    public QualifiedKey Key { get; } = Key with { Key = Key.Key.Copy() };

    public TimeSpan? Ttl { get; } = Client.Ttl.ToSent(Ttl);

    /// <summary>The id of the lease of a put; null for none.</summary>
    public string? Lease { get; init; }

    /// <summary>The unique rules that a put obeys, with commas between them; null for none.</summary>
    public string? UniqueRules { get; init; }

    /// <summary>What to add. Only a <see cref="TransactionPlan"/> takes increments.</summary>
    public long? Increment { get; init; }

    /// <summary>Its name in JSON, spans and metrics.</summary>
    public string Operation =>
        Increment is not null ? "increment"
        : Value is null ? "delete"
        : "put";

    public static KeyChange Delete(QualifiedKey key) => new(key, default(Blob?), Ttl: null);
}

/// <summary>What must hold for a key. It has one member, or none for no condition.</summary>
/// <param name="Version">The version that the key must have.</param>
/// <param name="Exists">Whether the key must exist.</param>
/// <param name="AtLeast">The least integer. Only the checks of a <see cref="TransactionPlan"/> take it.</param>
/// <param name="AtMost">The greatest integer, likewise.</param>
internal readonly record struct KeyCondition(
    string? Version = null,
    bool? Exists = null,
    long? AtLeast = null,
    long? AtMost = null
);

/// <param name="Version">Of the write. It can be empty for a deletion.</param>
/// <param name="LeaseDigest">Of a put with a lease.</param>
/// <param name="Mismatch">In place of the version, if the condition did not hold.</param>
internal readonly record struct WriteReply(string? Version, string? LeaseDigest, Failure? Mismatch);

/// <summary>Asks for one page of a scan.</summary>
internal sealed record PageRequest(KeyRange Range, int Limit)
{
    public bool KeysOnly { get; init; }

    /// <summary>That of the page before; null for the first.</summary>
    public string? Cursor { get; init; }

    /// <summary>Whether the cursor is continued in the present.</summary>
    public bool LeavesSnapshot { get; init; }

    /// <summary>Whether the caller will call <see cref="StoredPage.Release"/>.</summary>
    public bool RentsMemory { get; init; }

    /// <summary>The key near which the page begins. Its leader answers best.</summary>
    public Key Position { get; init; } = Range.FirstBound;

    public PageRequest After(StoredPage page) =>
        this with
        {
            Cursor = page.Cursor,
            Position = page.LastKey ?? Position,
        };
}

/// <param name="Rows">Made as they are enumerated.</param>
/// <param name="LastKey">Null for a page without rows.</param>
/// <param name="Cursor">Null on the last page.</param>
/// <param name="ReadTimestamp">Its snapshot.</param>
internal sealed record StoredPage(IEnumerable<StoredRow> Rows, Key? LastKey, string? Cursor, string ReadTimestamp)
{
    /// <summary>Returns its memory to a pool; null if it has none. Its lent values are invalid then.</summary>
    public Action? Release { get; init; }
}

/// <summary>One step of a count or a deletion.</summary>
/// <param name="Keys">How many it has counted or deleted.</param>
/// <param name="Cursor">Null after the last step.</param>
/// <param name="ReadTimestamp">The snapshot of a count; null for a deletion.</param>
internal sealed record IntervalStep(long Keys, string? Cursor, string? ReadTimestamp);
