using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Eventual;

/// <summary>A write that a replica carried out on itself, durably.</summary>
/// <param name="Failure">Why it failed; then the rest has no meaning.</param>
/// <param name="State">The key's encoded state.</param>
/// <param name="Dot">The name of the write.</param>
/// <param name="Existed">Whether a value could be read here before.</param>
/// <param name="Epoch">The replica's epoch.</param>
internal sealed record LocalWrite(
    Failure? Failure,
    ReadOnlyMemory<byte> State,
    Dot Dot,
    Timestamp Timestamp,
    bool Existed,
    long Epoch
)
{
    /// <summary>What the writer has seen.</summary>
    public ReadOnlyMemory<byte> Context { get; init; }

    /// <summary>In a load: the states of all its keys. The other members are those of its last put.</summary>
    public KeyState[]? Loaded { get; init; }

    /// <summary>The stored result of a write with an idempotency key; null for others.</summary>
    public RequestResult? Request { get; init; }

    /// <summary>
    /// Whether this repeats an earlier write. The result is the earlier one, with the current state, which is empty if
    /// all replicas have forgotten it.
    /// </summary>
    public bool IsRepeated { get; init; }
}
