using GrainDb.Client.Core.Backend;

namespace GrainDb.Client.Core.Transactions;

/// <summary>
/// What ends a key that an update has read. A put replaces the expiry and the lease too, so an update that names
/// neither would make a session or a lock last for ever. Keeping an expiry unasked would be as wrong, because it
/// deletes a key that the caller meant to stay. So the caller must choose.
/// </summary>
internal readonly record struct KeyLifetime(bool Expires, bool HasLease)
{
    public static KeyLifetime Of(StoredRow row) => new(row.ExpiresAt is not null, row.LeaseDigest is not null);

    /// <summary>Whether a put with these arguments says what becomes of any expiry and any lease.</summary>
    public static bool IsChosen(TimeSpan? ttl, string? lease) =>
        lease is not null || (ttl is not null && ttl != Ttl.Keep);

    /// <summary>
    /// The <c>ttl</c> for the put of <c>UpdateAsync</c>. The caller's time is meant for a new key, so of existing keys
    /// it applies only to one that leaves its lease.
    /// </summary>
    public TimeSpan? TtlOfUpdate(TimeSpan? ttl, string? lease) =>
        (Expires, HasLease) switch
        {
            _ when ttl == Ttl.Never => ttl,
            (true, _) => Ttl.Keep,
            (_, true) when lease is null => ttl,
            _ => null,
        };

    /// <summary>What ends the key after a put without a lease.</summary>
    public KeyLifetime After(TimeSpan? ttl) => ttl == Ttl.Keep ? this : new(ttl > TimeSpan.Zero, HasLease: false);

    /// <exception cref="InvalidOperationException">A put with these arguments would drop it unasked.</exception>
    public void RequireChoice(Key key, TimeSpan? ttl, string? lease)
    {
        if (IsChosen(ttl, lease))
            return;
        if (HasLease)
            throw new InvalidOperationException(
                $"The key {key.Quoted} belongs to a lease, and would stay for ever after this write. To keep it there, "
                    + "update it through With(lease). To take it out, pass a ttl or Ttl.Never."
            );
        if (Expires && ttl is null)
            throw new InvalidOperationException(
                $"The key {key.Quoted} expires, and would stay for ever after this write. "
                    + "Pass Ttl.Keep to keep its expiry, a new ttl, or Ttl.Never."
            );
    }
}
