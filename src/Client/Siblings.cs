namespace GrainDb.Client;

/// <summary>
/// The values that a key of an eventual keyspace has: none, one, or several that were written at the same time.
/// </summary>
/// <typeparam name="T">Type of the values.</typeparam>
/// <param name="Values">The values. A keyspace whose policy decides conflicts has at most one.</param>
/// <param name="Context">
/// Stands for these values in the next write of the key, which then replaces them. Null if the key was never written.
/// </param>
public sealed record Siblings<T>(IReadOnlyList<T> Values, string? Context)
{
    /// <summary>When the last of the values disappears; null if one of them never does, or there are none.</summary>
    public DateTimeOffset? ExpiresAt { get; init; }
}
