using GrainDb.Interfaces.Keys;

namespace GrainDb.Server;

/// <summary>A key with its value, as a read found them.</summary>
/// <typeparam name="T">Type of the value.</typeparam>
public sealed class LocalEntry<T>
{
    internal LocalEntry(string key, T value, Timestamp version, Timestamp expiresAt, string? leaseDigest)
    {
        (Key, Value, Version, LeaseDigest) = (key, value, version, leaseDigest);
        ExpiresAt = expiresAt.IsZero ? null : expiresAt.ToTime();
    }

    /// <summary>The key.</summary>
    public string Key { get; }

    /// <summary>The value. It is a copy, so changing it changes nothing in the database.</summary>
    public T Value { get; }

    /// <summary>
    /// The version, for <see cref="LocalKeyspace{T}.TryUpdateAsync"/>. Zero for a value that the reading transaction
    /// wrote itself.
    /// </summary>
    public Timestamp Version { get; }

    /// <summary>
    /// When the key disappears. Null for never, and for a <c>ttl</c> that the reading transaction gave itself, which
    /// counts from the commit.
    /// </summary>
    public DateTimeOffset? ExpiresAt { get; }

    /// <summary>The digest of the lease with which the value was put; null for none. It is no id.</summary>
    public string? LeaseDigest { get; }
}
