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
    /// <summary>What a storage of GrainDb has wins, also an empty log, because the grain has moved there.</summary>
    /// <exception cref="InvalidDataException">The grain has a state, and no events.</exception>
    public async Task<List<TEvent>> ReadAsync()
    {
        foreach (var storage in storages.OrderBy(each => each is not GrainDbGrainStorage))
        {
            if (await ReadAsync(storage) is not { } log)
                continue;
            if (log.Count > 0)
                copies.Add(grain, className);
            return log;
        }

        return [];
    }

    /// <summary>Some serializers refuse to read a state as a log, and others give an empty log.</summary>
    private async Task<List<TEvent>?> ReadAsync(IGrainStorage storage)
    {
        LogStateWithMetaData<TEvent>? stored;
        try
        {
            stored = await StateMigration.PeekAsync<LogStateWithMetaData<TEvent>>(storage, grain, className);
        }
        catch (Exception exception) when (IsOfSerializer(exception))
        {
            if (await HasStateAsync(storage))
                throw NoLog(exception);
            throw;
        }

        // Only the version tells a cleared log from a state.
        if (stored is { Log: null or [] } && await HasStateAsync(storage))
            throw NoLog(cause: null);
        return stored?.Log;
    }

    private async Task<bool> HasStateAsync(IGrainStorage storage)
    {
        try
        {
            return await StateMigration.PeekAsync<GrainStateWithMetaData<TView>>(storage, grain, className)
                is { GlobalVersion: > 0 };
        }
        catch (Exception exception) when (IsOfSerializer(exception))
        {
            return false;
        }
    }

    private static bool IsOfSerializer(Exception exception) =>
        exception.GetBaseException()
            is Newtonsoft.Json.JsonException
                or Orleans.Serialization.SerializerException
                or InvalidCastException;

    private InvalidDataException NoLog(Exception? cause) =>
        new(
            $"It does not begin empty, because StateStorage has stored its state '{className}', which has no events. "
                + "Give the class a [LogConsistencyProvider] of that kind.",
            cause
        );
}
