using System.Collections.Concurrent;
using GrainDb.Client;
using Microsoft.Extensions.Logging;

namespace GrainDb.Providers.Storage;

/// <summary>
/// Reads some states back before they are stored. It refuses one that cannot be read at all, because its grain would
/// never be activated again. It warns once of each type that comes back changed, as with an <c>int</c> in an
/// <c>object</c>.
/// </summary>
/// <remarks>
/// A difference gets only a warning, because a refusal of one write in a thousand would protect nothing.
/// </remarks>
internal sealed partial class ReadBackCheck(StateFormat states, ILogger logger)
{
    /// <summary>
    /// A check costs more than the write. Some losses show only with certain values, so it never ends.
    /// </summary>
    public const int FirstWrites = 32;
    public const int LaterOneIn = 1024;

    private readonly ConcurrentDictionary<Type, Writes> _byType = new();

    public static NotSupportedException Unreadable(Exception cause) =>
        new($"The serializer cannot read it back: {cause.Message} {cause.InnerException?.Message}".TrimEnd(), cause);

    /// <summary>Call it before the grain can change the state again.</summary>
    /// <exception cref="NotSupportedException">The serializer cannot read the state.</exception>
    public void Sample<T>(string stateName, GrainId grain, T state, Blob value)
    {
        var writes = _byType.GetOrAdd(typeof(T), static _ => new());
        if (!IsDue(writes) || state is null || Subscriptions.Are(state))
            return;

        T? restored;
        try
        {
            restored = states.Own is { } own ? own.ReadWhole<T>(value.Bytes) : states.Decode<T>(value);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            Volatile.Write(ref writes.WasUnreadable, true);
            throw Unreadable(exception);
        }

        if (
            !Volatile.Read(ref writes.IsReported)
            && StateFormat.FindLoss(state, () => restored, StoredAs.Copy) is { } loss
            && !Interlocked.Exchange(ref writes.IsReported, true)
        )
            LogLoss(logger, StateFormat.Describe(stateName, grain), loss);
    }

    [LoggerMessage(
        9703,
        LogLevel.Warning,
        "{State} will come back changed. {Loss} Give the member an [Id] and its real type. Choose another "
            + "GrainStorageSerializer only for a storage that has no states yet, because it could not read them. "
            + "This is logged once for each type of state"
    )]
    private static partial void LogLoss(ILogger logger, string state, string loss);

    /// <summary>
    /// What cannot be read is mostly a class, so a write that may have brought a new one is checked too.
    /// </summary>
    private bool IsDue(Writes writes)
    {
        var number = Interlocked.Increment(ref writes.Count);
        var classes = states.Own?.ClassesSeen ?? 0;
        return Interlocked.Exchange(ref writes.ClassesSeen, classes) != classes
            || number <= FirstWrites
            || number % LaterOneIn == 0
            || Volatile.Read(ref writes.WasUnreadable);
    }

    private sealed class Writes
    {
        public long Count;
        public int ClassesSeen;
        public bool IsReported;

        /// <summary>From then on each write is checked, or a repetition of the refused one would be stored.</summary>
        public bool WasUnreadable;
    }
}
