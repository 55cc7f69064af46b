using GrainDb.Interfaces.Errors;

namespace GrainDb.Engine.Transactions;

/// <summary>
/// Recognizes the next attempt of a transaction whose client never claims, and which keeps losing. It would starve
/// among transactions that queue, so its node claims for it. An attempt is known by its API key and its first get.
/// It must also write that key: else all that begin with a common read, such as of settings, would wait for each
/// other. A wrong guess costs a wait. Thread-safe.
/// </summary>
internal sealed class RepeatedLosers(TimeProvider time)
{
    /// <summary>From so many lost attempts in a row on, a transaction is helped.</summary>
    public const int Losses = 3;

    private const int MaxFirstGets = 256;
    private const int MaxOfFirstGet = 8;

    /// <summary>Longer than several of a client's pauses.</summary>
    private static readonly TimeSpan RememberFor = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private readonly Dictionary<(string? Owner, ulong FirstGet), List<Loser>> _losers = [];

    /// <summary>Returns the keys to claim for an attempt, and how long it may take. Usually that is null.</summary>
    public (ConflictKey[] Keys, TimeSpan LastDuration)? ClaimFor(string? owner, ulong firstGet)
    {
        lock (_gate)
        {
            var due = _losers
                .GetValueOrDefault((owner, firstGet))
                ?.Where(loser => loser.Count >= Losses && !IsOld(loser))
                .OrderByDescending(loser => loser.Count)
                .ToList();
            return due is [_, ..] ? ([.. due.SelectMany(loser => loser.Keys)], due.Max(loser => loser.Duration)) : null;
        }
    }

    /// <summary>Notes the end of an attempt, with its gets and those of their keys that it has written.</summary>
    public void Note(string? owner, ConflictKey[] gets, ConflictKey[] updated, bool hasLost, TimeSpan duration)
    {
        var hashes = Array.ConvertAll(gets, Claim.HashOf);
        var writesFirst = hasLost && Array.Exists(updated, key => Claim.HashOf(key) == hashes[0]);
        lock (_gate)
        {
            var losers = _losers.Remove((owner, hashes[0]), out var known) ? known : [];
            losers.RemoveAll(IsOld);
            var same = losers.Find(loser => loser.Hashes.AsSpan().SequenceEqual(hashes));
            if (same is not null)
                losers.Remove(same);
            if (hasLost && losers.Count < MaxOfFirstGet && (writesFirst ? updated : same?.Keys) is { } keys)
                losers.Add(new(keys, hashes, (same?.Count ?? 0) + 1, duration, time.GetTimestamp()));
            if (_losers.Count >= MaxFirstGets)
                _losers.Clear();
            if (losers.Count > 0)
                _losers[(owner, hashes[0])] = losers;
        }
    }

    private bool IsOld(Loser loser) => time.GetElapsedTime(loser.LostAt) > RememberFor;

    private sealed record Loser(ConflictKey[] Keys, ulong[] Hashes, int Count, TimeSpan Duration, long LostAt);
}
