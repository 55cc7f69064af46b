using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Transactions;
using GrainDb.Shared;

namespace GrainDb.Client.Core.Unique;

/// <summary>
/// Writes under unique rules (docs/protocols/transactions.md). A key gains a value only in a transaction that also
/// writes the value's reservation, and a reservation counts only while its owner has the value. So deletions and
/// expiries need no work, and a crash leaves nothing to repair.
/// <list type="number">
/// <item>Read the key. A value that it has already needs only the condition that the key keeps its version.</item>
/// <item>Each other value needs a verified rule (<see cref="UniqueRegistry"/>).</item>
/// <item>Read its reservation, and the owner of that. Refuse if that one still has the value.</item>
/// <item>Commit if all is still as it was read. Otherwise begin again.</item>
/// </list>
/// </summary>
internal static class UniqueWrite
{
    private static readonly Dictionary<RawKey, RawValue?> NoWrites = [];

    /// <summary>Stores one key. False if its condition does not hold.</summary>
    public static Task<bool> RunAsync(IUniqueStore store, UniquePut put, Func<UniquePlan, Task<bool>> commit) =>
        RunAsync(store, [put], NoWrites, commit);

    /// <summary>Stores keys together. Only their final values count, so two of them can swap values.</summary>
    /// <param name="store">The database.</param>
    /// <param name="puts">The puts that need reservations, each of another key.</param>
    /// <param name="written">All puts and deletions (null) of the same commit.</param>
    /// <param name="commit">Sends the caller's writes with the plan. False if a check of the plan failed.</param>
    /// <returns>False if the condition of a put does not hold.</returns>
    public static async Task<bool> RunAsync(
        IUniqueStore store,
        IReadOnlyList<UniquePut> puts,
        IReadOnlyDictionary<RawKey, RawValue?> written,
        Func<UniquePlan, Task<bool>> commit
    )
    {
        await using var rounds = store.BeginRounds();
        var plan = new UniquePlan(store);
        foreach (var put in puts.Where(put => put.Found is not null))
            plan[put.Key] = put.Found;
        while (true)
        {
            await plan.LoadAsync(puts.Select(put => put.Key));
            if (!puts.All(put => put.Allows(plan[put.Key])))
                return false;
            await ReserveAsync(store, plan, FindGained(store, plan, puts), written);
            if (await commit(plan))
                return true;

            // A change of a key with a condition ends the call, and the caller may hold that key's claim.
            await WaitAsync(store, rounds, puts[0].Key, puts.Where(put => put.Expected is null).Select(put => put.Key));
            plan = new(store);
        }
    }

    /// <summary>
    /// Returns the reservations that an interactive transaction must write with a put. It has no checks, but of two
    /// transactions that write one reservation only the first commits, under either isolation. So it writes those of
    /// kept values too: its key could expire after the snapshot, and lose them.
    /// </summary>
    /// <param name="store">Makes the exceptions.</param>
    /// <param name="put">The put.</param>
    /// <param name="read">Reads in the transaction, and sees its earlier writes.</param>
    public static async Task<IReadOnlyDictionary<RawKey, RawValue?>> ReserveAsync(
        IUniqueStore store,
        UniquePut put,
        Func<RawKey, Task<RawRow?>> read
    )
    {
        var plan = new UniquePlan(store, read);
        var gained = await FindGainedAsync(store, plan, put);
        await LoadRivalsAsync(plan, put.Values, NoWrites);
        foreach (var value in put.Values)
        {
            if (LiveRivalOf(plan, value, NoWrites) is not { } rival)
            {
                if (gained.Contains(value) || !await IsNewAsync(store, value.Rule))
                    plan.Reserve(value, gained.Contains(value));
                continue;
            }

            // A duplicate from before the rule may stay. The transaction writes the key, so it conflicts with every
            // change by which the key could lose the value after this read.
            await plan.LoadAsync([put.Key]);
            if (!put.KeptBy(plan[put.Key]).Contains(value))
                throw Duplicate(store, value, rival, "has the same");
        }

        return plan.Writes;
    }

    /// <summary>
    /// Adds a key whose values were accepted elsewhere, and so are never refused. It reserves those that are free.
    /// </summary>
    /// <param name="store">The database.</param>
    /// <param name="key">The key. Nothing is written if it exists.</param>
    /// <param name="values">Its values.</param>
    /// <param name="commit">Sends the put with the plan. False if the key exists, or another check failed.</param>
    public static async Task AddCopyAsync(
        IUniqueStore store,
        RawKey key,
        IReadOnlyList<UniqueValue> values,
        Func<UniquePlan, Task<bool>> commit
    )
    {
        await using var rounds = store.BeginRounds();
        while (true)
        {
            var plan = new UniquePlan(store);
            await LoadRivalsAsync(plan, values, NoWrites);
            foreach (var value in values.Where(value => LiveRivalOf(plan, value, NoWrites) is null))
                plan.Reserve(value, isNew: false);
            if (await commit(plan) || (await store.ReadAsync([key]))[0] is not null)
                return;
            await WaitAsync(store, rounds, key, busy: []);
        }
    }

