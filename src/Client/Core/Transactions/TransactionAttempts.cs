namespace GrainDb.Client.Core.Transactions;

/// <summary>
/// Runs a delegate's transaction until it commits. After a conflict the next attempt claims the busy keys, so it waits
/// for its turn in the database and need not sleep. It claims them as the last attempt has used them: a key that it
/// wrote for itself, a key that it only read together with other readers, and an unused key not at all. The calls of an
/// attempt may note keys on any thread.
/// </summary>
/// <param name="named">The keys that the first attempt claims; null if no attempt may claim.</param>
/// <param name="retryFor">After this time a failure is final.</param>
/// <param name="keyspaceOf">Returns the keyspace of a key.</param>
/// <param name="paceOf">Returns what the delegate's calls with named keys have in common.</param>
/// <param name="time">Source of durations.</param>
/// <param name="random">The simulator's numbers; null for any.</param>
/// <typeparam name="TKey">A key with its keyspace.</typeparam>
internal sealed class TransactionAttempts<TKey>(
    IEnumerable<TKey>? named,
    TimeSpan retryFor,
    Func<TKey, string> keyspaceOf,
    Func<DelegatePace> paceOf,
    TimeProvider time,
    Random? random = null
)
{
    /// <summary>As many keys as a transaction can write. Further ones that it reads count as unused.</summary>
    private const int MaxNotedKeys = 10_000;

    /// <summary>An attempt gives way to a queue in its first second, so it needs ample time for another.</summary>
    private static readonly TimeSpan TimeToGiveWay = TimeSpan.FromSeconds(3);

    private readonly Lock _gate = new();
    private readonly HashSet<TKey> _read = [];
    private readonly HashSet<TKey> _written = [];
    private readonly HashSet<string> _scanned = new(StringComparer.Ordinal);
    private readonly TKey[]? _named = named?.Distinct().Take(ClaimRules.MaxKeys).ToArray();
    private readonly long _began = time.GetTimestamp();
    private (TKey Key, bool IsShared)[]? _claimed;
    private TimeSpan? _lastDuration;

    /// <summary>Null while the present attempt has not begun.</summary>
    private (long At, bool CouldQueue)? _begun;

    /// <summary>What the next begin sends; null if it must neither queue nor give way.</summary>
    public ClaimRequest<TKey>? Claim =>
        _named is not null
        && LastDuration < ClaimRules.LongestHold
        && (Claimed.Length > 0 || retryFor - Elapsed > TimeToGiveWay)
            ? new(Claimed, LastDuration)
            : null;

    private (TKey Key, bool IsShared)[] Claimed => _claimed ??= Array.ConvertAll(_named ?? [], key => (key, false));

    private DelegatePace? Pace => _named is [_, ..] ? field ??= paceOf() : null;

    private TimeSpan LastDuration => _lastDuration ??= Pace?.LastDuration ?? TimeSpan.Zero;

    private TimeSpan Elapsed => time.GetElapsedTime(_began);

    /// <summary>Call it before the delegate of an attempt runs.</summary>
    /// <param name="couldQueue">False if the claim could not be sent.</param>
    public void NoteBegin(bool couldQueue) => _begun = (time.GetTimestamp(), couldQueue);

    public void Note(TKey key, bool isWritten)
    {
        lock (_gate)
        {
            var keys = isWritten ? _written : _read;
            if (keys.Count < MaxNotedKeys)
                keys.Add(key);
        }
    }

    /// <summary>Any key of a scanned keyspace may have been read.</summary>
    public void NoteScan(string keyspace)
    {
        lock (_gate)
            _scanned.Add(keyspace);
    }

    /// <param name="attempt">Begins, runs the delegate, and commits.</param>
    /// <param name="mayRunAgain">Whether another attempt may follow a failure.</param>
    /// <param name="conflictKeysOf">Returns the keys of a conflict; null for another failure.</param>
    /// <param name="pause">Waits before the next attempt, perhaps for no time.</param>
    public async Task<T> RunAsync<T, TFailure>(
        Func<Task<T>> attempt,
        Func<TFailure, bool> mayRunAgain,
        Func<TFailure, IEnumerable<TKey>?> conflictKeysOf,
        Func<TFailure, TimeSpan, Task> pause
    )
        where TFailure : Exception
    {
        var (turns, pauses) = (0, 0);
        while (true)
        {
            try
            {
                return await TimeAsync(attempt);
            }
            catch (TFailure failure) when (mayRunAgain(failure) && Elapsed < retryFor)
            {
                var queues = false;
                if (_begun is var (_, couldQueue) && conflictKeysOf(failure) is { } keys)
                {
                    _claimed = NextClaim([.. keys]);
                    queues = couldQueue && Claim is { Keys: [_, ..] } && turns++ < ClaimRules.TurnsWithoutPause;
                }

                await pause(failure, queues ? TimeSpan.Zero : Backoff.After(pauses++, random: random));
            }

            _begun = null;
            lock (_gate)
            {
                _read.Clear();
                _written.Clear();
                _scanned.Clear();
            }
        }
    }

    private async Task<T> TimeAsync<T>(Func<Task<T>> attempt)
    {
        try
        {
            return await attempt();
        }
        finally
        {
            if (_begun is var (at, _))
            {
                _lastDuration = time.GetElapsedTime(at);
                Pace?.LastDuration = LastDuration;
            }
        }
    }

    /// <summary>
    /// A claimed key counts as read, so one that the delegate did not use would only cause conflicts. A conflict names
    /// only some of the busy keys, so it also claims all that it has updated.
    /// </summary>
    private (TKey Key, bool IsShared)[] NextClaim(TKey[] conflicting)
    {
        lock (_gate)
        {
            var earlier = (_named ?? []).Union(Claimed.Select(claimed => claimed.Key)).ToList();
            var busy = conflicting.Union(earlier).Where(key => !earlier.Contains(key) || IsUsed(key)).ToList();
            var guessed =
                _named is [_, ..] ? []
                : _written.Count > 0 ? _written.Where(_read.Contains)
                : _read;
            return [.. busy.Union(guessed).Take(ClaimRules.MaxKeys).Select(key => (key, IsShared: !IsWritten(key)))];
        }
    }

    private bool IsUsed(TKey key) =>
        _read.Contains(key) || _written.Contains(key) || _scanned.Contains(keyspaceOf(key));

    /// <summary>If the attempt failed before its first write, the key stays shared or exclusive as it was.</summary>
    private bool IsWritten(TKey key) => _written.Count > 0 ? _written.Contains(key) : Claimed.Contains((key, false));
}
