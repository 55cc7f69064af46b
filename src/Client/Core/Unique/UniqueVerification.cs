using System.Buffers.Text;
using System.Text;
using System.Text.Json.Nodes;
using GrainDb.Client.Core.Backend;

namespace GrainDb.Client.Core.Unique;

/// <summary>
/// The work of <c>VerifyUniqueAsync</c>: reserves the values that keys have, and deletes dead reservations. It may run
/// beside writers and beside itself. The scans only find the keys: each batch reads them anew, and commits with checks
/// of all that it has decided by. After a crash, run it again.
/// <para>
/// It registers the rule first. The database answers when the scans will see every put that did not obey the rule, and
/// its ticket lets the end count only if no further such put was admitted.
/// </para>
/// </summary>
internal sealed class UniqueVerification(IUniqueStore store, UniqueRule rule)
{
    private const int PageKeys = 1000;

    private static readonly int BatchKeys = UniquePlan.KeysPerRequest(rules: 1);

    /// <returns>Each key whose value another key owns, with that key.</returns>
    public async Task<List<(RawKey Key, RawKey Owner)>> RunAsync()
    {
        UniqueRegistry.Check(rule, await store.Registry.FetchAsync(store, rule));
        var status = await RegisterAsync(enforces: true, await IsInUseAsync(store, rule));
        await foreach (var keys in ScanKeysAsync(store, rule.Reservations).Where(rule.IsReservation).Chunk(BatchKeys))
            await CommitAsync(keys, DeleteDeadAsync);
        return await ReserveAllAsync(status, isLenient: false);
    }

    /// <summary>
    /// Does only what a new value must wait for. It ends no suspension. An inherited rule passes over the keys that it
    /// cannot read, or a single such key would stop all new values after the upgrade.
    /// </summary>
    /// <param name="enforces">True for a new rule without keys, and false for one that is in use.</param>
    public async Task RunAtFirstUseAsync(bool enforces)
    {
        var status = await RegisterAsync(enforces, isInUse: !enforces);
        if (status.State == RuleStatus.Unverified)
            await ReserveAllAsync(status, isLenient: status.Inherited);
    }

    /// <summary>
    /// Whether a rule has reservations. Only here is it certain that a refusal is about them, and not about their
    /// owners.
    /// </summary>
    public static Task<bool> IsInUseAsync(IUniqueStore store, UniqueRule rule) =>
        UniquePlan.InScopeAsync(store, [rule], () =>
            ScanKeysAsync(store, rule.Reservations).AnyAsync(rule.IsReservation).AsTask()
        );

    /// <summary>
    /// Lists the keys of a prefix. Each page reads the present, because a large prefix can take longer than the
    /// keyspace keeps a snapshot. A key that appears behind the scan was written with the rule, or it is not enforced.
    /// </summary>
    public static async IAsyncEnumerable<RawKey> ScanKeysAsync(IUniqueStore store, RawKey prefix)
    {
        var view = new ReadView(prefix.Keyspace, KeepsBytes: true, ReadLevel.Linearizable, Session: null);
        var request = new PageRequest(KeyRange.Prefix(new(prefix.Bytes)), PageKeys) { KeysOnly = true };
        do
        {
            var page = await store.CallAsync(token => store.Backend.Keys.ScanAsync(view, request, token));
            foreach (var row in page.Rows)
                yield return prefix with
                {
                    Bytes = row.Key.Bytes,
                };
            request = request.After(page) with { LeavesSnapshot = true };
        } while (request.Cursor is not null);
    }

    private async Task<RuleStatus> RegisterAsync(bool enforces, bool isInUse)
    {
        var definition = new JsonObject
        {
            ["prefix64"] = Base64Url.EncodeToString(rule.Prefix.Bytes.Span),
            ["suffix"] = rule.Suffix,
            ["enforced"] = enforces,
            ["inherited"] = isInUse,
        };
        var json = Encoding.UTF8.GetBytes(definition.ToJsonString());
        return await store.Registry.AskAsync(store, rule, (keyspace, name, token) =>
            store.Registry.Backend.RegisterAsync(keyspace, name, json, token)
        );
    }

