namespace GrainDb.Client;

/// <summary>Special values for the <c>ttl</c> of a put.</summary>
public static class Ttl
{
    /// <summary>
    /// The new value of a strong key expires exactly when the old one does. It never expires if the old one does not,
    /// or if the key does not exist.
    /// </summary>
    public static readonly TimeSpan Keep = TimeSpan.MinValue;

    internal static string Format(TimeSpan ttl) => ttl == Keep ? "keep" : Core.Durations.Format(ttl);
}
