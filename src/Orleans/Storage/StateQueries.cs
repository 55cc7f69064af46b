using System.Collections.Concurrent;
using System.Linq.Expressions;
using System.Security.Cryptography;
using System.Text;
using GrainDb.Client;
using GrainDb.Client.Core.Queries;
using GrainDb.Client.Core.Values;
using GrainDb.Providers.Rows;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Providers;
using Orleans.Serialization.Serializers;

namespace GrainDb.Providers.Storage;

internal sealed class StateQueries(
    StateFormat states,
    IServiceProvider services,
    string storage = ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME
) : IGrainStateQueries
{
    private readonly ConcurrentDictionary<Type, ValueShape?> _shapes = new();
    private readonly ConcurrentDictionary<GrainType, DeclaredState[]> _declared = new();

    public StateQuery<TState> Query<TGrain, TState>(string stateName)
        where TGrain : IAddressable
    {
        var type = GrainTypeOf<TGrain>();
        var keys = KeysOf<TState>(type, stateName);
        var prefixLength = states.PrefixOf(type).Length;
        return new(
            new(
                keys,
                ShapeOf<TState>(),
                (text, token) => ReadMatchesAsync(text, ToState, token),
                new((text, token) => ReadMatchesAsync(text, KeyOf, token), GetMatchAsync),
                new(this, keyspace: "", found => ($"the grain {found.Id}", found.State))
            )
        );

        StoredState<TState> ToState(Row row) =>
            new()
            {
                Id = RowKey.ReadPart(row.Key[prefixLength..^keys.Suffix.Length]) is { } key
                    ? new(type, new IdSpan(key))
                    : default,
                State = Decode<TState>(row),
                ETag = row.Version,
            };

        static ReadOnlyMemory<byte> KeyOf(Row row) => Encoding.UTF8.GetBytes(row.Key);

        async Task<StoredState<TState>?> GetMatchAsync(
            ReadOnlyMemory<byte> key,
            string asOf,
            CancellationToken cancellationToken
        ) =>
            await states.Table.GetAsync(Encoding.UTF8.GetString(key.Span), asOf, cancellationToken) is { } row
                ? ToState(row)
                : null;

        async Task<FoundPage<TItem>> ReadMatchesAsync<TItem>(
            QueryText text,
            Converter<Row, TItem> convert,
            CancellationToken cancellationToken
        )
        {
            try
            {
                var page = await ReadAsync(typeof(TState), text, convert, cancellationToken);
                if (text.Cursor is null && page is { Items: [], Examined: 0, Index: null })
                    await RefuseMisspeltAsync<TState>(type, stateName, cancellationToken);
                return page;
            }
            catch (GrainDbStorageException refusal) when (Rewrite(refusal, text) is { } message)
            {
                throw new GrainDbStorageException(refusal.Code, refusal.Outcome, message);
            }
        }

        string? Rewrite(GrainDbStorageException refusal, QueryText text) =>
            RefusalText.Rewrite(
                refusal.Code,
                refusal.Message,
                text,
                ShapeOf<TState>(),
                $"CreateIndexAsync<{ValueJson.NameOf(typeof(TGrain))}, {ValueJson.NameOf(typeof(TState))}>",
                RefusalText.Quote(stateName)
            );
    }

    public Task CreateIndexAsync<TGrain, TState>(
        string name,
        string stateName,
        IReadOnlyList<Expression<Func<TState, object?>>> fields,
        CancellationToken cancellationToken = default
    )
        where TGrain : IAddressable
    {
        var (keys, shape) = (KeysOf<TState>(GrainTypeOf<TGrain>(), stateName), ShapeOf<TState>());
        var index = IndexName(name);
        return keys.BuildIndexAsync(
            fields,
            shape,
            definition => states.Table.BuildIndexAsync(index, definition, cancellationToken),
            refusal => refusal is GrainDbStorageException { Code: "index_exists" }
        );
    }

    public Task DeleteIndexAsync(string name, CancellationToken cancellationToken = default) =>
        states.Table.DeleteIndexAsync(IndexName(name), cancellationToken);

    public Task<StoredState<TState>?> GetByUniqueAsync<TState>(
        string name,
        IReadOnlyList<object?> fields,
        CancellationToken cancellationToken = default
    ) => services.GetRequiredKeyedService<UniqueStates>(storage).FindAsync<TState>(name, fields, cancellationToken);

    public Task<IReadOnlyList<(GrainId Grain, GrainId Owner)>> VerifyUniqueAsync(
        string name,
        CancellationToken cancellationToken = default
    ) => services.GetRequiredKeyedService<UniqueStates>(storage).VerifyAsync(name, cancellationToken);

    /// <summary>Queries see only JSON, so states that are stored in another form need a plain scan.</summary>
    private async Task<FoundPage<TItem>> ReadAsync<TItem>(
        Type state,
        QueryText text,
        Converter<Row, TItem> convert,
        CancellationToken cancellationToken
    )
    {
        var prefix = Encoding.UTF8.GetString(text.Prefix.Span);
        if (states.StoresAsJson(state))
        {
            var found = await states.Table.QueryAsync(prefix, text.ToBody(), cancellationToken);
            return found.With(found.Items.Where(IsMatch).Select(row => convert(row)));
        }

        var range = text.LeavesSnapshot ? KeyRange.Prefix(prefix).WithoutSnapshot() : KeyRange.Prefix(prefix);
        var page = await states.Table.ScanPageAsync(range, text.Limit!.Value, text.Cursor, cancellationToken);
        var rows = page.Rows.Where(IsMatch).ToList();
        return new(text.CountOnly ? [] : rows.ConvertAll(convert), rows.Count, page.Cursor, page.Snapshot)
        {
            Examined = rows.Count,
        };

        bool IsMatch(Row row) => row.Key.AsSpan(prefix.Length).EndsWith(text.Suffix) && StateFormat.IsState(row.Value);
    }

    /// <summary>
    /// Rows can have a former name. So a name is only wrong if none has it, and a like state has rows.
    /// </summary>
    private async Task RefuseMisspeltAsync<TState>(
        GrainType type,
        string stateName,
        CancellationToken cancellationToken
    )
    {
        var declared = StatesOf(type);
        if (
            !Array.Exists(declared, each => each.Name == stateName)
            && Array.Find(declared, each => each.Storage == storage && each.IsStoredAs(typeof(TState))) is { } like
            && await HasRowsAsync(like.Name)
            && !await HasRowsAsync(stateName)
        )
            throw new ArgumentException(
                $"Grains of the type {type} have no state '{stateName}'. Their {like.StoredType} is '{like.Name}'.",
                nameof(stateName)
            );

        async Task<bool> HasRowsAsync(string name) =>
            await new QueryRun<Row>(KeysOf<TState>(type, name), shape: null, (text, token) =>
                ReadAsync(typeof(TState), text, row => row, token)
            ).FirstOrDefaultAsync(cancellationToken)
                is not null;
    }

    private ValueShape? ShapeOf<TState>() =>
        _shapes.GetOrAdd(typeof(TState), static (_, format) => format.ShapeOf<TState>(), states);

    /// <summary>Empty if this silo does not have the class, or if the class makes its states by a factory.</summary>
    private DeclaredState[] StatesOf(GrainType type) =>
        _declared.GetOrAdd(
            type,
            static (key, host) =>
                host.GetService<GrainClassMap>() is { } classes && classes.TryGetGrainClass(key, out var grain)
                    ? [.. DeclaredState.AllOf(grain)]
                    : [],
            services
        );

    private TState Decode<TState>(Row row)
    {
        try
        {
            return states.Decode<TState>(row.Value)
                ?? services.GetRequiredService<IActivatorProvider>().GetActivator<TState>().Create();
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            throw new FormatException(
                $"The state in the row '{row.Key}' cannot be read: {exception.Message}",
                exception
            );
        }
    }

    private QueryText KeysOf<TState>(GrainType type, string stateName)
    {
        ArgumentNullException.ThrowIfNull(stateName);
        var named = Array.FindAll(StatesOf(type), each => each.Name == stateName);
        if (
            named is [var first, ..]
            && !Array.Exists(named, each => each.Storage == storage && each.IsStoredAs(typeof(TState)))
        )
            throw new ArgumentException(
                $"Grains of the type {type} keep the state '{stateName}' as {first.StoredType} in the storage "
                    + $"'{first.Storage}'. Query that type, with the IGrainStateQueries that has this storage's key.",
                nameof(stateName)
            );
        return new(Encoding.UTF8.GetBytes(states.PrefixOf(type)), $"/{RowKey.Part(stateName)}");
    }

    private GrainType GrainTypeOf<TGrain>() => GrainTypeOf(typeof(TGrain), services);

    public static GrainType GrainTypeOf(Type grain, IServiceProvider host) =>
        grain.IsInterface
            ? host.GetRequiredService<GrainInterfaceTypeToGrainTypeResolver>()
                .GetGrainType(host.GetRequiredService<GrainInterfaceTypeResolver>().GetGrainInterfaceType(grain))
            : host.GetRequiredService<GrainTypeResolver>().GetGrainType(grain);

    /// <summary>Applications can share a keyspace.</summary>
    private string IndexName(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return $"{name}.{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(states.Table.Root)), 0, 4)}";
    }
}
