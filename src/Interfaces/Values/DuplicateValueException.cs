// In a namespace of its own, because programs import the others beside the client's class of this name.
namespace GrainDb.Interfaces.Values;

/// <summary>
/// A write in a silo was refused, because another key has a value that <c>WithUnique</c> declares unique. It had no
/// effect, and neither had the rest of its transaction. It also reaches the caller of a grain.
/// </summary>
/// <param name="name">The name of the rule.</param>
/// <param name="owner">The key that has the value.</param>
/// <param name="message">What was wrong, for a person.</param>
[GenerateSerializer, Alias("graindb.duplicate-value-exception")]
public sealed class DuplicateValueException(string name, string owner, string message) : Exception(message)
{
    /// <summary>The name of the rule, such as <c>email</c>.</summary>
    [Id(0)]
    public string Name { get; } = name;

    /// <summary>The key that has the value, or that the same refused write would have given it.</summary>
    [Id(1)]
    public string Owner { get; } = owner;

    /// <summary>
    /// The key whose put was refused. In a write of several keys, it tells which one to leave out. Null if the
    /// exception comes from a silo of 0.6.0.
    /// </summary>
    [Id(2)]
    public string? Key { get; init; }
}
