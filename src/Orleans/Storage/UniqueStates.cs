using System.Text;
using GrainDb.Client.Core.Queries;
using GrainDb.Client.Core.Unique;
using GrainDb.Providers.Rows;

namespace GrainDb.Providers.Storage;

/// <summary>The unique rules of one grain storage.</summary>
internal sealed class UniqueStates(
    StateFormat states,
    IReadOnlyList<UniqueState> declared,
    bool isMigrating,
    IServiceProvider services,
    string storage
)
{
    private readonly Lazy<UniqueRule[]> _rules = new(() =>
    {
        var rules = declared.Select(each => each.ToRule(states, each.Resolve(services, storage))).ToArray();
        Array.ForEach(rules, rule => rule.AwaitsCopies = isMigrating);
        return rules;
    });

    /// <summary>Lets a silo's start fail if a rule does not fit its grains.</summary>
    public void Start() => _ = _rules.Value;

    /// <summary>Commits a state, which is the first write, with its reservations.</summary>
    /// <returns>Null if the state has another version than the grain knows.</returns>
    public Task<string?> CommitAsync<T>(RowWrite[] writes, CancellationToken cancellationToken)
    {
        if (RulesOf<T>(writes[0]) is not [_, ..] rules)
            return states.Table.CommitAsync(writes, cancellationToken);
        var store = new RowUniqueStore(states.Table, cancellationToken);
        var put = ToUniquePut(rules, writes[0]);
        return store.Registry.RunAsync(store, rules, async () =>
        {
            if (put is null)
                return await SendAsync(store, rules, writes, cancellationToken);
            string? version = null;
            await UniqueWrite.RunAsync(store, put, async plan =>
            {
                plan.Checks.Remove(put.Key); // the state's write has that condition
                version = await SendAsync(store, rules, [.. writes, .. store.ToWrites(plan)], cancellationToken);
                return version is not null;
            });
            return version;
        });
    }

    /// <summary>
    /// Stores the copy of a state from the old storage. No rule refuses it, because its grain could not be activated
    /// then. It reserves those values that are free, under the rules whose verification may have passed its key.
    /// </summary>
    /// <returns>Null if the state exists.</returns>
    public Task<string?> AddCopyAsync<T>(RowWrite write, CancellationToken cancellationToken)
    {
        if (RulesOf<T>(write) is not [_, ..] rules)
            return states.Table.CommitAsync([write], cancellationToken);
        var store = new RowUniqueStore(states.Table, cancellationToken);
        return store.Registry.RunAsync(store, rules, async () =>
        {
            var registered = Array.FindAll(rules, rule => store.Registry.NameOf(rule) is not null);
            var values = registered.SelectMany(rule => FindValuesOfCopy(rule, write)).ToList();
            string? version = null;
            await UniqueWrite.AddCopyAsync(store, ToRawKey(write), values, async plan =>
            {
                version = await SendAsync(store, registered, [write, .. store.ToWrites(plan)], cancellationToken);
                return version is not null;
            });
            return version;
        });
    }

    public async Task<StoredState<TState>?> FindAsync<TState>(
        string name,
        IReadOnlyList<object?> fields,
        CancellationToken cancellationToken
    )
    {
        var rule = UniqueRule.Find(_rules.Value, name);
        var bound = declared.First(each => each.Name == name).State;
        if (bound != typeof(TState))
            throw new ArgumentException(
                $"The unique rule '{name}' binds states of the type {bound.Name}, and not {typeof(TState).Name}.",
                nameof(name)
            );
        var store = new RowUniqueStore(states.Table, cancellationToken);
        var found = await UniqueLookup.FindAsync(store, rule, fields, ReadAsync, row => row);
        if (found is not (var owner, { } stored))
            return null;
        return new()
        {
            Id = RowUniqueStore.GrainOf(owner),
            State = states.Decode<TState>(new(stored.Value.Bytes, stored.Value.MediaType))!,
            ETag = stored.Version,
        };

        async Task<RawRow?> ReadAsync(RawKey key) => (await store.ReadAsync([key]))[0];
    }

    public async Task<IReadOnlyList<(GrainId Grain, GrainId Owner)>> VerifyAsync(
        string name,
        CancellationToken cancellationToken
    )
    {
        var store = new RowUniqueStore(states.Table, cancellationToken);
        var duplicates = await new UniqueVerification(store, UniqueRule.Find(_rules.Value, name)).RunAsync();
        return [.. duplicates.Select(each => (RowUniqueStore.GrainOf(each.Key), RowUniqueStore.GrainOf(each.Owner)))];
    }

    private static RawKey ToRawKey(RowWrite write) => new(write.Keyspace, Encoding.UTF8.GetBytes(write.Key));

    /// <summary>Returns null if the write needs no reservation.</summary>
    private static UniquePut? ToUniquePut(UniqueRule[] rules, RowWrite write)
    {
        var value = write.Value!.Value;
        return UniquePut.Of(rules, ToRawKey(write), new(value.Bytes, value.MediaType)) is { } put
            ? put with
            {
                Expected = write.Expected == RowVersion.Absent ? UniquePut.Absent : write.Expected,
            }
            : null;
    }

    /// <summary>A state for which a field fails has no value. The next verification names it.</summary>
    private static IReadOnlyList<UniqueValue> FindValuesOfCopy(UniqueRule rule, RowWrite write) =>
        ValueShape.Try(() => ToUniquePut([rule], write))?.Values ?? [];

    /// <summary>The rules that bind the put of a <typeparamref name="T"/>; none for a deletion.</summary>
    private UniqueRule[] RulesOf<T>(RowWrite write)
    {
        if (declared.Count == 0 || write.Value is null)
            return [];
        var key = ToRawKey(write);
        var binding = declared.Zip(_rules.Value).Where(each => each.Second.Covers(key)).ToList();
        foreach (var (state, _) in binding)
            state.RequireType(typeof(T));
        return [.. binding.Select(each => each.Second)];
    }

    private Task<string?> SendAsync(
        RowUniqueStore store,
        UniqueRule[] rules,
        RowWrite[] writes,
        CancellationToken cancellationToken
    )
    {
        var state = writes[0] with { UniqueRules = store.Registry.NamesOf(rules, ToRawKey(writes[0])) };
        return states.Table.CommitAsync([state, .. writes[1..]], cancellationToken);
    }
}
