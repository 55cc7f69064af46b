using GrainDb.Client.Core.Leasing;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Server;

/// <summary>
/// A lock that this silo has taken. <b>Dispose it</b> to release it. A paused silo can believe that it still holds the
/// lock. So write after <see cref="LocalTransaction.CheckHeldAsync"/>, or to a receiver that refuses lower tokens.
/// </summary>
public sealed class LocalLockHandle : IAsyncDisposable
{
    private readonly HeldLock _held;

    internal LocalLockHandle(string keyspace, string key, HeldLock held) =>
        (Keyspace, Key, _held) = (keyspace, key, held);

    /// <summary>The key of the lock.</summary>
    public string Key { get; }

    /// <summary>The fencing token: the key's version as a number. Every later holder has a higher one.</summary>
    public long Token => _held.Token;

    /// <summary>
    /// Cancelled as <see cref="LocalLease.Lost"/> is, and within a third of the ttl after the key was deleted or
    /// written. A renewal counts only if it found the key unchanged. A transaction that finds the lock gone cancels it
    /// at once.
    /// </summary>
    public CancellationToken Lost => _held.Lease.Lost;

    internal string Keyspace { get; }

    /// <summary>
    /// Releases the lock, and never that of a later holder. It never throws: if the database does not answer, the
    /// release is repeated in the background, for at most the ttl.
    /// </summary>
    public ValueTask DisposeAsync() => _held.Lease.DisposeAsync();

    /// <summary>Throws unless the key, as a read found it, is this lock.</summary>
    internal void Require(ReadResult read)
    {
        if (read.Found && read.Version.Value == (ulong)Token)
            return;
        if (read.ReadTimestamp.Value < (ulong)Token)
            throw new InvalidOperationException(
                "the lock was taken after the transaction's snapshot; take it before the transaction begins"
            );
        _held.Lease.Lose();
        var failure = Failure.NotApplied(
            ErrorCode.VersionMismatch,
            $"the lock is no longer held with the token {Token}"
        );
        throw new GrainDbException(NodeAccess.About(failure, Keyspace, KeyText.Encode(Key)));
    }
}