    private async Task<List<(RawKey, RawKey)>> ReserveAllAsync(RuleStatus status, bool isLenient)
    {
        List<(RawKey, RawKey)> duplicates = [];
        await foreach (var keys in ScanKeysAsync(store, rule.Prefix).Where(rule.Covers).Chunk(BatchKeys))
            duplicates.AddRange(await CommitAsync(keys, (plan, some) => ReserveAsync(plan, some, status, isLenient)));
        if (status.Ticket is { } ticket)
            await store.Registry.AskAsync(store, rule, (keyspace, name, token) =>
                store.Registry.Backend.CompleteAsync(keyspace, name, ticket, token)
            );
        return duplicates;
    }

    /// <summary>Halves a batch whose check has failed, so that one busy key does not hold up the others.</summary>
    private async Task<List<(RawKey, RawKey)>> CommitAsync(
        RawKey[] keys,
        Func<UniquePlan, RawKey[], Task<List<(RawKey, RawKey)>>> decide
    )
    {
        await using var rounds = store.BeginRounds();
        while (true)
        {
            var plan = new UniquePlan(store);
            await plan.LoadAsync(keys);
            var duplicates = await decide(plan, keys);
            if (plan.Checks.Count == 0 || await store.TryCommitAsync(plan))
                return duplicates;
            if (keys.Length > 1)
            {
                var half = keys.Length / 2;
                return [.. await CommitAsync(keys[..half], decide), .. await CommitAsync(keys[half..], decide)];
            }

            await UniqueWrite.WaitAsync(store, rounds, keys[0], keys);
        }
    }

    private async Task<List<(RawKey, RawKey)>> DeleteDeadAsync(UniquePlan plan, RawKey[] reservations)
    {
        await plan.LoadAsync(reservations.Select(plan.OwnerOf).OfType<RawKey>());
        foreach (var reservation in reservations.Where(key => plan[key] is not null && LiveOwnerOf(plan, key) is null))
        {
            plan.CheckReservation(reservation);
            plan.Writes[reservation] = null;
        }

        return [];
    }

    /// <summary>
    /// A new reservation needs no check of its key: if that has changed meanwhile, the reservation is merely dead. A
    /// duplicate is reported only if both keys had the value at one moment.
    /// </summary>
    private async Task<List<(RawKey, RawKey)>> ReserveAsync(
        UniquePlan plan,
        RawKey[] keys,
        RuleStatus status,
        bool isLenient
    )
    {
        List<UniqueValue> values = [];
        foreach (var key in keys)
        {
            if (isLenient && !CanRead(plan, key))
                continue;
            if (plan[key] is { } row && rule.ReservationOf(key, row.Value) is { } reservation)
                values.Add(new(rule, key, reservation));
        }

        UniqueRegistry.Check(rule, status);
        await plan.LoadReservationsAsync(values);
        await plan.LoadAsync(values.Select(value => plan.OwnerOf(value.Reservation)).OfType<RawKey>());
        List<(RawKey, RawKey)> duplicates = [];
        foreach (var same in values.GroupBy(value => value.Reservation))
        {
            // The reservation stays, so a write of this value fails at that owner too.
            if (isLenient && plan.OwnerOf(same.Key) is { } named && !CanRead(plan, named))
                continue;
            if (LiveOwnerOf(plan, same.Key) is not { } owner)
            {
                owner = same.First().Key;
                plan.Reserve(same.First(), isNew: false);
            }

            foreach (var key in same.Select(value => value.Key).Where(key => key != owner))
            {
                plan.Check(key);
                plan.Check(owner);
                duplicates.Add((key, owner));
            }
        }

        return duplicates;
    }

    private bool CanRead(UniquePlan plan, RawKey key)
    {
        try
        {
            _ = plan[key] is { } row ? rule.ReservationOf(key, row.Value) : null;
            return true;
        }
        catch (Exception unread) when (unread is FormatException or InvalidOperationException)
        {
            return false;
        }
    }

    private RawKey? LiveOwnerOf(UniquePlan plan, RawKey reservation) =>
        plan.OwnerOf(reservation) is { } owner && UniquePlan.IsAlive(rule, reservation, owner, plan[owner]?.Value)
            ? owner
            : null;
}
