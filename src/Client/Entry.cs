namespace GrainDb.Client;

/// <summary>A key with its value, as a read found them.</summary>
/// <typeparam name="T">Type of the value.</typeparam>
/// <param name="Key">The key.</param>
/// <param name="Value">The value.</param>
/// <param name="Version">
/// The version, for <see cref="Keyspace{T}.TryUpdateAsync"/>. Empty for a value that the reading transaction wrote
/// itself.
/// </param>
/// <param name="ExpiresAt">When the key disappears; null for never.</param>
public sealed record Entry<T>(Key Key, T Value, string Version, DateTimeOffset? ExpiresAt)
{
    /// <summary>The digest of the lease with which the value was put; null for none. It is no id.</summary>
    public string? LeaseDigest { get; init; }
}

/// <summary>One of the versions that a key had.</summary>
/// <typeparam name="T">Type of the value.</typeparam>
/// <param name="Version">The version.</param>
/// <param name="Time">When it was committed.</param>
/// <param name="IsDeleted">Whether this version deleted the key. It then has no value.</param>
/// <param name="Value">The value.</param>
/// <param name="ExpiresAt">When the key was to disappear; null for never.</param>
public sealed record HistoricVersion<T>(
    string Version,
    DateTimeOffset Time,
    bool IsDeleted,
    T? Value,
    DateTimeOffset? ExpiresAt
)
{
    /// <inheritdoc cref="Entry{T}.LeaseDigest"/>
    public string? LeaseDigest { get; init; }
}

/// <summary>A change of a key.</summary>
/// <typeparam name="T">Type of the value.</typeparam>
/// <param name="Key">The key.</param>
/// <param name="IsDeleted">Whether the key was deleted. The change then has no value.</param>
/// <param name="Value">The new value.</param>
/// <param name="Version">The new version. All changes of a transaction have the same.</param>
/// <param name="PreviousVersion">The version that it replaced; null when the key did not exist.</param>
/// <param name="ExpiresAt">When the key disappears; null for never.</param>
/// <param name="Cursor">Where <see cref="Keyspace{T}.WatchAsync"/> can continue after this change.</param>
public sealed record Change<T>(
    Key Key,
    bool IsDeleted,
    T? Value,
    string Version,
    string? PreviousVersion,
    DateTimeOffset? ExpiresAt,
    string Cursor
)
{
    /// <summary>
    /// Whether the key disappeared because it expired. <see cref="IsDeleted"/> is then true, and <see cref="Version"/>
    /// is the moment of the expiry.
    /// </summary>
    public bool IsExpired { get; init; }

    /// <inheritdoc cref="Entry{T}.LeaseDigest"/>
    public string? LeaseDigest { get; init; }
}
