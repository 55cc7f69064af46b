namespace GrainDb.Client;

/// <summary>
/// A write was refused, because another key has a value that <see cref="Keyspace{T}.WithUnique"/> declares unique. It
/// had no effect, and neither had the rest of its transaction.
/// </summary>
/// <param name="name">The name of the rule.</param>
/// <param name="owner">The key that has the value.</param>
/// <param name="message">What was wrong, for a person.</param>
public sealed class DuplicateValueException(string name, Key owner, string message) : Exception(message)
{
    /// <summary>The name of the rule, such as <c>email</c>.</summary>
    public string Name { get; } = name;

    /// <summary>The key that has the value, or that the same refused write would have given it.</summary>
    public Key Owner { get; } = owner;

    /// <summary>The key whose put was refused. In a write of several keys, it tells which one to leave out.</summary>
    public Key Key { get; init; }
}