    /// <summary>Waits after a round whose check has failed, or throws if the time is over.</summary>
    public static async Task WaitAsync(IUniqueStore store, KeyUpdate rounds, RawKey key, IEnumerable<RawKey> busy)
    {
        if (!await rounds.TryWaitAsync([.. busy.Select(each => (each.Keyspace, each.Bytes))]))
            throw store.Refusal(
                "version_mismatch",
                "Until the timeout, others kept changing a key under a unique rule, or a reservation of it.",
                key
            );
    }

    /// <summary>
    /// Returns the values that count as new in an interactive transaction. Under a verified rule all do, which saves a
    /// read of the key. Under another rule, a key can still be saved with the value that it has.
    /// </summary>
    private static async Task<List<UniqueValue>> FindGainedAsync(IUniqueStore store, UniquePlan plan, UniquePut put)
    {
        List<UniqueValue> gained = [];
        foreach (var value in put.Values)
        {
            if (store.Registry.Find(value.Rule) is not { State: RuleStatus.Verified })
            {
                await plan.LoadAsync([put.Key]);
                if (put.KeptBy(plan[put.Key]).Contains(value))
                    continue;
            }

            await store.Registry.RequireVerifiedAsync(store, value.Rule);
            gained.Add(value);
        }

        return gained;
    }

    /// <summary>A first reservation would let such a rule pass for one that is in use since 0.7.0.</summary>
    private static async Task<bool> IsNewAsync(IUniqueStore store, UniqueRule rule) =>
        store.Registry.Find(rule) is { State: RuleStatus.Unregistered }
        && !await UniqueVerification.IsInUseAsync(store, rule);

    /// <summary>Returns the values that need their reservations, and checks the keys on which that rests.</summary>
    private static List<UniqueValue> FindGained(IUniqueStore store, UniquePlan plan, IReadOnlyList<UniquePut> puts)
    {
        var owners = new Dictionary<RawKey, RawKey>();
        var gained = new List<UniqueValue>();
        foreach (var put in puts)
        {
            var kept = put.KeptBy(plan[put.Key]);
            if (kept.Count > 0 || put.Expected is not null)
                plan.Check(put.Key);
            foreach (var value in kept)
                owners.TryAdd(value.Reservation, put.Key);
            gained.AddRange(put.Values.Except(kept));
        }

        foreach (var value in gained)
        {
            if (!owners.TryAdd(value.Reservation, value.Key))
                throw Duplicate(store, value, owners[value.Reservation], "is given the same in this write");
        }

        return gained;
    }

    private static async Task ReserveAsync(
        IUniqueStore store,
        UniquePlan plan,
        IReadOnlyList<UniqueValue> values,
        IReadOnlyDictionary<RawKey, RawValue?> written
    )
    {
        foreach (var rule in values.Select(value => value.Rule).Distinct())
            await store.Registry.RequireVerifiedAsync(store, rule);
        await LoadRivalsAsync(plan, values, written);
        foreach (var value in values)
        {
            if (LiveRivalOf(plan, value, written) is { } rival)
                throw Duplicate(store, value, rival, "has the same");
            plan.Reserve(value, isNew: true);
        }
    }

    /// <summary>Reads the values' reservations, and their rivals unless the commit writes those.</summary>
    private static async Task LoadRivalsAsync(
        UniquePlan plan,
        IReadOnlyList<UniqueValue> values,
        IReadOnlyDictionary<RawKey, RawValue?> written
    )
    {
        await plan.LoadReservationsAsync(values);
        var rivals = values.Select(value => RivalOf(plan, value)).OfType<RawKey>();
        await plan.LoadAsync(rivals.Where(rival => !written.ContainsKey(rival)));
    }

    /// <summary>The other key that the value's reservation names; null if there is none.</summary>
    private static RawKey? RivalOf(UniquePlan plan, UniqueValue value) =>
        plan.OwnerOf(value.Reservation) is { } owner && owner != value.Key ? owner : null;

    /// <summary>The rival, if it still has the value after the commit's writes.</summary>
    private static RawKey? LiveRivalOf(
        UniquePlan plan,
        UniqueValue value,
        IReadOnlyDictionary<RawKey, RawValue?> written
    )
    {
        if (RivalOf(plan, value) is not { } rival)
            return null;
        var stored = written.TryGetValue(rival, out var put) ? put : plan[rival]?.Value;
        return UniquePlan.IsAlive(value.Rule, value.Reservation, rival, stored) ? rival : null;
    }

    /// <summary>The message leaves the value out, because it is often personal and messages go into logs.</summary>
    private static Exception Duplicate(IUniqueStore store, UniqueValue value, RawKey owner, string has) =>
        store.Duplicate(
            value,
            owner,
            $"The unique rule '{value.Rule.Name}' refuses the value of {value.Key}, because "
                + $"{ErrorText.Quote(owner.Bytes.Span)} {has}."
        );
}
