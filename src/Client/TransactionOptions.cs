using GrainDb.Client.Core.Backend;

namespace GrainDb.Client;

/// <summary>How an interactive transaction runs.</summary>
public sealed class TransactionOptions
{
    private readonly TimeSpan? _retryFor;

    /// <summary>What else may happen meanwhile.</summary>
    public Isolation Isolation { get; init; }

    /// <summary>
    /// Busy keys that it will write. It queues for them before it begins, and so usually runs once. Without this it
    /// queues only after a conflict. The first 16 count. It is no lock: the transaction can still run again.
    /// </summary>
    /// <remarks>
    /// <para>
    /// A key that you name here counts as read, except on a silo's own node. So a change of it costs one more attempt.
    /// </para>
    /// <para>
    /// A transaction that waits for a claim holds an HTTP connection. If the waiters took all connections, the commit
    /// for which they wait would find none. So if a proxy limits them, set the same <c>MaxConnectionsPerServer</c> in
    /// the client's <c>ConfigureHandler</c>. The client then lets waiters have only a quarter of them.
    /// </para>
    /// </remarks>
    public IReadOnlyList<QualifiedKey>? Claim { get; init; }

    /// <summary>
    /// Whether it queues for busy keys. True by default. With false it pauses for a random time after each conflict,
    /// and <see cref="Claim"/> is ignored. It then rarely wins a key for which other transactions queue.
    /// </summary>
    /// <remarks>
    /// Only transactions with a delegate can turn claims off. <c>UpdateAsync</c> and puts under a unique rule always
    /// queue.
    /// </remarks>
    public bool UseClaims { get; init; } = true;

    /// <summary>Whether it only reads. It then never meets a conflict.</summary>
    public bool IsReadOnly { get; init; }

    /// <summary>
    /// After this time a conflict is final, instead of another attempt. 30 s by default. The client of a silo's own
    /// node takes that node's timeout instead, so that a grain's caller learns of the conflict before its call times
    /// out. The database ends each attempt after 30 s.
    /// </summary>
    public TimeSpan RetryFor
    {
        get => _retryFor ?? TimeSpan.FromSeconds(30);
        init => _retryFor = value;
    }

    internal TimeSpan RetryTimeAt(IBackend backend) => backend.IsOwnNode ? _retryFor ?? backend.Timeout : RetryFor;

    /// <summary>
    /// A session whose later reads see what the transaction wrote. By default that of the first keyspace in the
    /// transaction that has one.
    /// </summary>
    public Session? Session { get; init; }
}
