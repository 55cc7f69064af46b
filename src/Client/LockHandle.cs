using GrainDb.Client.Core;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Leasing;

namespace GrainDb.Client;

/// <summary>
/// A lock that this program has taken. <b>Dispose it</b> to release it. A paused program can believe that it still
/// holds the lock. So write with <see cref="TransactionRequest.CheckHeld"/>, or to a receiver that refuses lower
/// tokens.
/// </summary>
public sealed class LockHandle : IAsyncDisposable
{
    private readonly HeldLock _held;

    internal LockHandle(Keyspace<Blob> keyspace, Key key, HeldLock held) =>
        (Keyspace, Key, _held) = (keyspace, key, held);

    /// <summary>The key of the lock.</summary>
    public Key Key { get; }

    /// <summary>The fencing token: the key's version as a number. Every later holder has a higher one.</summary>
    public long Token => _held.Token;

    /// <summary>
    /// Cancelled as <see cref="Lease.Lost"/> is, and within a third of the ttl after the key was deleted or written. A
    /// renewal counts only if it found the key unchanged. A transaction that finds the lock gone cancels it at once.
    /// </summary>
    public CancellationToken Lost => _held.Lease.Lost;

    internal Keyspace<Blob> Keyspace { get; }

    internal string Version => Versions.ToText(Token);

    /// <summary>
    /// Releases the lock, and never that of a later holder. It never throws: if the database does not respond, the
    /// release is retried in the background, for at most the ttl.
    /// </summary>
    public ValueTask DisposeAsync() => _held.Lease.DisposeAsync();

    internal void NoteLoss() => _held.Lease.Lose();

    /// <summary>Throws unless the key, as a read of the snapshot found it, is this lock.</summary>
    internal void Require(KeyRead read)
    {
        if (read.Row?.Version == Version)
            return;
        if (read.Snapshot < Token)
            throw new InvalidOperationException(
                "The lock was taken after the transaction's snapshot. Take it before the transaction begins."
            );
        NoteLoss();
        var detail = $"The lock is no longer held with the token {Token}.";
        throw new GrainDbException(
            new Failure(Failure.VersionMismatch, Outcome.NotApplied, detail) { Keys = [new(Keyspace.Name, Key)] }
        );
    }
}
