namespace GrainDb.Client.Core.Leasing;

/// <summary>A lock that was taken.</summary>
/// <param name="Lease">Its key belongs to this.</param>
/// <param name="Token">The version of its key.</param>
internal sealed record HeldLock(LeaseKeeper Lease, long Token);

/// <summary>Competes for one lock: a key that belongs to a lease, and is created only if it does not exist.</summary>
/// <param name="calls">Reaches the database.</param>
/// <param name="key">The key of the lock.</param>
/// <param name="ttl">Of each lease; null for the default.</param>
/// <param name="tryAdd">Creates the key with a lease's id, and returns its version; null if it exists.</param>
/// <param name="waitUntilFree">Returns when the key does not exist.</param>
internal sealed class LockContender(
    ILeaseBackend calls,
    QualifiedKey key,
    TimeSpan? ttl,
    Func<string, CancellationToken, Task<long?>> tryAdd,
    Func<CancellationToken, Task> waitUntilFree
)
{
    private static readonly TimeSpan DefaultTtl = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Each attempt has a lease of its own, and ends it unless it succeeds. A put whose outcome is unknown is then
    /// deleted or refused, so it leaves no lock behind.
    /// </summary>
    public async Task<HeldLock?> TryLockAsync(CancellationToken cancellationToken)
    {
        var lease = await LeaseKeeper.GrantAsync(calls, ttl ?? DefaultTtl, key, cancellationToken);
        long? token = null;
        try
        {
            token = await tryAdd(lease.Id, cancellationToken);
            if (token is null)
                return null;
            lease.NoteLocked(token.Value);
            return new(lease, token.Value);
        }
        finally
        {
            if (token is null)
                await lease.DisposeAsync();
        }
    }

    public async Task<HeldLock> LockAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                if (await TryLockAsync(cancellationToken) is { } held)
                {
                    if (!held.Lease.Lost.IsCancellationRequested)
                        return held;
                    await held.Lease.DisposeAsync();
                }
            }
            catch (Exception exception) when (calls.Classify(exception) == FailureKind.LeaseEnded)
            {
                // The process stood still between the grant and the put.
            }

            await waitUntilFree(cancellationToken);
        }
    }

    /// <summary>Runs the work whenever it has the lock, until the work ends without having lost it.</summary>
    public async Task LeadAsync(Func<HeldLock, CancellationToken, Task> work, CancellationToken cancellationToken)
    {
        while (true)
        {
            var held = await LockThroughOutagesAsync(cancellationToken);
            await using var lease = held.Lease;
            using var ending = CancellationTokenSource.CreateLinkedTokenSource(lease.Lost, cancellationToken);
            try
            {
                await work(held, ending.Token);
            }
            catch (Exception exception) when (lease.WasLost && FollowsFromLoss(exception))
            {
                // The work has ended as it should.
            }

            cancellationToken.ThrowIfCancellationRequested();
            if (!lease.WasLost)
                return;
        }
    }

    private bool FollowsFromLoss(Exception exception) =>
        exception is OperationCanceledException || calls.Classify(exception) != FailureKind.Final;

    private async Task<HeldLock> LockThroughOutagesAsync(CancellationToken cancellationToken)
    {
        for (var failures = 0; ; failures++)
        {
            try
            {
                return await LockAsync(cancellationToken);
            }
            catch (Exception exception) when (calls.Classify(exception) == FailureKind.Temporary)
            {
                await Task.Delay(Backoff.After(failures), calls.Time, cancellationToken);
            }
        }
    }
}
