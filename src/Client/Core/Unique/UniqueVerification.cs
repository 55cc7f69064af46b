namespace GrainDb.Client.Core.Unique;

/// <summary>
/// The work of <c>VerifyUniqueAsync</c>: reserves the values that keys have, and deletes dead reservations. It may run
/// beside writers and beside itself. The scans only find the keys: each batch reads them anew, and commits with checks
/// of all that it has decided by. After a crash, run it again.
/// </summary>
internal sealed class UniqueVerification(IUniqueStore store, UniqueRule rule)
{
    private static readonly int BatchKeys = UniquePlan.KeysPerRequest(rules: 1);

    /// <returns>Each key whose value another key owns, with that key.</returns>
    public async Task<List<(RawKey Key, RawKey Owner)>> RunAsync()
    {
        // Only here is it certain that a refusal is about the reservations, and not about their owners.
        await UniquePlan.InScopeAsync(store, [rule], () => store.ScanKeysAsync(rule.Reservations).AnyAsync().AsTask());
        await foreach (var keys in store.ScanKeysAsync(rule.Reservations).Where(rule.IsReservation).Chunk(BatchKeys))
            await CommitAsync(keys, DeleteDeadAsync);

        List<(RawKey, RawKey)> duplicates = [];
        await foreach (var keys in store.ScanKeysAsync(rule.Prefix).Where(rule.Covers).Chunk(BatchKeys))
            duplicates.AddRange(await CommitAsync(keys, ReserveAsync));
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
    private async Task<List<(RawKey, RawKey)>> ReserveAsync(UniquePlan plan, RawKey[] keys)
    {
        List<UniqueValue> values = [];
        foreach (var key in keys)
        {
            if (plan[key] is { } row && rule.ReservationOf(key, row.Value) is { } reservation)
                values.Add(new(rule, key, reservation));
        }

        await plan.LoadReservationsAsync(values);
        await plan.LoadAsync(values.Select(value => plan.OwnerOf(value.Reservation)).OfType<RawKey>());
        List<(RawKey, RawKey)> duplicates = [];
        foreach (var same in values.GroupBy(value => value.Reservation))
        {
            if (LiveOwnerOf(plan, same.Key) is not { } owner)
            {
                owner = same.First().Key;
                plan.Reserve(same.First());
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

    private RawKey? LiveOwnerOf(UniquePlan plan, RawKey reservation) =>
        plan.OwnerOf(reservation) is { } owner && UniquePlan.IsAlive(rule, reservation, owner, plan[owner]?.Value)
            ? owner
            : null;
}
