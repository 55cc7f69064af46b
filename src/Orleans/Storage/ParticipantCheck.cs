using System.Collections.Concurrent;
using GrainDb.Client;

namespace GrainDb.Providers.Storage;

/// <summary>
/// Refuses the participants of <see cref="TransactionRecords"/> if the serializer loses them, because a crash would
/// then leave a transaction half done. It looks at the first write of each type that has a participant, which a sample
/// could miss.
/// </summary>
internal sealed class ParticipantCheck(StateFormat states)
{
    private readonly ConcurrentDictionary<Type, bool> _sound = new();

    /// <exception cref="NotSupportedException">The state has participants, and they would not come back.</exception>
    public void Require<T>(T state, Blob value)
    {
        if (
            !TransactionRecords.Is<T>()
            || _sound.ContainsKey(typeof(T))
            || TransactionRecords.ParticipantsOf(state) is not { Count: > 0 } written
        )
            return;

        HashSet<object> restored;
        try
        {
            restored = TransactionRecords.ParticipantsOf(states.Decode<T>(value));
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            throw ReadBackCheck.Unreadable(exception);
        }

        if (!written.SetEquals(restored))
            throw new NotSupportedException(
                $"The serializer {states.SerializerName} does not restore the participants of Orleans' transactions, "
                    + "so a crash could leave a transaction half done. Let it restore Orleans' ParticipantId, or use "
                    + "one of Orleans' own."
            );
        _sound[typeof(T)] = true;
    }
}
