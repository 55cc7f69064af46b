using System.Collections.Concurrent;
using GrainDb.Client;
using Microsoft.Extensions.Logging;

namespace GrainDb.Providers.Storage;

/// <summary>
/// Logs an error if the serializer loses the participants of <see cref="TransactionRecords"/>. It looks at the first
/// write of each type that has a participant, which a sample could miss. It refuses nothing, because that would stop
/// every transaction of a program that works until it crashes.
/// </summary>
internal sealed partial class ParticipantCheck(StateFormat states, ILogger logger)
{
    private readonly ConcurrentDictionary<Type, bool> _areLost = new();

    /// <returns>Whether this write or an earlier one has shown that the type loses its participants.</returns>
    public bool FindsLoss<T>(string stateName, GrainId grain, T state, Blob value)
    {
        if (!TransactionRecords.Is<T>())
            return false;
        if (_areLost.TryGetValue(typeof(T), out var areLost))
            return areLost;
        if (TransactionRecords.ParticipantsOf(state) is not { Count: > 0 } written)
            return false;

        Exception? unreadable = null;
        try
        {
            areLost = !written.SetEquals(TransactionRecords.ParticipantsOf(states.Decode<T>(value)));
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            areLost = true;
            unreadable = exception;
        }

        if (_areLost.TryAdd(typeof(T), areLost) && areLost)
            LogLoss(logger, states.SerializerName, StateFormat.Describe(stateName, grain), unreadable);
        return areLost;
    }

    [LoggerMessage(
        9704,
        LogLevel.Error,
        "The serializer {Serializer} does not restore the participants of Orleans' transactions, so a crash can leave "
            + "a transaction half done. {State} is stored all the same. Let the serializer restore Orleans' "
            + "ParticipantId, or use one of Orleans' own. This is logged once for each type of state"
    )]
    private static partial void LogLoss(ILogger logger, string serializer, string state, Exception? unreadable);
}
