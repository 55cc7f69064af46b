namespace GrainDb.Client.Core.Unique;

/// <summary>
/// The work of <c>GetByUniqueAsync</c>: reads a value's reservation, and then the key that it names.
/// <para>
/// If that key lacks the value, a commit may have passed the value to another key between the two reads. Such a commit
/// writes the reservation. So the answer is null only if the reservation is unchanged after the owner was read.
/// </para>
/// <para>
/// An owner is the answer under any rule. That nobody has the value is certain only if the rule was verified before the
/// reads, so the lookup is repeated if it was not.
/// </para>
/// </summary>
internal static class UniqueLookup
{
    /// <summary>Returns the key that has the value, with what its read gave; null if no key has it.</summary>
    /// <typeparam name="TRead">What the caller's read returns.</typeparam>
    /// <param name="store">Makes the exceptions, and limits the time.</param>
    /// <param name="rule">The rule.</param>
    /// <param name="fields">A value for each field of the rule.</param>
    /// <param name="read">Reads a key at its leader, or in a transaction.</param>
    /// <param name="toRow">Returns null if the read has found no key.</param>
    /// <param name="snapshot">Returns the snapshot of a transaction's reads; null outside a transaction.</param>
    public static async Task<(RawKey Owner, TRead Read)?> FindAsync<TRead>(
        IUniqueStore store,
        UniqueRule rule,
        IReadOnlyList<object?> fields,
        Func<RawKey, Task<TRead>> read,
        Func<TRead, RawRow?> toRow,
        Func<string>? snapshot = null
    )
    {
        if (rule.ReservationOf(fields) is not { } reservation)
            return null;
        var known = store.Registry.Find(rule)?.VerifiedAt;
        if (await FindOwnerAsync(store, rule, reservation, read, toRow) is { } found)
            return found;
        if (await store.Registry.ConfirmVerifiedAsync(store, rule) is not { } verifiedAt)
            return null;
        if (snapshot is null ? verifiedAt == known : Versions.ToNumber(verifiedAt) <= Versions.ToNumber(snapshot()))
            return null;

        // A transaction's snapshot can have the owner, although the verification wrote its reservation later.
        if (await FindOwnerAsync(store, rule, reservation, ReadNowAsync, row => row) is not { Owner: var owner })
            return null;
        var own = await read(owner);
        return UniquePlan.IsAlive(rule, reservation, owner, toRow(own)?.Value) ? (owner, own) : null;

        async Task<RawRow?> ReadNowAsync(RawKey key) => (await store.ReadAsync([key]))[0];
    }

    private static async Task<(RawKey Owner, TRead Read)?> FindOwnerAsync<TRead>(
        IUniqueStore store,
        UniqueRule rule,
        RawKey reservation,
        Func<RawKey, Task<TRead>> read,
        Func<TRead, RawRow?> toRow
    )
    {
        await using var rounds = store.BeginRounds();
        var reserved = toRow(await UniquePlan.InScopeAsync(store, [rule], () => read(reservation)));
        while (UniquePlan.OwnerOf(reservation, reserved) is { } owner)
        {
            var found = await read(owner);
            if (UniquePlan.IsAlive(rule, reservation, owner, toRow(found)?.Value))
                return (owner, found);

            var again = toRow(await read(reservation));
            if (again?.Version == reserved?.Version)
                return null;
            reserved = again;
            await UniqueWrite.WaitAsync(store, rounds, reservation, busy: []);
        }

        return null;
    }
}
