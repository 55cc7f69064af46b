using System.Linq.Expressions;
using System.Security.Cryptography;
using System.Text;
using GrainDb.Providers.Rows;
using GrainDb.Shared.Queries;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Serialization.Serializers;

namespace GrainDb.Providers.Storage;

internal sealed class StateQueries(StateFormat states, IServiceProvider services) : IGrainStateQueries
{
    public StateQuery<TState> Query<TGrain, TState>(string stateName)
        where TGrain : IAddressable
    {
        var type = GrainTypeOf<TGrain>();
        return new(
            new(KeysOf(type, stateName), states.ShapeOf<TState>(), (text, cancellationToken) =>
                ReadAsync<TState>(type, text, cancellationToken)
            )
        );
    }

    public Task CreateIndexAsync<TGrain, TState>(
        string name,
        string stateName,
        IReadOnlyList<Expression<Func<TState, object?>>> fields,
        CancellationToken cancellationToken = default
    )
        where TGrain : IAddressable =>
        states.Table.BuildIndexAsync(
            IndexName(name),
            KeysOf(GrainTypeOf<TGrain>(), stateName).ToIndex(fields, states.ShapeOf<TState>()),
            cancellationToken
        );

    public Task DeleteIndexAsync(string name, CancellationToken cancellationToken = default) =>
        states.Table.DeleteIndexAsync(IndexName(name), cancellationToken);

    /// <summary>Queries see only JSON, so the states of another serializer need a plain scan.</summary>
    private async Task<FoundPage<StoredState<TState>>> ReadAsync<TState>(
        GrainType type,
        QueryText text,
        CancellationToken cancellationToken
    )
    {
        var prefix = Encoding.UTF8.GetString(text.Prefix.Span);
        var page = await (
            states.IsJson
                ? states.Table.QueryAsync(text.ToBody(), cancellationToken)
                : states.Table.ScanPageAsync(prefix, text.Limit!.Value, text.Cursor, cancellationToken)
        );
        var rows = page
            .Rows.Where(row => row.Key.AsSpan(prefix.Length).EndsWith(text.Suffix) && StateFormat.IsState(row.Value))
            .ToList();
        return new(
            text.CountOnly ? [] : rows.ConvertAll(ToState),
            states.IsJson ? page.Count : rows.Count,
            page.Cursor,
            page.Snapshot
        );

        StoredState<TState> ToState(Row row) =>
            new()
            {
                Id = RowKey.ReadPart(row.Key[prefix.Length..^text.Suffix.Length]) is { } key
                    ? new(type, new IdSpan(key))
                    : default,
                State = Decode<TState>(row),
                ETag = row.Version,
            };
    }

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

    private QueryText KeysOf(GrainType type, string stateName)
    {
        ArgumentNullException.ThrowIfNull(stateName);
        return new(
            Encoding.UTF8.GetBytes($"{states.Table.Root}{RowKey.Part(type.AsSpan())}/"),
            $"/{RowKey.Part(stateName)}"
        );
    }

    private GrainType GrainTypeOf<TGrain>() =>
        typeof(TGrain).IsInterface
            ? services
                .GetRequiredService<GrainInterfaceTypeToGrainTypeResolver>()
                .GetGrainType(
                    services.GetRequiredService<GrainInterfaceTypeResolver>().GetGrainInterfaceType(typeof(TGrain))
                )
            : services.GetRequiredService<GrainTypeResolver>().GetGrainType(typeof(TGrain));

    /// <summary>Applications can share a keyspace.</summary>
    private string IndexName(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return $"{name}.{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(states.Table.Root)), 0, 4)}";
    }
}
