using System.Text;
using GrainDb.Client.Core.Unique;
using GrainDb.Providers.Rows;

namespace GrainDb.Providers.Storage;

/// <summary>The unique rules of one grain storage.</summary>
internal sealed class UniqueStates(
    StateFormat states,
    IReadOnlyList<UniqueState> declared,
    IServiceProvider services,
    string storage
)
{
    private readonly Lazy<UniqueRule[]> _rules = new(() =>
        [.. declared.Select(each => each.ToRule(states, each.Resolve(services, storage)))]
    );

    /// <summary>Lets a silo's start fail if a rule does not fit its grains.</summary>
    public void Start() => _ = _rules.Value;

    /// <summary>Returns null if the write of a <typeparamref name="T"/> needs no reservation.</summary>
    public UniquePut? ToUniquePut<T>(RowWrite write)
    {
        if (declared.Count == 0)
            return null;
        var key = new RawKey(write.Keyspace, Encoding.UTF8.GetBytes(write.Key));
        foreach (var (state, _) in declared.Zip(_rules.Value).Where(each => each.Second.Covers(key)))
            state.RequireType(typeof(T));
        var value = write.Value!.Value;
        return UniquePut.Of(_rules.Value, key, new(value.Bytes, value.MediaType)) is { } put
            ? put with
            {
                Expected = write.Expected == RowVersion.Absent ? UniquePut.Absent : write.Expected,
            }
            : null;
    }

    /// <summary>Commits a state, which is the first write, with its reservations.</summary>
    /// <returns>Null if the state has another version than the grain knows.</returns>
    public async Task<string?> CommitAsync(UniquePut put, RowWrite[] writes, CancellationToken cancellationToken)
    {
        var store = new RowUniqueStore(states.Table, cancellationToken);
        string? version = null;
        await UniqueWrite.RunAsync(store, put, async plan =>
        {
            plan.Checks.Remove(put.Key); // the state's write has that condition
            version = await states.Table.CommitAsync([.. writes, .. store.ToWrites(plan)], cancellationToken);
            return version is not null;
        });
        return version;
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
}
