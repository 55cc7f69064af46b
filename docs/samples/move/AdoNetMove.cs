// The code of docs/moving-from-adonet.md. Copy it into your silo's project.
// Outside a web or worker project, add a using of Microsoft.Extensions.DependencyInjection.
using System.Text;
using GrainDb.Client;
using GrainDb.Providers;
using Microsoft.Extensions.Options;
using Npgsql;
using Orleans.Configuration;
using Orleans.EventSourcing.LogStorage;
using Orleans.Metadata;
using Orleans.Storage;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace GrainDb.Samples;

/// <summary>A row of OrleansStorage. It has no grain type, and keeps a key that looks like hex as numbers.</summary>
public sealed record OldRow(string State, long N0, long N1, string? Text)
{
    public Guid GuidKey => new([.. BitConverter.GetBytes(N0), .. BitConverter.GetBytes(N1)]);

    public static OldRow Of(GrainId grain, string state) =>
        grain.TryGetGuidKey(out var guid, out var text) && guid.ToByteArray() is var bytes
            ? new(state, BitConverter.ToInt64(bytes), BitConverter.ToInt64(bytes, 8), text)
        : grain.TryGetIntegerKey(out var number, out text) ? new(state, 0, number, text)
        : new(state, 0, 0, grain.Key.ToString());
}

/// <param name="silo">The services of a running silo, in which the storage on PostgreSQL has the name "old".</param>
/// <param name="postgres">The old database.</param>
/// <param name="db">The new one.</param>
public sealed class AdoNetMove(IServiceProvider silo, NpgsqlDataSource postgres, GrainDbClient db)
{
    private const string Subscriptions = "PubSubRendezvousGrain";

    private string Service => silo.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId;

    /// <summary>The grains with an old state of that name. String keys that look like hex are left out.</summary>
    /// <param name="state">The state's name.</param>
    /// <param name="containing">Only states with this text, if several grain classes use the name.</param>
    public async Task<List<GrainId>> IdsAsync<TGrainClass>(string state, string containing = "") =>
        [
            .. (await OldRowsAsync(state, containing))
                .Select(KeyOf<TGrainClass>)
                .OfType<IdSpan>()
                .Select(key => new GrainId(TypeOf(typeof(TGrainClass)), key)),
        ];

    /// <summary>Asking for a stream's subscriptions copies them.</summary>
    public async Task CopySubscriptionsAsync()
    {
        var manager = silo.GetRequiredService<IStreamSubscriptionManagerAdmin>()
            .GetStreamSubscriptionManager(StreamSubscriptionManagerType.ExplicitSubscribeOnly);
        foreach (var parts in (await OldRowsAsync(Subscriptions)).Select(row => row.Text!.Split('/', 2)))
            await manager.GetSubscriptions(parts[0], StreamId.Parse(Encoding.UTF8.GetBytes(parts[1])));
    }

    /// <summary>The old rows for which GrainDb has neither a state nor a log.</summary>
    public async Task<List<OldRow>> LeftBehindAsync(params Type[] journaledClasses)
    {
        var left = (await OldRowsAsync(state: null)).ToHashSet();
        await foreach (var (grain, state, _) in NewRowsAsync("orleans-state"))
            left.Remove(OldRow.Of(grain, state));
        foreach (var type in journaledClasses)
        {
            await foreach (var (grain, _, _) in HeadsAsync(type))
                left.Remove(OldRow.Of(grain, type.FullName!));
        }

        return [.. left];
    }

    /// <summary>The keys of the states and logs in GrainDb for which the old table has no row.</summary>
    public async Task<List<string>> NotCopiedBackAsync(params Type[] journaledClasses)
    {
        var (old, classes) = ((await OldRowsAsync(state: null)).ToHashSet(), journaledClasses.ToDictionary(TypeOf));
        List<string> missing = [];
        foreach (
            var keyspace in (await db.ListKeyspacesAsync())
                .Select(each => each.Name)
                .Where(name => name is "orleans-state" or "orleans-events")
        )
        {
            await foreach (var (grain, name, key) in NewRowsAsync(keyspace))
            {
                var state = keyspace == "orleans-state" ? name : classes.GetValueOrDefault(grain.Type)?.FullName ?? "";
                if (
                    !old.Contains(OldRow.Of(grain, state))
                    && await db.Keyspace(keyspace).GetAsync(key)
                        is { Value.MediaType: not "application/vnd.graindb.cleared" }
                )
                    missing.Add(key);
            }
        }

        return missing;
    }

    public async Task CopyBackAsync<TGrainClass, TState>(string state, string storage = "Default")
        where TGrainClass : IAddressable
    {
        await foreach (
            var each in silo.GetRequiredKeyedService<IGrainStateQueries>(storage).Query<TGrainClass, TState>(state)
        )
            await WriteOldAsync(each.Id, state, each.State);
    }

