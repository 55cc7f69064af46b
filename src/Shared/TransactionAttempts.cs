using System.Diagnostics;

namespace GrainDb.Shared;

/// <summary>
/// Runs a delegate's transaction until it commits. After a conflict the next attempt claims the keys, so it waits for
/// its turn in the database and need not sleep. The calls of an attempt may note keys on any thread.
/// </summary>
/// <typeparam name="TKey">A key with its keyspace.</typeparam>
internal sealed class TransactionAttempts<TKey>
{
    /// <summary>A node ignores further keys.</summary>
    private const int MaxKeys = 16;

    /// <summary>After so many conflicts the claims do not help, perhaps because the rivals make none.</summary>
    private const int RetriesAtOnce = 3;

    private readonly Lock _gate = new();
    private readonly List<TKey> _read = [];
    private readonly List<TKey> _written = [];
    private readonly TKey[] _named;
    private readonly TimeSpan _retryFor;
    private readonly long _began = Stopwatch.GetTimestamp();

    /// <param name="named">The keys that every attempt claims.</param>
    /// <param name="retryFor">After this time a failure is final.</param>
    public TransactionAttempts(IEnumerable<TKey> named, TimeSpan retryFor)
    {
        Claim = _named = [.. named.Distinct().Take(MaxKeys)];
        _retryFor = retryFor;
    }

    /// <summary>
    /// What the begin sends; null for nothing. With an empty claim an attempt gives way to a queue during its first
    /// second, so there must be ample time for another one.
    /// </summary>
    public TKey[]? SentClaim => Claim.Length > 0 || _retryFor > Elapsed + TimeSpan.FromSeconds(3) ? Claim : null;

    private TimeSpan Elapsed => Stopwatch.GetElapsedTime(_began);

    /// <summary>The keys that the present attempt claims.</summary>
    public TKey[] Claim { get; private set; }

    /// <summary>Whether the database takes claims. Each attempt sets it.</summary>
    public bool AreClaimsTaken { get; set; }

    /// <summary>The first keys that the present attempt has written, or else read.</summary>
    public TKey[] Keys
    {
        get
        {
            lock (_gate)
                return [.. _written.Count > 0 ? _written : _read];
        }
    }

    public void Note(TKey key, bool isWritten)
    {
        lock (_gate)
        {
            var keys = isWritten ? _written : _read;
            if (keys.Count < MaxKeys && !keys.Contains(key))
                keys.Add(key);
        }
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
        var (conflicts, pauses) = (0, 0);
        while (true)
        {
            try
            {
                return await attempt();
            }
            catch (TFailure failure) when (mayRunAgain(failure) && Elapsed < _retryFor)
            {
                var keys = AreClaimsTaken ? conflictKeysOf(failure) : null;
                if (keys is not null)
                    Claim = NextClaim(keys);
                var queues = keys is not null && Claim.Length > 0 && conflicts++ < RetriesAtOnce;
                await pause(failure, queues ? TimeSpan.Zero : Backoff.After(pauses++));
            }

            lock (_gate)
            {
                _read.Clear();
                _written.Clear();
            }
        }
    }

    /// <summary>
    /// Leaves out keys that the delegate no longer uses, because a claimed key counts as read. It also leaves out those
    /// that are probably not busy, such as a new order: their keyspace could take the claim to another queue.
    /// </summary>
    private TKey[] NextClaim(IEnumerable<TKey> conflicting)
    {
        lock (_gate)
        {
            var unused = Claim.Except(_read).Except(_written);
            var guessed =
                _named.Length > 0 ? []
                : _written.Count > 0 ? _written.Intersect(_read)
                : _read;
            return [.. _named.Union(conflicting.Union(Claim).Except(unused)).Union(guessed).Take(MaxKeys)];
        }
    }
}
