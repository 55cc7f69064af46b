using System.Linq.Expressions;
using System.Text;
using System.Text.Json.Serialization.Metadata;
using GrainDb.Client;
using GrainDb.Providers.Rows;
using GrainDb.Providers.Storage;
using Microsoft.Extensions.Options;
using Orleans.Serialization;
using Orleans.Storage;

namespace GrainDb.Providers.Tests.Queries;

/// <summary>The serializers that queries know. Each is tried on another way to the database.</summary>
public enum Form
{
    Reflected,
    Generated,
    Newtonsoft,
    SystemJson,
}

/// <summary>Values of one type and form, as keys or as the states of grains. Each is known by its number.</summary>
/// <param name="hosts">The silos.</param>
/// <param name="form">The serializer.</param>
/// <param name="connection">Of another database than theirs.</param>
internal sealed class Shelf<T>(Hosts hosts, Form form, string? connection = null) : IAsyncDisposable
{
    private const string State = "shelf";

    private readonly GrainDbClient _client = new(connection ?? hosts.Connection);
    private readonly string _name = $"q{NewName()}";
    private readonly List<string> _indexes = [];

    /// <summary>What reads give.</summary>
    public List<T> Values { get; } = [];

    private string NextKey => $"{_name}{Values.Count:000}";

    private bool HasGrains => form is Form.Newtonsoft or Form.SystemJson;

    /// <summary>Whether the user has named Orleans' own Newtonsoft.Json serializer, in place of the default.</summary>
    public bool HasNamedSerializer { get; init; }

    private Way Way => form == Form.Newtonsoft ? Way.Network : Way.OwnNode;

    private StateFormat Format =>
        field ??= new(
            connection is null
                ? hosts.NewTable(Way)
                : new(_client, "default", NewName(), () => RowTable.DefaultRetention),
            CreateSerializer()
        );

    private StateQueries States => field ??= new(Format, hosts[Way]);

    private Keyspace<T> Remote => _client.Keyspace<T>("default");

    private Keyspace<T> Local => LocalOf<T>();

    /// <summary>The two classes of queries have the same methods, but no common interface.</summary>
    public dynamic Query =>
        HasGrains ? States.Query<INoteGrain, T>(State)
        : form == Form.Reflected ? Remote.Query(_name)
        : Local.Query(_name);

    /// <summary>A value of another class stands for an earlier form of this one.</summary>
    public async Task PutAsync<TWritten>(params IEnumerable<TWritten> values)
    {
        foreach (var value in values)
        {
            if (HasGrains)
            {
                var json = Encoding.UTF8.GetString(Format.Encode(value).Bytes.Span);
                await PutJsonAsync(json.Replace("Earlier", "", StringComparison.Ordinal));
                continue;
            }

            await (
                form == Form.Reflected
                    ? _client.Keyspace<TWritten>("default").PutAsync(NextKey, value, null, Token)
                    : LocalOf<TWritten>().PutAsync(NextKey, value, null, Token)
            );
            await ReadBackAsync();
        }
    }

    public Task PutJsonAsync(string json) => PutBlobAsync(new(Encoding.UTF8.GetBytes(json), "application/json"));

    public async Task PutBlobAsync(Blob value)
    {
        if (!HasGrains)
        {
            await _client.Keyspace("default").PutAsync(NextKey, value, cancellationToken: Token);
            await ReadBackAsync();
            return;
        }

        var grain = hosts.Grain<INoteGrain>(Way, $"{Values.Count:000}").GetGrainId();
        Values.Add(Format.Decode<T>(value)!);
        await Format.Table.CommitAsync([Format.Table.Put(Format.KeyOf(grain, State), value)], Token);
    }

