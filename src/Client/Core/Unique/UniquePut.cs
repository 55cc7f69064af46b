namespace GrainDb.Client.Core.Unique;

/// <summary>That a key has, or wants, the value for which a reservation stands.</summary>
internal readonly record struct UniqueValue(UniqueRule Rule, RawKey Key, RawKey Reservation);

/// <summary>A put whose value needs at least one reservation.</summary>
internal sealed record UniquePut(RawKey Key, IReadOnlyList<UniqueValue> Values)
{
    /// <summary>As <see cref="Expected"/>: the key must not exist.</summary>
    public const string Absent = "";

    /// <summary>The caller's condition: a version, or <see cref="Absent"/>; null for none.</summary>
    public string? Expected { get; init; }

    /// <summary>The key as the caller has just read it, which saves the first read.</summary>
    public RawRow? Found { get; init; }

    /// <summary>
    /// Whether it is sent as a conditional put if it writes no reservation. Its range then tests the condition at the
    /// very timestamp of the write. A put with a lease is not plain, because the database runs it as a transaction.
    /// </summary>
    public bool IsPlain { get; init; }

    /// <summary>Returns null if the value reserves nothing, so that an ordinary write stores it.</summary>
    public static UniquePut? Of(UniqueRule[] rules, RawKey key, RawValue value)
    {
        List<UniqueValue> values = [];
        foreach (var rule in rules)
        {
            if (rule.Covers(key) && rule.ReservationOf(key, value) is { } reservation)
                values.Add(new(rule, key, reservation));
        }

        return values.Count > 0 ? new(key, values) : null;
    }

    /// <summary>Whether a key's version, which is null if it does not exist, meets a caller's condition.</summary>
    public static bool IsExpected(string? version, string expected) =>
        string.Equals(expected, version ?? Absent, StringComparison.OrdinalIgnoreCase);

    public bool Allows(RawRow? found) => Expected is null || IsExpected(found?.Version, Expected);

    /// <summary>The values that the key has already, and cannot lose while it has the version that was found.</summary>
    public IReadOnlyList<UniqueValue> KeptBy(RawRow? found)
    {
        if (found is null)
            return [];
        var kept = Values.Where(value => IsIn(found, value)).ToList();

        // An expiry makes no version. So between a transaction's check and its commit the key could expire, and lose
        // its value to another key. Only a write of the reservation would conflict with that one's.
        return found.Expires && !(IsPlain && kept.Count == Values.Count) ? [] : kept;
    }

    private static bool IsIn(RawRow found, UniqueValue value)
    {
        try
        {
            return value.Rule.ReservationOf(value.Key, found.Value) == value.Reservation;
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            return false; // a put must be able to replace what the rule cannot read, and reserving is always safe
        }
    }
}
