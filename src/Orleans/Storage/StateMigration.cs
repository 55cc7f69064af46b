using GrainDb.Client;
using GrainDb.Providers.Rows;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization.Serializers;
using Orleans.Storage;

namespace GrainDb.Providers.Storage;

/// <summary>
/// Reads a state's row, and first copies it from the old storage if there is one. That is never written.
/// </summary>
internal sealed class StateMigration(
    StateFormat states,
    UniqueStates unique,
    IGrainStorage? old,
    bool checksCopies,
    IServiceProvider host
) : IGrainStateMigration
{
    public const string KeepSerializer =
        "Set the option GrainStorageSerializer to that of the old storage, but only if this provider has stored "
        + "nothing yet, because one serializer cannot read what another has written.";

    private const int CopiesAtOnce = 16;

    public bool IsOn => old is not null;

    private IGrainStorage? Old => old;

    public ValueTask<Row?> ReadAsync<T>(GrainId grain, string stateName, CancellationToken cancellationToken) =>
        ReadAsync<T>(grain, stateName, isByGrain: true, cancellationToken);

    /// <summary>Reads a state without copying it, so it may have any size. Returns null if there is none.</summary>
    public static async Task<T?> PeekAsync<T>(IGrainStorage? storage, GrainId grain, string stateName)
        where T : class, new()
    {
        if (storage is GrainDbGrainStorage { Format: var format, Migration: var migration })
        {
            if (await format.Table.GetAsync(format.KeyOf(grain, stateName), CancellationToken.None) is { } row)
                return StateFormat.IsState(row.Value) ? format.Decode<T>(row.Value) : new();
            return await PeekAsync<T>(migration.Old, grain, stateName);
        }

        var state = new GrainState<T>(new());
        await (storage?.ReadStateAsync(stateName, grain, state) ?? Task.CompletedTask);

        // Not every provider sets RecordExists.
        return state.RecordExists || !string.IsNullOrEmpty(state.ETag) ? state.State : null;
    }

    private async ValueTask<Row?> ReadAsync<T>(
        GrainId grain,
        string stateName,
        bool isByGrain,
        CancellationToken cancellationToken
    )
    {
        try
        {
            var row = await states.Table.GetAsync(states.KeyOf(grain, stateName), cancellationToken);
            if (row is not null || old is null)
                return row;
            row = await CopyOneAsync<T>(grain, stateName, cancellationToken);
            if (row is not null && isByGrain)
                host.GetRequiredService<LateCopies>().Add(grain, stateName);
            return row;
        }
        catch (GrainDbStorageException exception)
        {
            throw exception.About(StateFormat.Describe(stateName, grain));
        }
    }

    private async Task<Row?> CopyOneAsync<T>(GrainId grain, string stateName, CancellationToken cancellationToken)
    {
        var state = new GrainState<T>(host.GetRequiredService<IActivatorProvider>().GetActivator<T>().Create());
        await old!.ReadStateAsync(stateName, grain, state).WaitAsync(cancellationToken);
        if (!state.RecordExists)
            return null;

        var (key, value) = (states.KeyOf(grain, stateName), states.Encode(state.State));
        if (checksCopies && states.FindLoss(state.State, value, StoredAs.Copy) is { } loss)
            throw new OrleansException(
                $"{StateFormat.Describe(stateName, grain)} is not copied. {loss} {KeepSerializer}"
            );
        try
        {
            return await AddAsync<T>(key, value, cancellationToken);
        }
        catch (GrainDbStorageException exception) when (exception.IsTooLarge && Subscriptions.Are(state.State))
        {
            return await AddAsync<T>(key, states.EncodeSmallest(state.State), cancellationToken);
        }
    }

    private async Task<Row?> AddAsync<T>(string key, Blob value, CancellationToken cancellationToken)
    {
        var table = states.Table;
        try
        {
            return
                await unique.AddCopyAsync<T>(table.Put(key, value, RowVersion.Absent), cancellationToken) is { } version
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
                if (!IsKnown(grain.Type))
                    throw new ArgumentException(
                        $"No running silo has the grain type '{grain.Type}' of {grain}, so no grain would find the "
                            + "copy. Take the id from a grain reference, with GetGrainId.",
                        nameof(grainIds)
                    );
                if (StateFormat.IsState((await ReadAsync<T>(grain, stateName, isByGrain: false, token))?.Value))
                    Interlocked.Increment(ref found);
            }
        );
        return found;
    }

    /// <summary>The tables of ADO.NET have no grain type, so they answer for any.</summary>
    private bool IsKnown(GrainType type)
    {
        var name = GenericGrainType.TryParse(type, out var generic)
            ? generic.GetUnconstructedGrainType().GrainType
            : type;
        return host.GetRequiredService<IClusterManifestProvider>()
            .Current.AllGrainManifests.Any(silo => silo.Grains.ContainsKey(name));
    }
}