    /// <summary>Stores JSON that a read refuses, under the same prefix.</summary>
    public async Task PutUnreadableAsync(string json)
    {
        var (value, name) = (new Blob(Encoding.UTF8.GetBytes(json), "application/json"), $"{NewName()}999");
        if (HasGrains)
        {
            Assert.ThrowsAny<Exception>(() => Format.Decode<T>(value));
            var key = Format.KeyOf(hosts.Grain<INoteGrain>(Way, name).GetGrainId(), State);
            await Format.Table.CommitAsync([Format.Table.Put(key, value)], Token);
            return;
        }

        await _client.Keyspace("default").PutAsync(_name + name, value, cancellationToken: Token);
        await Assert.ThrowsAsync<ValueFormatException>(() => Remote.GetAsync(_name + name, Token));
    }

    public Task IndexAsync(params Expression<Func<T, object?>>[] fields) => IndexAsAsync(fields);

    /// <summary>Another class stands for an earlier form of this one.</summary>
    public Task IndexAsAsync<TIndexed>(params Expression<Func<TIndexed, object?>>[] fields)
    {
        _indexes.Add($"{_name}-{_indexes.Count}");
        return HasGrains
            ? States.CreateIndexAsync<INoteGrain, TIndexed>(_indexes[^1], State, fields, Token)
            : LocalOf<TIndexed>().CreateIndexAsync(_indexes[^1], _name, fields, Token);
    }

    /// <summary>Asserts that a query finds the values for which its lambda holds.</summary>
    /// <returns>Whether it used an index.</returns>
    public async Task<bool> CheckAsync(Expression<Func<T, bool>> condition, Func<T, bool>? holds = null)
    {
        holds ??= TimeRule.Apply(condition).Compile();
        var page = await Query.Where(condition).PageAsync(1000, null, Token);
        var wanted = Enumerable.Range(0, Values.Count).Where(number => holds(Values[number])).ToList();
        List<int> found = [.. NumbersOf((IEnumerable<object>)page.Items).Order()];
        Assert.True(
            wanted.SequenceEqual(found),
            $"{typeof(T)}: {condition} finds {string.Join(' ', found)}, not {string.Join(' ', wanted)}"
        );
        return page.Index is not null;
    }

    public async Task CheckOrderAsync<TFirst, TSecond>(
        Expression<Func<T, TFirst>> first,
        Expression<Func<T, TSecond>> second
    )
    {
        var (one, two) = (first.Compile(), second.Compile());
        var numbers = Enumerable.Range(0, Values.Count);
        await CheckPagesAsync(
            numbers.OrderBy(each => one(Values[each])).ThenBy(each => two(Values[each])),
            Query.OrderBy(first).ThenBy(second)
        );
        await CheckPagesAsync(
            numbers.Reverse().OrderBy(each => one(Values[each])).ThenByDescending(each => two(Values[each])),
            Query.OrderBy(first).ThenByDescending(second)
        );
    }

    /// <summary>Asserts the order of one member, and returns whether it came from an index.</summary>
    public async Task<bool> CheckOrderAsync<TMember>(Expression<Func<T, TMember>> member)
    {
        var of = member.Compile();
        await CheckPagesAsync(
            Enumerable.Range(0, Values.Count).OrderBy(each => of(Values[each])),
            Query.OrderBy(member)
        );
        return (await Query.OrderBy(member).PageAsync(1, null, Token)).Index is not null;
    }

    /// <summary>Asserts an order that differs from that of C#, by the numbers of its values.</summary>
    public Task CheckOrderAsync<TMember>(Expression<Func<T, TMember>> member, int[] wanted) =>
        CheckPagesAsync(wanted, Query.OrderBy(member));

    public async Task<(TMember Min, TMember Max)> ExtremesAsync<TMember>(Expression<Func<T, TMember>> member) =>
        ((TMember)await Query.MinAsync(member, Token), (TMember)await Query.MaxAsync(member, Token));

    /// <summary>Counts as a query over HTTP does, which names no class.</summary>
    public async Task<long> CountPlainlyAsync(string where)
    {
        var body = Encoding.UTF8.GetBytes($$"""{"prefix":"{{_name}}","where":{{where}},"count":true}""");
        return (await Remote.Backend.Keys.QueryAsync(Remote.View, body, _name, Token)).Count;
    }