    /// <summary>Both classes are internal to Orleans.</summary>
    public Task CopySubscriptionsBackAsync()
    {
        var orleans = typeof(IStreamPubSub).Assembly;
        return (Task)
            typeof(AdoNetMove)
                .GetMethod(nameof(CopyBackAsync))!
                .MakeGenericMethod(
                    orleans.GetType($"Orleans.Streams.{Subscriptions}")!,
                    orleans.GetType("Orleans.Streams.PubSubGrainState")!
                )
                .Invoke(this, [Subscriptions, "PubSubStore"])!;
    }

    public async Task CopyLogsBackAsync<TGrainClass, TEvent>(string provider)
        where TEvent : class
    {
        var serializer = silo.GetOptionsByName<GrainDbEventStorageOptions>(provider).GrainStorageSerializer;
        await foreach (var (grain, _, head) in HeadsAsync(typeof(TGrainClass)))
        {
            var count = (await db.Keyspace<int>("orleans-events").GetAsync(head))!.Value;
            var events = await db.Keyspace("orleans-events")
                .ScanAsync(KeyRange.Prefix($"{head[..^"head".Length]}e/"))
                .Take(count)
                .Select(row => serializer.Deserialize<TEvent>(row.Value.Bytes)!)
                .ToListAsync();
            await WriteOldAsync(
                grain,
                typeof(TGrainClass).FullName!,
                new LogStateWithMetaData<TEvent> { Log = events }
            );
        }
    }

    /// <summary>Takes the services of two silos that are built and not started, so that no reminder fires.</summary>
    public static async Task CopyRemindersAsync(IServiceProvider from, IServiceProvider to)
    {
        var (source, target) = (from.GetRequiredService<IReminderTable>(), to.GetRequiredService<IReminderTable>());
        await source.StartAsync();
        await target.StartAsync();
        foreach (var reminder in (await source.ReadRows(0, 0)).Reminders)
            await target.UpsertRow(reminder);
    }

    private static IdSpan? KeyOf<TGrainClass>(OldRow row)
    {
        if (Is<IGrainWithGuidKey>() || Is<IGrainWithGuidCompoundKey>())
            return GrainIdKeyExtensions.CreateGuidKey(row.GuidKey, row.Text);
        if (Is<IGrainWithIntegerKey>() || Is<IGrainWithIntegerCompoundKey>())
            return GrainIdKeyExtensions.CreateIntegerKey(row.N1, row.Text);
        return row is { N0: 0, N1: 0, Text: { } text } ? IdSpan.Create(text) : null;

        static bool Is<TKind>() => typeof(TGrainClass).IsAssignableTo(typeof(TKind));
    }

    private GrainType TypeOf(Type grainClass) => silo.GetRequiredService<GrainTypeResolver>().GetGrainType(grainClass);

    private async Task<List<OldRow>> OldRowsAsync(string? state, string containing = "")
    {
        await using var query = postgres.CreateCommand(
            """
            SELECT GrainTypeString, GrainIdN0, GrainIdN1, GrainIdExtensionString FROM OrleansStorage
            WHERE ServiceId = $1 AND ($2 OR GrainTypeString = $3) AND position($4 IN PayloadBinary) > 0
            """
        );
        foreach (var value in new object[] { Service, state is null, state ?? "", Encoding.UTF8.GetBytes(containing) })
            query.Parameters.AddWithValue(value);
        await using var found = await query.ExecuteReaderAsync();
        List<OldRow> rows = [];
        while (await found.ReadAsync())
            rows.Add(new(found.GetString(0), found.GetInt64(1), found.GetInt64(2), found.GetValue(3) as string));
        return rows;
    }

    private IAsyncEnumerable<(GrainId Grain, string Name, string Key)> HeadsAsync(Type grainClass) =>
        NewRowsAsync("orleans-events").Where(row => row.Name == "head" && row.Grain.Type == TypeOf(grainClass));

    private async IAsyncEnumerable<(GrainId Grain, string Name, string Key)> NewRowsAsync(string keyspace)
    {
        var root = Service.Replace("%", "%25", StringComparison.Ordinal).Replace("/", "%2F", StringComparison.Ordinal);
        await foreach (
            var key in db.Keyspace(keyspace).ScanKeysAsync(KeyRange.Prefix($"{root}/")).Select(key => $"{key}")
        )
        {
            if (Array.ConvertAll(key.Split('/'), Uri.UnescapeDataString) is [_, var type, var id, var name])
                yield return (GrainId.Create(type, key.Contains("%%", StringComparison.Ordinal) ? "" : id), name, key);
        }
    }

    /// <summary>It fails if the old table has the row, so no grain overwrites another's state.</summary>
    private Task WriteOldAsync<TState>(GrainId grain, string name, TState state) =>
        grain.Key.AsSpan().IsEmpty
            ? throw new NotSupportedException($"A state '{name}' has a key of more than 1 000 bytes.")
            : silo.GetRequiredKeyedService<IGrainStorage>("old")
                .WriteStateAsync(name, grain, new GrainState<TState>(state));
}
