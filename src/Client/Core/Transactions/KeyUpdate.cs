namespace GrainDb.Client.Core.Transactions;

/// <summary>
/// The rounds of one write that depends on a read, as in <c>UpdateAsync</c>: a read and a conditional put, repeated
/// while others win. A key for which transactions queue is never left alone, so pauses would not be enough. After a few
/// mismatches each round therefore waits for its turn too. Disposing it releases the claim of the last round.
/// </summary>
/// <param name="time">Source of durations.</param>
/// <param name="timeout">After this time a mismatch is final.</param>
/// <param name="pause">Waits.</param>
/// <param name="claim">Null if the rounds never queue.</param>
/// <param name="random">The simulator's numbers; null for any.</param>
internal sealed class KeyUpdate(
    TimeProvider time,
    TimeSpan timeout,
    Func<TimeSpan, Task> pause,
    KeyUpdate.ClaimKeys? claim,
    Random? random = null
) : IAsyncDisposable
{
    /// <summary>A single mismatch is no sign of a busy key, and a claim costs two more requests.</summary>
    private const int MismatchesBeforeClaim = 2;

    private readonly long _began = time.GetTimestamp();
    private long? _roundBegan;
    private int _mismatches;
    private int _turns;
    private int _pauses;
    private Func<Task>? _release;

    /// <summary>Begins a transaction that only holds a claim, and waits for its turn.</summary>
    /// <returns>What ends that transaction; null if it could not queue.</returns>
    public delegate Task<Func<Task>?> ClaimKeys(
        ClaimRequest<(string Keyspace, ReadOnlyMemory<byte> Key)> claim,
        TimeSpan timeLeft
    );

    private TimeSpan Left => timeout - time.GetElapsedTime(_began);

    /// <summary>Waits for the next round after a mismatch. False if the time is over.</summary>
    /// <param name="keys">Those that others may have changed. Without any it only pauses.</param>
    public async Task<bool> TryWaitAsync(params (string Keyspace, ReadOnlyMemory<byte> Key)[] keys)
    {
        var lastDuration = time.GetElapsedTime(_roundBegan ?? _began);
        await DisposeAsync();
        if (Left <= TimeSpan.Zero)
            return false;
        var queues =
            claim is not null
            && keys.Length > 0
            && ++_mismatches >= MismatchesBeforeClaim
            && lastDuration < ClaimRules.LongestHold;
        var pausesFirst = !queues || _turns++ >= ClaimRules.TurnsWithoutPause;
        if (pausesFirst)
            await PauseAsync();
        if (queues)
            await QueueAsync(keys, lastDuration);
        if (_release is null && !pausesFirst)
            await PauseAsync();
        _roundBegan = time.GetTimestamp();
        return true;
    }

    /// <summary>Waits for the turn of the next round, if it can.</summary>
    public async Task QueueAsync((string Keyspace, ReadOnlyMemory<byte> Key)[] keys, TimeSpan lastDuration)
    {
        if (claim is not null && Left is var left && left > TimeSpan.Zero)
            _release = await claim(
                new([.. keys.Take(ClaimRules.MaxKeys).Select(key => (key, false))], lastDuration),
                left
            );
        _roundBegan = time.GetTimestamp();
    }

    /// <summary>If the release fails, the claim lapses. That must not hide the result of the round.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_release is not { } release)
            return;
        _release = null;
        await release()
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
    }

    private Task PauseAsync() => pause(Backoff.After(_pauses++, random: random));
}
