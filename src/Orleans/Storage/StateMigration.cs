using GrainDb.Client;
using GrainDb.Providers.Rows;
using Orleans.Serialization.Serializers;
using Orleans.Storage;

namespace GrainDb.Providers.Storage;

/// <summary>
/// Reads a state's row, and first copies it from the old storage if there is one. That is never written.
/// </summary>
internal sealed class StateMigration(StateFormat states, IGrainStorage? old, IActivatorProvider activators)
    : IGrainStateMigration
{
    private const int CopiesAtOnce = 16;

    public bool IsOn => old is not null;

    public async ValueTask<Row?> ReadAsync<T>(GrainId grain, string stateName, CancellationToken cancellationToken)
    {
        try
        {
            return await ReadOrCopyAsync<T>(grain, stateName, cancellationToken);
        }
        catch (GrainDbStorageException exception)
        {
            throw exception.About(StateFormat.Describe(stateName, grain));
        }
    }

    private async ValueTask<Row?> ReadOrCopyAsync<T>(
        GrainId grain,
        string stateName,
        CancellationToken cancellationToken
    )
    {
        var (table, key) = (states.Table, states.KeyOf(grain, stateName));
        var row = await table.GetAsync(key, cancellationToken);
        if (row is not null || old is null)
            return row;

        var state = new GrainState<T>(activators.GetActivator<T>().Create());
        await old.ReadStateAsync(stateName, grain, state).WaitAsync(cancellationToken);
        if (!state.RecordExists)
            return null;

        var value = states.Encode(state.State);
        try
        {
            return await AddAsync(key, value, cancellationToken);
        }
        catch (GrainDbStorageException exception) when (exception.IsTooLarge && Subscriptions.Are(state.State))
        {
            return await AddAsync(key, StateFormat.Compress(value), cancellationToken);
        }
    }

    private async Task<Row?> AddAsync(string key, Blob value, CancellationToken cancellationToken)
    {
        var table = states.Table;
        try
        {
            return await table.CommitAsync([table.Put(key, value, RowVersion.Absent)], cancellationToken) is { } version
                ? new Row(key, value, version)
                : await table.GetAsync(key, cancellationToken);
        }
        catch (GrainDbStorageException exception)
        {
            throw exception.About($"Its copy has {value.Bytes.Length} bytes");
        }
    }

    public async Task<long> CopyAsync<T>(
        IEnumerable<GrainId> grainIds,
        string stateName,
        CancellationToken cancellationToken = default
    )
    {
        if (!IsOn)
            throw new InvalidOperationException(
                $"This grain storage has no {nameof(GrainDbStorageOptions.MigrateFrom)}."
            );

        long found = 0;
        await Parallel.ForEachAsync(
            grainIds,
            new ParallelOptions { MaxDegreeOfParallelism = CopiesAtOnce, CancellationToken = cancellationToken },
            async (grain, token) =>
            {
                if (StateFormat.IsState((await ReadAsync<T>(grain, stateName, token))?.Value))
                    Interlocked.Increment(ref found);
            }
        );
        return found;
    }
}
