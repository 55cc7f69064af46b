namespace GrainDb.Providers;

/// <summary>
/// The write of a state was refused, because another grain has a value that
/// <see cref="GrainDbStorageOptions.AddUnique"/> declares unique. Nothing was stored, and the grain stays active. Its
/// <c>State</c> still has the refused value, so undo the change or read the state again. After a write that also
/// publishes, only reading it will do. The exception also reaches the grain's caller.
/// </summary>
/// <param name="name">The name of the rule.</param>
/// <param name="owner">The grain that has the value.</param>
/// <param name="message">What was wrong, for a person.</param>
[GenerateSerializer, Alias("graindb.duplicate-state-exception")]
public sealed class DuplicateStateException(string name, GrainId owner, string message) : OrleansException(message)
{
    /// <summary>The name of the rule, such as <c>email</c>.</summary>
    [Id(0)]
    public string Name { get; } = name;

    /// <summary>The grain that has the value; the default if its key has more than 1 000 bytes.</summary>
    [Id(1)]
    public GrainId Owner { get; } = owner;

    /// <summary>
    /// The grain whose write was refused; the default <see cref="GrainId"/> if its key has more than 1 000 bytes. Null
    /// if the exception comes from a silo of 0.6.0.
    /// </summary>
    [Id(2)]
    public GrainId? Grain { get; init; }
}
