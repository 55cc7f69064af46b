namespace GrainDb.Engine.Planning;

/// <summary>
/// What applications can see after an operator has accepted a loss of writes. No code can prevent it, or list every
/// case, so each command that loses writes says it in the same words. They do not depend on the lost ranges, because
/// any strong keyspace can have the key of a lock.
/// </summary>
internal static class LossWarnings
{
    private const string SecondHolder =
        "A lock whose key or lease is lost can get a second holder, while the first one still believes that it has "
        + "the lock. Stop the programs that hold locks, unless they check the lock with each write.";

    private const string Repetitions =
        "Idempotency keys are lost with the data, so a request that a client retries can take effect again.";

    /// <summary>Of a forced failover and of a recovery, which both lose the last records of ranges.</summary>
    public static IReadOnlyList<string> OfLostRecords { get; } =
    [
        "Transactions among the lost writes can be torn. The list names only those that left a trace.",
        SecondHolder,
        Repetitions,
    ];

    /// <summary>Of giving up damaged keys. Their range keeps its idempotency keys.</summary>
    public static IReadOnlyList<string> OfGivenUpKeys { get; } =
    ["A transaction that wrote a lost key keeps its other writes. No list names such transactions.", SecondHolder];

    /// <summary>Of a restore. It tears no transaction, but a backup has no idempotency keys.</summary>
    public static IReadOnlyList<string> OfRestore { get; } = [SecondHolder, Repetitions];
}
