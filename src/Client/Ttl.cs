namespace GrainDb.Client;

/// <summary>Special values for the <c>ttl</c> of a put.</summary>
public static class Ttl
{
    /// <summary>
    /// The new value of a strong key expires exactly when the old one does. It never expires if the old one does not,
    /// or if the key does not exist.
    /// </summary>
    public static readonly TimeSpan Keep = TimeSpan.MinValue;

    /// <summary>
    /// The key stays until it is deleted. An update needs this to take away an expiry or a lease, which it never does
    /// unasked.
    /// </summary>
    public static readonly TimeSpan Never = TimeSpan.MinValue + TimeSpan.FromTicks(1);

    /// <summary>A put that reaches the database without a <c>ttl</c> never expires.</summary>
    internal static TimeSpan? ToSent(TimeSpan? ttl) => ttl == Never ? null : ttl;

    internal static string Format(TimeSpan ttl) => ttl == Keep ? "keep" : Core.Durations.Format(ttl);
}
