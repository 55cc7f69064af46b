using GrainDb.Providers.Storage;
using Orleans.EventSourcing.LogStorage;
using Orleans.EventSourcing.StateStorage;
using Orleans.Storage;

namespace GrainDb.Providers.Views;

/// <summary>What Orleans' own providers have stored of a journaled grain. Both use the name of its class.</summary>
internal sealed class OldLog<TView, TEvent>(
    GrainId grain,
    string className,
    IGrainStorage[] storages,
    LateCopies copies
)
    where TView : class, new()
    where TEvent : class
{
    /// <summary>If two storages have a log, one is a copy that may have grown since.</summary>
    /// <exception cref="InvalidDataException">The grain has a state, and no events.</exception>
    public async Task<List<TEvent>> ReadAsync()
    {
        List<TEvent> longest = [];
        foreach (var storage in storages)
        {
            if (await ReadAsync(storage) is { } log && log.Count > longest.Count)
                longest = log;
        }

        if (longest.Count > 0)
            copies.Add(grain, className);
        return longest;
    }

    /// <summary>Some serializers refuse to read a state as a log, and others give an empty log.</summary>
    private async Task<List<TEvent>?> ReadAsync(IGrainStorage storage)
    {
        LogStateWithMetaData<TEvent>? stored;
        try
        {
            stored = await StateMigration.PeekAsync<LogStateWithMetaData<TEvent>>(storage, grain, className);
        }
        catch (Exception exception) when (exception is not GrainDbStorageException)
        {
            throw NoLog($"cannot be read as a log ({exception.Message})", exception);
        }

        // Only the version tells a cleared log from a state.
        if (stored is { Log: null or [] } && await HasStateAsync(storage))
            throw NoLog("is a state without events", cause: null);
        return stored?.Log;
    }

    private async Task<bool> HasStateAsync(IGrainStorage storage)
    {
        try
        {
            return await StateMigration.PeekAsync<GrainStateWithMetaData<TView>>(storage, grain, className)
                is { GlobalVersion: > 0 };
        }
        catch (Exception exception)
            when (exception.GetBaseException()
                    is Newtonsoft.Json.JsonException
                        or Orleans.Serialization.SerializerException
                        or InvalidCastException
            )
        {
            return false;
        }
    }

    private InvalidDataException NoLog(string problem, Exception? cause) =>
        new(
            $"It does not begin empty, because '{className}' in its grain storage {problem}. If StateStorage has "
                + "written that, give the class a [LogConsistencyProvider] of that kind.",
            cause
        );
}
