using GrainDb.Interfaces.Keys;

namespace GrainDb.Interfaces.Eventual;

/// <summary>
/// Decodes the states in results of <see cref="IEventualStore"/>. Only the node that answers the client does this.
/// </summary>
public interface IEventualStates
{
    /// <summary>Decodes a state.</summary>
    /// <param name="policy">The keyspace's conflict policy.</param>
    /// <param name="state">The encoded state; empty for a key without one.</param>
    /// <param name="now">Leaves out values that have expired by this time.</param>
    /// <exception cref="InvalidDataException">The bytes are not a state under this policy.</exception>
    EventualContent Read(ConflictPolicy policy, ReadOnlyMemory<byte> state, Timestamp now);

    /// <summary>
    /// Checks a context that a client sent. Returns what is wrong; null when it is valid for a write of the key.
    /// </summary>
    string? ProblemOf(ReadOnlyMemory<byte> context, ReadOnlyMemory<byte> key);
}
