using System.Text.Unicode;

namespace GrainDb.Client.Core.Unique;

/// <summary>One round of a write or a verification: what it has read, and what it must check and write.</summary>
/// <param name="store">The database.</param>
/// <param name="read">Reads in place of the store, inside an interactive transaction.</param>
internal sealed class UniquePlan(IUniqueStore store, Func<RawKey, Task<RawRow?>>? read = null)
{
    /// <summary>The most checks, and the most reads, of one request.</summary>
    public const int MaxChecks = 1000;

    private const int MaxKeyBytes = 4096;

    private readonly Dictionary<RawKey, RawRow?> _rows = [];

    /// <summary>The version that each key must still have; null if it must not exist.</summary>
    public Dictionary<RawKey, string?> Checks { get; } = [];

    /// <summary>The reservations to write; null deletes one.</summary>
    public Dictionary<RawKey, RawValue?> Writes { get; } = [];

    /// <summary>A key that is loaded; null if it does not exist.</summary>
    public RawRow? this[RawKey key]
    {
        get => _rows[key];
        set => _rows[key] = value;
    }

    /// <summary>How many keys fit into a request, if each needs a check of itself and two for each rule.</summary>
    public static int KeysPerRequest(int rules) => Math.Max(1, MaxChecks / (1 + (2 * rules)));

    /// <summary>Runs a call that touches reservations, and tells an API key that may not do so what it lacks.</summary>
    public static async Task<T> InScopeAsync<T>(IUniqueStore store, IEnumerable<UniqueRule> rules, Func<Task<T>> call)
    {
        try
        {
            return await call();
        }
        catch (Exception refusal) when (store.CodeOf(refusal) == "forbidden")
        {
            var prefixes = rules.Select(rule => rule.Reservations).Distinct().ToList();
            throw store.Refusal(
                "forbidden",
                "The API key may not read the reservations of unique values. Its scopes must include "
                    + $"{string.Join(" and ", prefixes.Select(prefix => $"{prefix.Keyspace}:{prefix.Text}"))}.",
                prefixes[0]
            );
        }
    }

    /// <summary>Reads those of the keys that are not loaded yet.</summary>
    public async Task LoadAsync(IEnumerable<RawKey> keys)
    {
        var missing = keys.Distinct().Where(key => !_rows.ContainsKey(key)).ToList();
        if (read is null)
        {
            foreach (var some in missing.Chunk(MaxChecks))
                await ReadAsync(some);
            return;
        }

        foreach (var key in missing)
            _rows[key] = await read(key);
    }

    public Task LoadReservationsAsync(IReadOnlyList<UniqueValue> values) =>
        InScopeAsync(store, values.Select(value => value.Rule), async () =>
        {
            await LoadAsync(values.Select(value => value.Reservation));
            return true;
        });

    /// <summary>The key that a loaded reservation names; null if there is none, or its value is no key.</summary>
    public RawKey? OwnerOf(RawKey reservation) => OwnerOf(reservation, _rows[reservation]);

    /// <summary>The key that a reservation names; null if there is none, or its value is no key.</summary>
    public static RawKey? OwnerOf(RawKey reservation, RawRow? row) =>
        row is { Value.Bytes: { Length: > 0 and <= MaxKeyBytes } owner } ? reservation with { Bytes = owner } : null;

    /// <summary>
    /// Whether the reservation counts, because its owner has the value. An owner that the rule cannot judge is an
    /// error: it may have the value for the program that wrote it, and taking that would give a duplicate.
    /// </summary>
    public static bool IsAlive(UniqueRule rule, RawKey reservation, RawKey owner, RawValue? value)
    {
        if (value is null)
            return false;
        return rule.Covers(owner)
            ? rule.ReservationOf(owner, value) == reservation
            : throw new InvalidOperationException(
                $"The unique rule '{rule.Name}' binds keys under {rule.Prefix}, but one of its reservations belongs to "
                    + $"{owner}. Another rule has or had the same name. Give each rule of a keyspace its own."
            );
    }

    /// <summary>Requires that a loaded key is still as it was read.</summary>
    public void Check(RawKey key) => Checks[key] = _rows[key]?.Version;

    /// <summary>Leaves a key's check to the caller, if the caller requires the very version that was read.</summary>
    public void LeaveOutCheck(RawKey key, string expected)
    {
        if (Checks.TryGetValue(key, out var version) && UniquePut.IsExpected(version, expected))
            Checks.Remove(key);
    }

    /// <summary>Requires that a loaded reservation is still as it was read, and so its owner if loaded.</summary>
    public void CheckReservation(RawKey reservation)
    {
        if (!UniqueFaults.ReservationUnchecked)
            Check(reservation);
        if (OwnerOf(reservation) is { } owner && _rows.ContainsKey(owner))
            Check(owner);
    }

    /// <summary>Writes the reservation also if it names the key already, so that rivals conflict with this.</summary>
    /// <param name="value">The value.</param>
    /// <param name="isNew">Whether the key gains it, which a leader refuses under an unverified rule.</param>
    public void Reserve(UniqueValue value, bool isNew)
    {
        CheckReservation(value.Reservation);
        var owner = value.Key.Bytes;
        Writes[value.Reservation] = new(
            owner,
            Utf8.IsValid(owner.Span) ? "text/plain; charset=utf-8" : "application/octet-stream"
        )
        {
            UniqueRule = isNew ? store.Registry.NameOf(value.Rule) : null,
        };
    }

    /// <summary>One request reads at most 16 MiB, and nobody knows the sizes of the values beforehand.</summary>
    private async Task ReadAsync(RawKey[] keys)
    {
        try
        {
            foreach (var (key, row) in keys.Zip(await store.ReadAsync(keys)))
                _rows[key] = row;
        }
        catch (Exception refusal) when (keys.Length > 1 && store.CodeOf(refusal) == "txn_too_large")
        {
            await ReadAsync(keys[..(keys.Length / 2)]);
            await ReadAsync(keys[(keys.Length / 2)..]);
        }
    }
}