    public Task<decimal> SumAsync<TNumber>(Expression<Func<T, TNumber>> number) => Query.SumAsync(number, Token);

    public Task<IReadOnlyDictionary<TKey, decimal>> SumByAsync<TKey, TNumber>(
        Expression<Func<T, TKey>> key,
        Expression<Func<T, TNumber>> number
    ) => Query.SumByAsync(key, number, Token);

    /// <param name="asStored">The number in the JSON, where a cast to decimal gives other digits.</param>
    public async Task CheckGroupsAsync<TKey>(
        Expression<Func<T, TKey>> key,
        Expression<Func<T, decimal?>> number,
        Func<T, decimal?>? asStored = null
    )
    {
        var wanted = Values.ToLookup(key.Compile(), asStored ?? number.Compile());
        IReadOnlyDictionary<TKey, long> counts = await Query.CountByAsync(key, Token);
        IReadOnlyDictionary<TKey, decimal> sums = await Query.SumByAsync(key, number, Token);

        Assert.Equal((wanted.Count, wanted.Count), (counts.Count, sums.Count));
        Assert.All(wanted, group =>
            Assert.Equal((group.LongCount(), group.Sum() ?? 0), (counts[group.Key], sums[group.Key]))
        );
        Assert.Equal(sums.Values.Sum(), (decimal)await Query.SumAsync(number, Token));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var name in _indexes)
            await (HasGrains ? States.DeleteIndexAsync(name, Token) : Local.DeleteIndexAsync(name, Token));
        _client.Dispose();
    }

    private static IEnumerable<int> NumbersOf(IEnumerable<object> items) =>
        items
            .Select(item => item is StoredState<T> state ? state.Id.ToString() : ((Entry<T>)item).Key.ToString())
            .Select(name => int.Parse(name[^3..]));

    private static async Task CheckPagesAsync(IEnumerable<int> wanted, dynamic query)
    {
        var (found, cursor) = (new List<int>(), default(string));
        do
        {
            var page = await query.PageAsync(7, cursor, Token);
            found.AddRange(NumbersOf((IEnumerable<object>)page.Items));
            cursor = page.Cursor;
        } while (cursor is not null);
        Assert.Equal(wanted, found);
    }

    private async Task ReadBackAsync() =>
        Values.Add(
            form == Form.Reflected
                ? (await Remote.GetAsync(NextKey, Token))!.Value
                : (await Local.GetAsync(NextKey, cancellationToken: Token))!.Value
        );

    private Keyspace<TValue> LocalOf<TValue>()
    {
        var database = hosts[Way.OwnNode].GetRequiredService<GrainDbClient>();
        return form == Form.Generated
            ? database.Keyspace("default", (JsonTypeInfo<TValue>)PurchaseJson.Default.GetTypeInfo(typeof(TValue))!)
            : database.Keyspace<TValue>("default");
    }

    /// <summary>With the settings of a silo, but for any class.</summary>
    private IGrainStorageSerializer CreateSerializer()
    {
        if (form == Form.SystemJson)
        {
            var options = new SystemTextJsonGrainStorageSerializerOptions();
            ActivatorUtilities
                .CreateInstance<SystemTextJsonSerializerOptionsConfigure>(hosts[Way])
                .PostConfigure(name: null, options);
            return new SystemTextJsonGrainStorageSerializer(Options.Create(options));
        }

        var settings = OrleansJsonSerializerSettings.GetDefaultSerializerSettings(hosts[Way]);
        settings.SerializationBinder = null;
        var orleans = new JsonGrainStorageSerializer(
            new(Options.Create(new OrleansJsonSerializerOptions { JsonSerializerSettings = settings }))
        );
        return HasNamedSerializer ? orleans : StateSerializer.InPlaceOf(orleans);
    }
}
